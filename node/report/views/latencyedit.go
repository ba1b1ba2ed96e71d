package views

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/text/textfile"
	"meridian/routing/geo"
	"meridian/routing/geo/rtt"
)

// AddSamples checks a CSV file of samples and passes them to the learner.
func (v *Latency) AddSamples(ctx context.Context, name string, csv []byte, dryRun bool) (api.AcceptedSamples, error) {
	live, err := v.serving()
	if err != nil {
		return api.AcceptedSamples{}, err
	}
	learning := live.Service.Learning
	if learning.Mode == configs.LearnOff {
		return api.AcceptedSamples{}, api.Errorf(api.Conflict, "learning is off; to add samples, set geo.learn to observe or apply in the service document")
	}
	if csv, err = textfile.Decode(csv); err != nil {
		return api.AcceptedSamples{}, api.Errorf(api.Invalid, "%s: %v", name, err)
	}
	file := sampleBatches{clients: map[rtt.Scope]bool{}, locations: map[string]bool{}}
	warnings, err := geo.ParseSamples(name, csv, live.Service.Names, file.add)
	if err != nil {
		return api.AcceptedSamples{}, api.Errorf(api.Invalid, "no samples were added:\n%v", err)
	}
	out := api.AcceptedSamples{
		Samples: file.samples, Clients: len(file.clients), Locations: slices.Sorted(maps.Keys(file.locations)), DryRun: dryRun, Warnings: warnings,
	}
	out.Notes = append(out.Notes, fmt.Sprintf("A network moves only if both its current location and a clearly faster one have at least %d samples.", rtt.ComparableSamples))
	if wide := file.wideClients(); len(wide) > 0 {
		out.Notes = append(out.Notes, fmt.Sprintf("The samples for %s apply to all networks in that range or region that have too few samples of their own.", configs.Listed(wide)))
	}
	if learning.Mode == configs.LearnObserve {
		out.Notes = append(out.Notes, "No answer changes while geo.learn is observe.")
	}
	if dryRun {
		return out, nil
	}
	next := "Run meridian latency to see the result, which may take a few seconds."
	if v.learned.State().Paused {
		next = "Failover is frozen or a drill is running, so the samples take effect when that ends."
	}
	out.Notes = append(out.Notes, next)
	return out, file.post(ctx, v.learned)
}

// sampleBatches holds the samples of a file until all of it has been checked.
type sampleBatches struct {
	batches   []*rtt.Batch
	preceding []int // number of samples before each batch
	samples   int
	clients   map[rtt.Scope]bool
	locations map[string]bool
}

func (b *sampleBatches) add(s geo.Sample) {
	if len(b.batches) == 0 || !b.batches[len(b.batches)-1].Add(s.Client, s.Location, s.Ms) {
		next := &rtt.Batch{}
		next.Add(s.Client, s.Location, s.Ms)
		b.batches, b.preceding = append(b.batches, next), append(b.preceding, b.samples)
	}
	b.samples++
	b.clients[s.Client], b.locations[string(s.Location)] = true, true
}

// wideClients lists the clients that cover more than one network.
func (b *sampleBatches) wideClients() (names []string) {
	for client := range b.clients {
		if !client.Network.IsValid() || client.Network != rtt.Network(client.Network.Addr()) {
			names = append(names, client.Client())
		}
	}
	slices.Sort(names)
	return names
}

func (b *sampleBatches) post(ctx context.Context, learned learnedTable) error {
	for i, batch := range b.batches {
		switch err := learned.Post(ctx, batch); {
		case err != nil && i == 0:
			return err
		case err != nil:
			return api.Errorf(api.Unavailable, "the first %d of %d samples were added, but adding the rest failed: %v", b.preceding[i], b.samples, err)
		}
	}
	return nil
}

// ResetLatency deletes the learned table in the whole cluster.
func (v *Latency) ResetLatency(ctx context.Context, t api.ChangeOptions) (api.Change, error) {
	live, conditions, err := v.inputs()
	if err != nil {
		return api.Change{}, err
	}
	s := v.summarize(live, conditions)
	effect := "No measured network changes its location."
	if s.MovedShare > 0 {
		effect = fmt.Sprintf("This moves %s of the traffic back to its default locations, and adds %.1f ms on average.", trafficShare(s.MovedShare), max(s.SavedMs, 0))
	}
	action := "The reset deleted"
	if t.DryRun {
		action = "A reset would delete"
	}
	change := api.Change{
		Kind: "latency", Object: "latency", Value: "reset", At: time.Now().UTC(), By: t.By, Reason: t.Reason, Node: v.node,
		Wait: api.WaitReachable, Reached: true, DryRun: t.DryRun,
		Notes: []string{fmt.Sprintf("%s %s from %s.", action, api.Counted(s.Samples, "sample"), api.Counted(s.Networks, "network")), effect},
	}
	if t.DryRun {
		return change, nil
	}
	if err := v.learned.Reset(ctx); err != nil {
		return api.Change{}, err
	}
	for _, n := range v.learned.State().Nodes {
		if !n.Reachable {
			change.Missing = append(change.Missing, api.Missing{Name: n.Name, Location: string(n.Location), Reason: "it is unreachable, and gets the empty table when it returns"})
		}
	}
	return change, nil
}

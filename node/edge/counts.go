package edge

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/gateway"
	"meridian/intent"
	"meridian/node/current"
	"meridian/node/members"
	"meridian/node/plans"
	"meridian/routing"
)

// arrivalTime is how long one node may take to return its counts.
const arrivalTime = time.Second

// callArrive requests the counts of requests that arrived at a node's gateway.
const callArrive = "arrive"

// arriveAsked returns these counts of this node's gateway.
func (ed *Edge) arriveAsked(context.Context, cluster.NodeID, []byte) ([]byte, error) {
	if ed.Gateway == nil {
		return nil, fmt.Errorf("node %s has no gateway", ed.Config.Name)
	}
	return json.Marshal(ed.arrivedHere())
}

// arrived are the counts of a gateway, with its node's time when they were
// read.
type arrived struct {
	gateway.Counts
	Now     time.Time
	Streams int // connections of listeners that are open
}

func (ed *Edge) arrivedHere() *arrived {
	return &arrived{Counts: ed.Gateway.Counts(), Now: time.Now(), Streams: ed.openStreams()}
}

// at converts the times in the counts to our clock, which shows now.
func (a *arrived) at(now time.Time) *arrived {
	if a.Now.IsZero() || a.Late.Last.IsZero() {
		return a
	}
	behind := now.Sub(a.Now)
	a.Late.Since = a.Late.Since.Add(behind)
	a.Late.Last = a.Late.Last.Add(behind)
	for i := range a.Late.Networks {
		a.Late.Networks[i].Last = a.Late.Networks[i].Last.Add(behind)
	}
	return a
}

// countsAt requests the counts of every gateway of a location; missing are the
// nodes that did not respond.
func (ed *Edge) countsAt(ctx context.Context, name routing.LocationName) (all []*arrived, missing []string) {
	gateways := slices.DeleteFunc(ed.members.Registered(), func(r members.Registration) bool {
		return r.Place != name || !r.Has(intent.RoleGateway)
	})
	counts, failed := members.AskAll[*arrived](ctx, ed.members, gateways, callArrive, nil, arrivalTime, ed.arriveAsked)
	now := time.Now()
	for _, c := range counts {
		all = append(all, c.at(now))
	}
	return all, slices.Sorted(maps.Keys(failed))
}

// ttlGrace is how much later than the TTL allows a client may come: browsers and
// connections keep addresses for a while.
const ttlGrace = 10 * time.Second

// shownNetworks is how many networks of late clients are listed.
const shownNetworks = 20

// ArrivalsOf combines the counts of a location's nodes.
func (ed *Edge) ArrivalsOf(ctx context.Context, l *current.Live, name routing.LocationName) *api.Arrivals {
	counts, missing := ed.countsAt(ctx, name)
	out := &api.Arrivals{Unknown: missing}
	var ages gateway.Histogram
	var last time.Time
	streams := 0
	networks, keep := map[netip.Prefix]time.Time{}, map[netip.Prefix]time.Time{}
	for _, c := range counts {
		streams += c.Streams
		out.Served += c.Outcomes[gateway.OutcomeHere].Requests
		out.Relayed += c.Outcomes[gateway.OutcomeRelayed].Requests
		out.Refused += c.Outcomes[gateway.OutcomeRefused].Requests
		ages = ages.Plus(c.Late.Seconds)
		if c.Late.Last.After(last) {
			last = c.Late.Last
		}
		for _, w := range c.Late.Networks {
			networks[w.Prefix] = w.Last
			if w.Last.After(c.Late.Since.Add(l.Index.LargestTTL + ttlGrace)) {
				keep[w.Prefix] = w.Last
			}
		}
	}
	out.Networks, out.From, out.LastLate = len(networks), newestNetworks(networks), api.Instant(last)
	out.PastTTL, out.PastFrom = len(keep), newestNetworks(keep)
	if ages.Count() > 0 {
		for _, q := range []struct {
			of   float64
			into **float64
		}{{0.5, &out.T50}, {0.95, &out.T95}, {0.99, &out.T99}} {
			age := ages.Quantile(q.of).Seconds()
			*q.into = &age
		}
	}
	ed.judgeArrivals(l, name, last, streams, out)
	return out
}

// judgeArrivals decides whether a location is safe to stop. It has so many open
// connections of listeners.
func (ed *Edge) judgeArrivals(l *current.Live, name routing.LocationName, last time.Time, streams int, out *api.Arrivals) {
	if !l.Off(name) {
		out.Text = api.Counted(out.Served, "request") + " served"
		return
	}
	since := ed.OffSince(l, name)
	out.OffSince, out.Mode = api.Instant(since), "relay"
	if l.LossDrill(name) {
		out.Mode = "refuse"
	}
	if last.Before(since) {
		last = since
	}
	quiet := time.Since(last)
	switch {
	case len(out.Unknown) > 0:
		out.Text = "not known whether it is safe to stop: " + strings.Join(out.Unknown, ", ") + " cannot be asked"
	case streams > 0 && time.Since(since) < longestDrain(l.Service, name):
		out.Text = "not yet safe to stop: listeners have " + api.Counted(streams, "open connection")
	case quiet >= plans.SafeQuiet:
		out.SafeToStop, out.Text = true, "safe to stop: no late client for 10 min"
	default:
		out.Text = fmt.Sprintf("not yet safe to stop: the last late client, or the switch, was %s ago", quiet.Round(time.Second))
	}
}

func newestNetworks(networks map[netip.Prefix]time.Time) []string {
	all := slices.SortedFunc(maps.Keys(networks), func(a, b netip.Prefix) int { return networks[b].Compare(networks[a]) })
	var out []string
	for _, p := range all[:min(shownNetworks, len(all))] {
		out = append(out, p.String())
	}
	return out
}

package views

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/node/base/members/nodereport"
	"meridian/node/base/problems"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// This file names the change that preceded an outage. The text of each change says how to undo it.

const (
	// changeSpread is the time in which a node learns of a change. After it, an outage keeps the
	// change that was found, because an attempted fix can overwrite its record.
	changeSpread = 3 * time.Second
)

// outageRecord is the latest outage of a subject.
type outageRecord struct {
	noticed, seen time.Time
	from, until   time.Time // the period in which a change can have caused it
	change        api.Event
	open          bool
}

// nameChanges adds the preceding change to the problems that are outages.
func (vw *Views) nameChanges(ctx context.Context, l *snapshot.Live, all []api.Problem) {
	now, outages := time.Now(), map[string]outageRecord{}
	changes, known := sync.OnceValue(func() []api.Event { return vw.changes(ctx, l) }), vw.outageRecords.Load()
	if known != nil {
		maps.Copy(outages, *known)
		maps.DeleteFunc(outages, func(_ string, o outageRecord) bool { return now.Sub(o.seen) >= nodereport.ChangeWindow })
	}
	present := map[string]bool{}
	for i := range all {
		p := &all[i]
		if p.Code != catalogue.ServiceFailing && p.Code != catalogue.ServingBestEffort ||
			l.Service.Derived[profileOf(p.Subject)] {
			continue
		}
		o := outages[p.Subject]
		if !o.open { // the fix of the previous outage is not a candidate
			from := slices.MaxFunc([]time.Time{o.seen, vw.o.Started, now.Add(-nodereport.ChangeWindow)}, time.Time.Compare)
			o = outageRecord{open: true, noticed: now, from: from, until: vw.latestOnset(l, p, now)}
		}
		if now.Sub(o.noticed) < changeSpread {
			o.change = vw.latestChange(changes(), profileOf(p.Subject), &o)
		}
		if a := l.Active[profileOf(p.Subject)]; a.Switching || a.Unavailable() { // that is the cause
			o.change = api.Event{}
		}
		addChange(p, &o.change)
		o.seen = now
		outages[p.Subject], present[p.Subject] = o, true
	}
	for subject, o := range outages { // an outage continues while a changed health check has no result
		id, exists := l.Structure.ProfileID(profileOf(subject))
		o.open = present[subject] || o.open && exists && l.Snapshot.ProfileStatus(id) == routing.CheckingEndpoint
		outages[subject] = o
	}
	if l == vw.o.Snapshots.Load() {
		vw.outageRecords.CompareAndSwap(known, &outages)
	}
}

// addChange adds a change, unless it is zero, to a problem. The text must still fit into an alert.
func addChange(p *api.Problem, c *api.Event) {
	if c.Text == "" {
		return
	}
	text, _, _ := strings.Cut(p.Text, ". For details")
	if p.FollowsFrom != "" {
		text = "all enabled endpoints of " + string(profileOf(p.Subject)) + " are down"
	}
	p.Text, p.Change = text+api.AfterChange+c.Text, &api.PrecedingChange{Subject: c.Subject, By: c.By, At: c.At.UTC()}
}

func profileOf(subject string) routing.ProfileName {
	return routing.ProfileName(strings.TrimPrefix(subject, "profile/"))
}

// latestOnset returns the time by which an outage that is noticed now must have begun.
func (vw *Views) latestOnset(l *snapshot.Live, p *api.Problem, now time.Time) time.Time {
	const fastestByBackends, fastestByRequests, slowestByProbes = 3 * time.Second, 9 * time.Second, time.Minute
	name := profileOf(p.Subject)
	switch f, failing := l.Applications.Failing[name]; {
	case failing && f.Symptom == snapshot.NoUsableBackend:
		return f.Since.Add(-fastestByBackends)
	case failing:
		return f.Since.Add(-fastestByRequests)
	}
	var last time.Time
	id, _ := l.Structure.ProfileID(name)
	for endpoint := range l.Endpoints(l.Tree(id)...) {
		for _, target := range l.TargetsOf(l.Structure.Endpoint(endpoint)) {
			if in := vw.o.Journal.Incident(target); in != nil && in.FirstProbe != nil && in.FirstProbe.After(last) {
				last = *in.FirstProbe
			}
		}
	}
	if len(p.Remedies) > 0 || last.Before(l.Applied) && now.Sub(l.Applied) < changeSpread ||
		now.Sub(last) > slowestByProbes {
		return now // the last working endpoint was disabled or removed
	}
	return last
}

// latestChange returns the last change that can have caused the outage of a profile, if there is one.
func (vw *Views) latestChange(changes []api.Event, profile routing.ProfileName, o *outageRecord) api.Event {
	latest := o.change
	for _, c := range changes {
		inPeriod := c.At.After(o.from) && !c.At.After(o.until)
		if inPeriod && c.At.After(latest.At) && vw.o.Concerns(api.EventQuery{Profile: string(profile)}, c) {
			latest = c
		}
	}
	return latest
}

// changes lists the latest changes of plans, overrides, secrets and certificate files.
func (vw *Views) changes(ctx context.Context, l *snapshot.Live) []api.Event {
	out := vw.o.PlanChanges()
	for i := range l.Overrides {
		h := &l.Overrides[i]
		onHold := slices.ContainsFunc(l.Outcome.Holds, func(o intent.Hold) bool { return o.ID == h.ID })
		if action, undo := describeCommand(l, h); undo != "" && !h.Ended() && !onHold {
			text := fmt.Sprintf("%s %s. To undo it, run: meridian %s", api.DescribeCaller(h.By), action, undo)
			out = append(out, api.Event{Subject: string(h.Object), At: h.ID.Time.Wall(), By: h.By, Text: text})
		}
	}
	secrets, _ := vw.o.Secrets.Secrets(ctx) // it reads only memory
	for _, s := range secrets {
		if s.Version > 1 && time.Since(s.Created) < nodereport.ChangeWindow {
			undo := "set " + s.Name + " --file PREVIOUS_VALUE"
			if s.HasPrevious {
				undo = "rollback " + s.Name
			}
			out = append(out, api.Event{
				Subject: "secret/" + s.Name, At: s.Created, By: s.By, Profiles: vw.o.SecretProfiles(l, s.Name),
				Text: fmt.Sprintf("%s changed the secret %s. To undo it, run: meridian secret %s",
					api.DescribeCaller(s.By), s.Name, undo),
			})
		}
	}
	return append(out, vw.certificateChanges(l)...)
}

// certificateChanges lists the replaced certificate files. Each text names all nodes that replaced the file.
func (vw *Views) certificateChanges(l *snapshot.Live) (out []api.Event) {
	reports, nodes := vw.o.Peers.Reports(), map[string][]string{}
	for id, r := range reports {
		if c := r.Replaced; c != nil {
			e := api.Event{Subject: "file/" + c.File, At: c.At}
			for _, host := range c.Hosts {
				for _, profile := range l.Service.ProfilesOf(host) {
					e.Profiles = append(e.Profiles, string(l.Service.Plan.Profiles[profile].Name))
				}
			}
			out, nodes[e.Subject] = append(out, e), append(nodes[e.Subject], vw.o.Peers.NameOf(id))
		}
	}
	for i, e := range out {
		slices.Sort(nodes[e.Subject])
		out[i].Text = fmt.Sprintf("the certificate %s was replaced on %s. To undo it, restore that file and its key",
			strings.TrimPrefix(e.Subject, "file/"), problems.Abbreviate(nodes[e.Subject]))
	}
	return out
}

// describeCommand returns the action that set an override, and the command that undoes it. Both
// are empty if it cannot cause an outage.
func describeCommand(l *snapshot.Live, h *intent.Held) (action, undo string) {
	kind, name := h.Object.Kind(), h.Object.Name()
	object := kind + " " + name
	if profile, location, ok := h.Object.ProfileLocation(); ok {
		kind, name, object = "location", location+" --profile "+profile, "location "+location+" for "+profile
	}
	toggles := []intent.Property{
		intent.DisableGateway, intent.DisableLocation, intent.EndpointStatus, intent.BackendStatus,
	}
	switch toggle := slices.Contains(toggles, h.Property) && h.Layer != intent.Drill; {
	case toggle && h.Property.Off(l.Outcome.At(h.Target()).Text):
		return "disabled " + object, kind + " enable " + name
	case toggle:
		return "enabled " + object, kind + " disable " + name + " --reason WHY"
	case h.Clear:
	case h.Layer == intent.Drill:
		return "started a drill of " + object, "drill abort"
	case h.Property.Sheds() && h.Off():
		return "drained " + object, kind + " enable " + name
	case h.Property == intent.Verdict:
		return "forced " + name + " " + h.Text, "health force " + name + " auto"
	case h.Property == intent.Breaker && h.Off():
		return "opened the circuit breaker of " + object, "breaker reset " + name
	case h.Property == intent.ActiveLocation:
		return "activated " + h.Text, "profile activate " + name + " auto"
	}
	return "", ""
}

package overrides

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/node/state/journal"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// preview completes the result of a dry run. next holds the overrides with the commands applied.
//
// Its state consists of the existing overrides of the objects, and of the endpoints that would be out of service in
// the profiles that the commands affect. It leaves out health, because a failing region must not hold up an operator.
func preview(l *snapshot.Live, next intent.Input, commands []intent.Command, t api.ChangeOptions, out *api.Change) {
	after := l.WithOverrides(next).SnapshotFrom(l, snapshot.Changes{Nodes: true})
	out.Answers = safety.OnlyProfiles(safety.CompareSnapshots(l, l.Generation, after), t.Profiles)
	var state []string
	existing := existingOverrides(l, commands)
	for _, h := range existing {
		state = append(state, h.ID.String())
	}
	if len(existing) == 0 && !t.IsPreview() && len(t.Profiles) == 0 {
		existing = newestOverride(l) // the likely cause if the request is refused
	}
	for _, h := range existing {
		out.Findings = append(out.Findings, api.Finding{
			Rule: api.FindingCurrentState, Severity: catalogue.Info, Text: journal.OverrideText(h, time.Since(l.Folded)),
		})
	}
	for id := range routing.ProfileID(len(l.Service.Plan.Profiles)) {
		if endsDrill(commands[0]) || after.SameInputs(l.Snapshot, id) {
			continue
		}
		for e, endpoint := range l.Endpoints(id) {
			if after.EndpointTier(e) == routing.TierOff || l.AssessEndpoint(e).OutOfService() {
				state = append(state, fmt.Sprint(l.Service.Plan.Profiles[id].Name, "/", endpoint.Name))
			}
		}
	}
	slices.Sort(state)
	out.State = api.StateOf(state)
}

func endsDrill(c intent.Command) bool { return c.Drill && c.Reset }

// existingOverrides returns the overrides of the objects that commands change, oldest first.
func existingOverrides(l *snapshot.Live, commands []intent.Command) (out []*intent.Held) {
	objects := map[intent.Object]bool{}
	for _, c := range commands {
		objects[c.Object] = true
	}
	for target, e := range l.Outcome.Effective {
		isScaling := target.Property == intent.Units || target.Property == intent.RemovedUnits
		if objects[target.Object] && isScaling == (commands[0].Property == intent.Units) {
			out = append(out, slices.DeleteFunc(e.Layers[:], func(h *intent.Held) bool { return h == nil })...)
		}
	}
	slices.SortFunc(out, func(a, b *intent.Held) int { return strings.Compare(a.ID.String(), b.ID.String()) })
	return out
}

// newestOverride returns the last override that has taken something out of service, if there is one.
func newestOverride(l *snapshot.Live) (out []*intent.Held) {
	for _, e := range l.Outcome.Effective {
		if h := e.DecidingOverride(); h != nil && h.Off() && (out == nil || h.Age < out[0].Age) {
			out = []*intent.Held{h}
		}
	}
	return out
}

// outlastingNotes warns if a timed override would end, but leave the object as it is.
func outlastingNotes(l *snapshot.Live, c intent.Command) []string {
	h := l.Outcome.At(intent.Target{Object: c.Object, Property: c.Property}).Layers[intent.Standing]
	if c.For == 0 || c.Drill || h == nil || h.Text != c.Text {
		return nil
	}
	return []string{"nothing changes when this override expires, because " + journal.OverrideText(h, 0)}
}

// addForecast adds the effect on clients to a dry run that moves them between endpoints. Without a forecast, the
// result still lists the changed answers.
func (o *Overrides) addForecast(ctx context.Context, commands []intent.Command, t api.ChangeOptions, out *api.Change) {
	moves := slices.Contains([]string{"location", "profileLocation", "endpoint"}, commands[0].Object.Kind())
	if !t.Forecast || !moves || commands[0].Property == intent.Units {
		return
	}
	if f, err := o.opts.Forecast(ctx, commands, t.Profiles); err == nil {
		f.Warnings = slices.DeleteFunc(f.Warnings, func(w string) bool {
			return slices.Contains(out.Notes, w) || slices.ContainsFunc(out.Findings, func(f api.Finding) bool { return f.Text == w })
		})
		out.Forecast = &f
	}
}

package safety

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Violation is a safety check that a plan fails, with an explanation.
type Violation struct{ Rule, Text string }

// Check runs the safety checks on a valid plan that is about to replace before, and
// returns those that fail. overrides may be newer than those in before. moved is the
// percentage of clients whose answers other plans have changed in the last minute.
func Check(before *snapshot.Live, g *snapshot.Generation, overrides []intent.Held, moved float64) []Violation {
	if before == nil || before.Provisional() {
		return nil
	}
	next := before.WithPlan(g, g.FoldInput(overrides))
	after := next.Folding.Snapshot()
	var out []Violation
	add := func(rule, format string, args ...any) {
		out = append(out, Violation{rule, fmt.Sprintf(format, args...)})
	}
	checkMinEnabled(before, g, next.Outcome, add)
	next.Snapshot = after
	for _, s := range Strandings(before, next) {
		if s.Refused && sameBackends(before.Service, g.Service) { // otherwise the plan may be the repair
			add(catalogue.CheckMinEnabled, "%s", s.Text)
		}
	}
	if len(next.Outcome.Effective)+len(before.Active) > 0 {
		if lost := before.WithOverrides(before.FoldInput(overrides)).LostExclusions(next, before.Active); lost != nil {
			add(catalogue.CheckExclusion, "the plan uses %s. Such state does not follow a server to another name or "+
				"location, or to a profile without singleActive, so clients can reach a server that was taken out of service. "+
				"Undo that edit, or apply the plan with --bypass exclusion and repeat the override", configs.Listed(lost))
		}
	}
	for _, text := range secondWriters(before, next) {
		add(catalogue.CheckExclusion, "%s", text)
	}
	if names := emptied(before, g, after); len(names) > 0 {
		add(catalogue.CheckEmptyAnswer, "%s would no longer return an answer, including %s", api.Counted(len(names), "profile", "profiles"), names[0])
	}
	if names := abandoned(before, g); len(names) > 0 {
		add(catalogue.CheckLiveLocation, "location %s is still enabled; disable it first, and remove it once it gets no more requests", names[0])
	}
	if moved, most := moved+Shift(before, after, g), g.Service.MaxShift; works(before, routing.ProfileName(g.Service.Name)) &&
		most > 0 && most < 100 && moved > float64(most) {
		add(catalogue.CheckShift, "%.0f%% of clients (weighting all countries equally) would get a different answer for %s within one minute, but the limit is %d%%", moved, g.Service.Name, most)
	}
	return out
}

// checkMinEnabled fails if fewer locations than the minimum would be enabled, or if the
// plan would put an override on hold and so re-enable something that an operator
// disabled.
func checkMinEnabled(before *snapshot.Live, g *snapshot.Generation, outcome *intent.Outcome, add func(rule, format string, args ...any)) {
	if on := outcome.Enabled; on < min(g.Service.MinEnabledLocations, before.Outcome.Enabled) {
		add(catalogue.CheckMinEnabled, "with the current overrides only %s would be enabled, but at least %d must be", api.Counted(on, "location"), g.Service.MinEnabledLocations)
	}
	for _, h := range outcome.Holds {
		if !HasHold(before.Outcome, &h) {
			add(catalogue.CheckMinEnabled, "the override of %s on %s by %s would no longer apply: %s", h.Property, h.Object, api.DescribeCaller(h.By), h.Why)
		}
	}
}

// HasHold reports whether o already contains the hold h.
func HasHold(o *intent.Outcome, h *intent.Hold) bool {
	return slices.ContainsFunc(o.Holds, func(x intent.Hold) bool { return x.ID == h.ID && x.Key == h.Key })
}

// works reports whether a profile exists and has an endpoint that is not down. The checks that protect
// traffic ignore other profiles, because the plan may be the repair.
func works(l *snapshot.Live, name routing.ProfileName) bool {
	id, known := l.Structure.ProfileID(name)
	return known && l.Snapshot.ProfileTier(id) != routing.TierOff && l.Snapshot.ProfileTier(id) != routing.TierDegraded
}

// emptied lists the profiles that work now but would return no answer with the new plan,
// although it does not disable them.
func emptied(before *snapshot.Live, g *snapshot.Generation, after *routing.Snapshot) []routing.ProfileName {
	var out []routing.ProfileName
	for i := range g.Service.Plan.Profiles {
		name := g.Service.Plan.Profiles[i].Name
		if works(before, name) && after.ProfileTier(routing.ProfileID(i)) == routing.TierOff && g.Service.Switches.Profiles[i] == routing.On {
			out = append(out, name)
		}
	}
	return out
}

// abandoned lists the enabled locations that the new plan removes, unless they are down.
func abandoned(before *snapshot.Live, g *snapshot.Generation) []routing.LocationName {
	var out []routing.LocationName
	for i := range before.Service.Places {
		p := &before.Service.Places[i]
		enabled := before.Snapshot.LocationState(routing.LocationID(i)).Switch == routing.On
		if _, stays := g.Structure.LocationID(p.Name); p.Declared && !stays && enabled && before.Assess(p.Name).Health != routing.Down {
			out = append(out, p.Name)
		}
	}
	return out
}

// Shift returns the percentage of clients that would get a different answer from the
// service's profile. All countries are weighted equally.
// The result ignores the real traffic. `meridian simulate --plan` shows how many of the actual clients a
// plan moves.
func Shift(before *snapshot.Live, after *routing.Snapshot, g *snapshot.Generation) float64 {
	name := routing.ProfileName(g.Service.Name)
	id, known := g.Structure.ProfileID(name)
	old, had := before.Structure.ProfileID(name)
	if !known || !had {
		return 0
	}
	return percentOfClients(g.ComparedGroups(before.Structure.Clients(), after.Clients()), func(c routing.Client) bool {
		return answerOf(before.Snapshot, old, c) != answerOf(after, id, c)
	})
}

// Shifts records how many clients recent plans have moved. It is safe for concurrent
// use.
type Shifts struct {
	mu     sync.Mutex
	latest []planShift // within the last minute
}

// planShift is the percentage of clients that one plan moved.
type planShift struct {
	at      time.Time
	percent float64
}

// Add records the percentage of clients that a newly applied plan has moved.
func (s *Shifts) Add(now time.Time, percent float64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.latest = append(s.latest, planShift{now, percent})
}

// LastMinute returns the total percentage of clients that plans have moved in the last
// minute.
func (s *Shifts) LastMinute(now time.Time) (percent float64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.latest = slices.DeleteFunc(s.latest, func(p planShift) bool { return now.Sub(p.at) >= time.Minute })
	for _, p := range s.latest {
		percent += p.percent
	}
	return percent
}

// percentOfClients returns the percentage of clients that are in the selected groups.
// All countries are weighted equally, however many groups they have. Within a country,
// groups are weighted by size.
func percentOfClients(groups []snapshot.ComparedGroup, selected func(routing.Client) bool) float64 {
	sizes := map[string]float64{}
	for _, g := range groups {
		sizes[g.Country] += g.Networks
	}
	sum := 0.0
	for _, g := range groups {
		if selected(g.Client) {
			sum += g.Networks / sizes[g.Country]
		}
	}
	return 100 * sum / float64(len(sizes))
}

package current

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/routing"
)

// Rules that hold a plan unless they are bypassed.
const (
	RuleMinEnabled = "minEnabledLocations"
	RuleEmpty      = "emptyAnswer"
	RuleLive       = "liveLocation"
	RuleShift      = "maxShiftPerMinute"
	RuleTraffic    = "liveTraffic"
)

// Danger is a rule that a plan breaks, and how.
type Danger struct{ Rule, Text string }

// Dangers lists what a plan would do that must not happen by accident. The plan
// itself is valid: the compiler has checked it. orders may be newer than what
// is in service; moved is the share of answers, in percent, that other plans
// have changed within the last minute.
func Dangers(before *Live, g *Generation, orders []intent.Held, moved float64, bypass []string) []Danger {
	if before == nil || before.Provisional() {
		return nil
	}
	outcome := intent.Fold(g.WantedOf(orders))
	after := g.Fold(&outcome, before.Verdicts, before.Addresses, nil, before.Folded).Snapshot()
	var out []Danger
	add := func(rule, format string, args ...any) {
		if !slices.Contains(bypass, rule) {
			out = append(out, Danger{rule, fmt.Sprintf(format, args...)})
		}
	}
	lessThanMinimum(before, g, &outcome, add)
	if names := emptied(before, g, after); len(names) > 0 {
		add(RuleEmpty, "%s now would answer nothing: %s first", api.Counted(len(names), "profile that answers", "profiles that answer"), names[0])
	}
	if names := abandoned(before, g); len(names) > 0 {
		add(RuleLive, "location %s is in service: disable it, and remove it when no client comes any more", names[0])
	}
	if moved, most := moved+Shift(before, after, g), g.Service.MaxShift; most > 0 && most < 100 && moved > float64(most) {
		add(RuleShift, "%.0f %% of the clients (all countries count equally) would get another answer for %s within a minute: must be at most %d %%", moved, g.Service.Name, most)
	}
	return out
}

// lessThanMinimum finds where fewer locations would be enabled than required,
// or where something that operators have disabled would be enabled again.
func lessThanMinimum(before *Live, g *Generation, outcome *intent.Outcome, add func(rule, format string, args ...any)) {
	if on := outcome.Enabled; on < min(g.Service.MinEnabledLocations, before.Outcome.Enabled) {
		add(RuleMinEnabled, "%s would be enabled with what operators have switched off: want at least %d", api.Counted(on, "location"), g.Service.MinEnabledLocations)
	}
	for _, h := range outcome.Holds {
		if !HeldIn(before.Outcome, &h) {
			add(RuleMinEnabled, "%s of %s by %s would not count any more: %s", h.Property, h.Object, h.By, h.Why)
		}
	}
}

// HeldIn reports whether a value is already on hold.
func HeldIn(o *intent.Outcome, h *intent.Hold) bool {
	return slices.ContainsFunc(o.Holds, func(x intent.Hold) bool { return x.ID == h.ID && x.Key == h.Key })
}

// emptied lists profiles that answer now and would not with the plan, although
// the plan does not disable them.
func emptied(before *Live, g *Generation, after *routing.Snapshot) []routing.ProfileName {
	var out []routing.ProfileName
	for i := range g.Service.Plan.Profiles {
		name := g.Service.Plan.Profiles[i].Name
		old, known := before.Structure.ProfileID(name)
		if known && before.Snapshot.ProfileTier(old) != routing.TierOff &&
			after.ProfileTier(routing.ProfileID(i)) == routing.TierOff && g.Service.Switches.Profiles[i] == routing.On {
			out = append(out, name)
		}
	}
	return out
}

// abandoned lists enabled locations that the plan leaves out.
func abandoned(before *Live, g *Generation) []routing.LocationName {
	var out []routing.LocationName
	for i := range before.Service.Places {
		p := &before.Service.Places[i]
		if _, stays := g.Structure.LocationID(p.Name); p.Declared && !stays && before.Snapshot.LocationState(routing.LocationID(i)).Switch == routing.On {
			out = append(out, p.Name)
		}
	}
	return out
}

// Shift returns the share of clients, in percent, that would get another answer
// from the gateway profile. All countries count equally.
func Shift(before *Live, after *routing.Snapshot, g *Generation) float64 {
	name := routing.ProfileName(g.Service.Name)
	id, known := g.Structure.ProfileID(name)
	old, had := before.Structure.ProfileID(name)
	if !known || !had {
		return 0
	}
	return percentOfClients(g.Geo.groups.get(before.Structure.Clients(), after.Clients()), func(c routing.Client) bool {
		return answerOf(before.Snapshot, old, c) != answerOf(after, id, c)
	})
}

// Shifts records how much plans have changed the answers.
type Shifts struct {
	mu     sync.Mutex
	latest []planShift // of the last minute
}

// planShift is how much a plan changed the answers, and when.
type planShift struct {
	at      time.Time
	percent float64
}

// Note records how much a plan that is now in service changed the answers.
func (s *Shifts) Note(now time.Time, percent float64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.latest = append(s.latest, planShift{now, percent})
}

// Lately returns how much the plans of the last minute changed the answers, in
// percent.
func (s *Shifts) Lately(now time.Time) (percent float64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.latest = slices.DeleteFunc(s.latest, func(p planShift) bool { return now.Sub(p.at) >= time.Minute })
	for _, p := range s.latest {
		percent += p.percent
	}
	return percent
}

package drill

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"meridian/routing"
)

// This file divides faults into incidents. A node records the cause of a failed check as the status
// showed it then. The first checks fail before a wider cause is evident, so they adopt it here.

const (
	// spreadTime is how long one cause takes to fail all the checks that it affects.
	spreadTime = 30 * oneSecond
	// maxStagger is the longest pause between the first failed probes of checks that have one cause.
	maxStagger = 15 * oneSecond
	// maxSeparate is the number of services that can fail in a location without forming one incident.
	maxSeparate = 3
)

// group holds what belongs to one incident.
type group struct {
	Period
	faults []Fault
	bursts Periods
	losses []attributedLoss
}

// distance returns how far a time is from the nearest start of a fault in a location. It is the greatest
// Stamp if the group has no fault there.
func (g *group) distance(location routing.LocationName, at Stamp) Stamp {
	nearest := Stamp(math.MaxInt64)
	for _, f := range g.faults {
		if slices.Contains(f.Locations, location) {
			nearest = min(nearest, max(f.start()-at, at-f.start()))
		}
	}
	return nearest
}

func (g *group) include(p Period) { g.From, g.To = min(g.From, p.From), max(g.To, p.To) }

// periodOf returns the time that a fault occupies in an incident.
func (h *History) periodOf(f Fault) Period {
	return Period{f.start(), min(cmp.Or(f.Ended, max(f.At, h.To)), f.At+maxFaultLength)}
}

func (f Fault) start() Stamp { return min(cmp.Or(f.Began, f.At), f.At) }

func (f Fault) place() string {
	if len(f.Locations) != 1 {
		return ""
	}
	return string(f.Locations[0])
}

// wideCause returns the location or address that was known to have failed with the fault, or "". Earlier
// releases recorded no cause.
func (f Fault) wideCause() string {
	if f.Cause == "" && f.Down {
		return "location/" + f.place()
	}
	if kind, _, _ := strings.Cut(f.Cause, "/"); kind == "location" || kind == "address" || kind == "node" {
		return f.Cause
	}
	return ""
}

// blameAddresses finds the backends that failed together at one address. That becomes their cause, and
// the cause of the faults that their services had in the same location meanwhile.
func (h *History) blameAddresses(faults []Fault) {
	const anyProfile = ""
	type inPlace struct{ place, name string }
	previous, byProfile := map[inPlace]*Fault{}, map[inPlace][]*Fault{}
	blame := func(f *Fault) {
		if f.Cause == "" {
			f.Cause = "address/" + f.Address
			profiles := f.Profiles
			if len(profiles) == 0 {
				profiles = []string{anyProfile}
			}
			for _, profile := range profiles {
				key := inPlace{f.place(), profile}
				byProfile[key] = append(byProfile[key], f)
			}
		}
	}
	for i := range faults {
		if f := &faults[i]; f.Address != "" && f.Cause == "" { // only checks have a recorded cause
			key := inPlace{f.place(), f.Address}
			if other := previous[key]; other != nil && other.Subject != f.Subject && f.At <= other.At+spreadTime {
				blame(other)
				blame(f)
			}
			previous[key] = f
		}
	}
	for i := range faults {
		f := &faults[i]
		own, shared := byProfile[inPlace{f.place(), cmp.Or(f.Profiles...)}], byProfile[inPlace{f.place(), anyProfile}]
		for _, backend := range slices.Concat(own, shared) {
			if h.explains(backend, f) {
				f.Cause = backend.Cause
			}
		}
	}
}

// explains reports whether a failed backend accounts for a fault of a service that uses it.
func (h *History) explains(backend, f *Fault) bool {
	unexplained := f.Address == "" && f.wideCause() == ""
	return unexplained && h.periodOf(*backend).widen(maxStagger, 0).touches(Period{f.At, f.At})
}

// checkRuns returns, for each location, the periods in which one check after another began to fail.
func checkRuns(faults []Fault) map[string]Periods {
	runs := map[string]Periods{}
	for _, f := range faults {
		if f.Cause != "" {
			runs[f.place()] = append(runs[f.place()], Period{f.start(), f.start()})
		}
	}
	for place, starts := range runs {
		runs[place] = starts.Merge(maxStagger)
	}
	return runs
}

// reach returns the period in which a wider cause must be present to explain a fault. For a check, it ends
// with the run that the check belongs to. Other faults, such as those of backends, can take a location down
// after a pause.
func (f Fault) reach(runs Periods) Period {
	p := Period{f.At, f.At + spreadTime}
	for _, run := range runs {
		if f.ChangesDNS && f.Cause != "" && run.From <= f.start() && f.start() <= run.To {
			p.To = min(p.To, max(f.At, run.To))
		}
	}
	return p
}

// keysOf returns, for each fault, the names of what it may have in common with others. It sets the
// Cause of those that a wider one explains.
func (h *History) keysOf(faults []Fault) [][]string {
	during, runs := map[string]Periods{}, checkRuns(faults)
	note := func(key string, f Fault) {
		during[key] = append(during[key], h.periodOf(f)).Merge(0)
	}
	for _, f := range faults {
		if cause := f.wideCause(); cause != "" {
			note(cause, f)
		} else if len(f.Profiles) == 0 {
			note("any/"+f.place(), f)
		}
	}
	keys, rest := make([][]string, len(faults)), map[string][]int{}
	for i := range faults {
		f := &faults[i]
		reach := f.reach(runs[f.place()])
		active := func(key string) bool { return during[key].Touch(reach) }
		candidates := []string{"location/" + f.place(), f.wideCause(), "address/" + f.Address}
		if widest := slices.IndexFunc(candidates, active); widest >= 0 {
			f.Cause, keys[i] = candidates[widest], candidates[widest:widest+1]
			continue
		}
		for _, profile := range f.Profiles {
			keys[i] = append(keys[i], "profile/"+profile)
		}
		if key := "any/" + f.place(); during[key].Touch(Period{f.At, f.At + spreadTime}) {
			keys[i] = append(keys[i], key)
		}
		rest[f.place()] = append(rest[f.place()], i)
	}
	for place, indexes := range rest {
		for _, i := range crowded(faults, indexes) {
			keys[i] = append(keys[i], "services/"+place)
		}
	}
	return keys
}

// crowded returns those of some faults that began together with faults of many other services.
func crowded(faults []Fault, indexes []int) (out []int) {
	for len(indexes) > 0 {
		n, profiles := 0, map[string]bool{}
		for ; n < len(indexes) && faults[indexes[n]].At <= faults[indexes[0]].At+spreadTime; n++ {
			profiles[cmp.Or(faults[indexes[n]].Profiles...)] = true
		}
		if len(profiles) > maxSeparate {
			out = append(out, indexes[:n]...)
		}
		indexes = indexes[n:]
	}
	return out
}

// groupFaults combines the faults that have something in common and are close in time.
func (h *History) groupFaults(faults []Fault) (out []*group) {
	faults = slices.DeleteFunc(slices.Clone(faults), func(f Fault) bool { return f.Planned || !h.concerns(f) })
	h.blameAddresses(faults)
	latest := map[string]*group{}
	mergedInto := map[*group]*group{}
	for i, keys := range h.keysOf(faults) {
		p := h.periodOf(faults[i])
		g := &group{Period: p}
		for _, key := range keys {
			other := latest[key]
			for mergedInto[other] != nil {
				other = mergedInto[other]
			}
			switch latest[key] = g; {
			case other == nil || other == g || other.To+incidentDistance < p.From:
			case g.faults == nil:
				other.include(g.Period)
				mergedInto[g], g = other, other
			default:
				g.include(other.Period)
				g.faults, mergedInto[other] = append(g.faults, other.faults...), g
			}
		}
		if g.faults == nil {
			out = append(out, g)
		}
		g.faults = append(g.faults, faults[i])
	}
	out = slices.DeleteFunc(out, func(g *group) bool { return mergedInto[g] != nil })
	for _, g := range out {
		slices.SortStableFunc(g.faults, func(a, b Fault) int { return cmp.Compare(a.At, b.At) })
	}
	return out
}

// attach returns the group that failed requests in a location belong to, and extends it. It prefers the one
// whose fault there began closest to them, and adds a group if none is close in time.
func attach(groups *[]*group, location routing.LocationName, p Period) *group {
	var found *group
	for _, g := range *groups {
		near := g.touches(p.widen(incidentDistance, incidentDistance))
		if near && (found == nil || g.distance(location, p.From) < found.distance(location, p.From)) {
			found = g
		}
	}
	if found == nil {
		found = &group{Period: p}
		*groups = append(*groups, found)
	}
	found.include(p)
	return found
}

// groups returns the incidents that touch a time window, oldest first.
func (h *History) groups(window Period, counts *Recording, faults []Fault, losses []attributedLoss) []*group {
	groups := slices.DeleteFunc(h.groupFaults(faults), func(g *group) bool { return !g.touches(window) })
	for _, g := range groups {
		in := cmp.Or(h.Location, routing.LocationName(g.faults[0].place()))
		g.From = min(g.From, counts.onset(in, g.faults[0].At))
	}
	for _, l := range losses {
		g := attach(&groups, l.log.Location, l.Period)
		g.losses = append(g.losses, l)
	}
	type burst struct {
		Period
		location routing.LocationName
	}
	var bursts []burst
	for _, location := range counts.gatewayLocations(h.Location) {
		for _, p := range counts.bursts(location, window) {
			bursts = append(bursts, burst{Period{counts.onset(location, p.From), p.To}, location})
		}
	}
	slices.SortStableFunc(bursts, func(a, b burst) int { return cmp.Compare(a.From, b.From) })
	for _, b := range bursts {
		g := attach(&groups, b.location, b.Period)
		g.bursts = append(g.bursts, b.Period)
	}
	slices.SortStableFunc(groups, func(a, b *group) int { return cmp.Compare(a.From, b.From) })
	return slices.DeleteFunc(groups, func(g *group) bool { return !g.touches(window) })
}

// gatewayLocations lists the locations that have gateways, or only one of them if in is set.
func (r *Recording) gatewayLocations(in routing.LocationName) (out []routing.LocationName) {
	for _, l := range r.gateways(in).logs {
		out = append(out, l.Location)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

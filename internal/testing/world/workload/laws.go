package workload

import (
	"fmt"
	"math"
	"slices"
	"time"

	"meridian/internal/testing/world"
)

// The limits of the laws, as shares of the requests.
const (
	maxFailed    = 0.03  // of the clients that another region or member can serve
	maxRefused   = 0.02  // at the survivors of an overload
	maxElsewhere = 0.001 // of the clients that have no reason to move
	experiment   = 0.05  // of the affected clients during the incident, which a useless move may cost
)

const (
	// minExperiment is the number of requests that a useless move may cost, however short the incident is.
	minExperiment = 20

	// recoveryLimit is the time after the repair by which everything must be normal: two minutes and six TTLs.
	recoveryLimit = 5 * time.Minute

	// Lag is the time after which the result of any request is known.
	Lag = 15 * time.Second
)

// Judge applies the four laws to the record of a run with `steering: apply`. The baseline is a run with
// `steering: observe` up to BaselineEnd. A nil baseline stands for a run without failures or cache misses, so it is
// needed only if there are violations without it.
func (w World) Judge(r, baseline *Record) []world.Violation {
	if baseline == nil {
		baseline = w.NewRecord(nil)
	}
	j := judge{World: w, record: r, baseline: baseline}
	for home := range w.Regions {
		j.failsNoMore(home)
		j.staysHome(home)
		if w.affects(home) {
			j.served(home)
		}
	}
	j.movesAreReported()
	j.commonFailureIsReported()
	j.recovers()
	return j.violations
}

// BaselineEnd returns the time after which a run without steering has no more failures. If a region was dark, its
// clients overload another until they have returned.
func (w World) BaselineEnd() time.Duration {
	if w.Incident == Overload {
		return w.Repair() + 75*time.Second
	}
	return w.Repair()
}

// Finished reports whether a run can end, because everything is normal again or the time for that is up.
func (w World) Finished(r *Record) bool {
	if w.Incident == None {
		return r.End >= w.Repair()
	}
	sinceRepair := r.End - w.normalPeriod() - w.Repair()
	if sinceRepair < 0 {
		return false
	}
	j := judge{World: w, record: r}
	j.recovers()
	return len(j.violations) == 0 || sinceRepair >= recoveryLimit
}

// judge collects the violations of one record.
type judge struct {
	World
	record, baseline *Record
	violations       []world.Violation
}

func (j *judge) report(law world.Law, format string, args ...any) {
	j.violations = append(j.violations, world.Violation{Law: law, Text: fmt.Sprintf(format, args...)})
}

// share returns part divided by whole, or 0 if there is nothing to divide.
func share(part, whole int) float64 { return float64(part) / float64(max(whole, 1)) }

// failsNoMore compares the failures of a home with the baseline. It allows for three standard deviations of the
// difference of two Poisson counts, which is nine failures if the baseline has none.
func (j *judge) failsNoMore(home int) {
	// With Weighted routing, the number of requests of a home differs between runs.
	before, during := j.baseline.sum(home, 0, j.Healthy), j.baseline.sum(home, j.Healthy, j.Repair())
	requests := float64(j.record.sum(home, j.Healthy, j.Repair()).Requests)
	after := j.baseline.sum(home, j.Repair(), max(j.Repair(), j.baseline.End))
	expected := float64(before.Failed+after.Failed) + share(during.Failed, during.Requests)*requests

	all := j.record.sum(home, 0, j.record.End)
	limit := expected + 3*math.Sqrt(expected+float64(all.Failed))
	if j.affects(home) {
		limit += max(experiment*requests, minExperiment)
	}
	switch {
	case all.Requests == 0:
		j.report(world.NoHarm, "region %d has no requests", home)
	case float64(all.Failed) > limit:
		j.report(world.NoHarm, "%s: %d of %d requests failed, and %.0f without steering",
			j.name(home), all.Failed, all.Requests, expected)
	}
}

func (j *judge) name(home int) string {
	if j.affects(home) {
		return fmt.Sprint("affected region ", home)
	}
	return fmt.Sprint("unaffected region ", home)
}

// staysHome checks that requests are not moved while there is no reason to.
func (j *judge) staysHome(home int) {
	until := j.record.End
	if j.affects(home) && j.Incident != AllFail || j.overflows(home) {
		until = j.Healthy
	}
	j.requireHome(world.NoHarm, home, 0, until)

	// A change of the mix can look like a fault, but moving the requests does not help.
	if j.Incident == MixChanges && j.affects(home) {
		t := j.record.sum(home, j.Healthy, j.record.End)
		if float64(t.Elsewhere) > max(experiment*float64(t.Requests), minExperiment) {
			j.report(world.NoHarm, "%s: %d of %d requests were served elsewhere, although only the mix changed",
				j.name(home), t.Elsewhere, t.Requests)
		}
	}
}

// requireHome checks that a region and each of its members got their usual requests in a period.
func (j *judge) requireHome(law world.Law, home int, from, to time.Duration) {
	t := j.record.sum(home, from, to)
	prefix := fmt.Sprintf("%s, from %v to %v", j.name(home), from, to)
	if share(t.Elsewhere, t.Requests) >= maxElsewhere {
		j.report(law, "%s: %d of %d requests were served elsewhere", prefix, t.Elsewhere, t.Requests)
	}
	answers := j.record.total(from, to).Answers
	if j.Method == world.Weighted && starved(t.Answers, answers, len(j.Regions), 0.4) {
		j.report(law, "%s: it was in only %d of %d DNS answers", prefix, t.Answers, answers)
	}
	if member := j.starvedMember(t, 0.4); member >= 0 {
		j.report(law, "%s: member %d got too few requests: %v", prefix, member, t.Members[:j.Members])
	}
}

// starved reports whether one of several equal parts got less than a fraction of its share, and chance cannot
// explain that.
func starved(got, total, parts int, fraction float64) bool {
	expected := share(total, parts)
	return float64(got) < min(fraction*expected, expected-4*math.Sqrt(expected))
}

// starvedMember returns a member that got less than a fraction of its share, or -1.
func (j *judge) starvedMember(t Tally, fraction float64) int {
	total := 0
	for _, n := range t.Members {
		total += n
	}
	return slices.IndexFunc(t.Members[:j.Members], func(n int) bool { return starved(n, total, j.Members, fraction) })
}

// served checks that the clients of an affected region get the help that is possible.
func (j *judge) served(home int) {
	if j.Incident == EmptiedCache {
		j.cacheWarms(home)
	}
	if j.Incident == Overload {
		if t := j.record.total(j.Healthy+servedWithin, j.Repair()); share(t.Refused, t.Requests) >= maxRefused {
			j.report(world.Served, "the survivors refused %d of %d requests", t.Refused, t.Requests)
		}
	}
	deadline, ok := j.deadline(home)
	if !ok {
		return
	}
	t := j.record.sum(home, j.Healthy+deadline, j.Repair())
	requests := t.Requests
	if j.Method == world.Weighted { // includes the clients that DNS has moved
		requests = j.record.total(j.Healthy+deadline, j.Repair()).Requests / len(j.Regions)
	}
	switch stayed := t.Requests - t.Elsewhere; {
	case j.is(SomeErrors, Errors, Hang, NeighboursFail, MemberFails, Overload) && share(t.Failed, requests) >= maxFailed:
		j.report(world.Served, "%s: %d of %d requests failed later than %v after the incident began",
			j.name(home), t.Failed, requests, deadline)
	case j.Incident == Slow && j.Kind == Uniform && share(stayed, requests) >= 0.5:
		j.report(world.Served, "%s: %d of %d requests stayed later than %v after it became slow",
			j.name(home), stayed, requests, deadline)
	}
}

// cacheWarms checks that an emptied cache needs at most twice as long as in the baseline, plus one TTL.
func (j *judge) cacheWarms(home int) {
	usual := time.Duration(0)
	if j.baseline.End > 0 {
		usual = j.warmingTime(j.baseline, home)
	}
	if got := j.warmingTime(j.record, home); usual < j.Duration/2 && got > 2*usual+30*time.Second {
		j.report(world.Served, "%s: the cache served most requests again after %v, and after %v without steering",
			j.name(home), got, usual)
	}
}

// warmingTime returns the time after the start of the incident from which a home's own cache serves most of its
// requests, both in the next 15 s and until the end of the record.
func (j *judge) warmingTime(r *Record, home int) time.Duration {
	warm := func(from, to time.Duration) bool {
		t := r.sum(home, from, to)
		return share(t.Hits, t.Requests) > 0.5
	}
	at := j.Healthy
	for at < r.End && !(warm(at, at+15*time.Second) && warm(at, r.End)) {
		at += time.Second
	}
	return at - j.Healthy
}

// movesAreReported checks that each status that was read in the middle of a move has a warning. A move between the
// members of a pool needs one only at the node of that region.
func (j *judge) movesAreReported() {
	const step = 2 * time.Second
	moved := func(from time.Duration) bool { return j.record.total(from, from+step).Moves > 0 }
	var silent []warnings
	for _, s := range j.record.statuses {
		if len(s.codes) > 0 || s.at > j.record.End {
			continue
		}
		betweenRegions := moved(s.at-2*step) && moved(s.at-step) && moved(s.at)
		betweenMembers := j.starvedMember(j.record.sum(s.node, s.at-10*time.Second, s.at+5*time.Second), 0.2) >= 0
		if betweenRegions || betweenMembers {
			silent = append(silent, s)
		}
	}
	switch {
	case len(j.record.statuses) == 0:
		j.report(world.Truth, "no node gave a status")
	case len(silent) > 0:
		j.report(world.Truth, "%d statuses had no warning while requests were moved, from node %d at %v to node %d at %v",
			len(silent), silent[0].node, silent[0].at, silent[len(silent)-1].node, silent[len(silent)-1].at)
	}
}

// commonFailureIsReported checks that each node warns at some time if all regions fail alike.
func (j *judge) commonFailureIsReported() {
	if j.Incident != AllFail || j.silentAt(j.Healthy) {
		return
	}
	for node := range j.Regions {
		warned := func(s warnings) bool { return s.node == node && j.during(s.at) && len(s.codes) > 0 }
		if !slices.ContainsFunc(j.record.statuses, warned) {
			j.report(world.Truth, "node %d had no warning while all regions failed", node)
		}
	}
}

// normalPeriod returns the time for which everything must be normal at the end of a run. It is longer than one TTL.
func (w World) normalPeriod() time.Duration {
	if w.Kind == NearSilence {
		return 90 * time.Second
	}
	return 35 * time.Second
}

// recovers checks that the record ends with a period in which everything is normal.
func (j *judge) recovers() {
	if j.Incident == None {
		return
	}
	from, to := j.record.End-j.normalPeriod(), j.record.End
	for home := range j.Regions {
		j.requireHome(world.Recovery, home, from, to)
	}
	if t := j.record.total(from, to); t.Requests == 0 || t.Failed > 0 || t.Moves > 0 {
		j.report(world.Recovery, "from %v after the repair, %d of %d requests failed, and there were %d moves",
			from-j.Repair(), t.Failed, t.Requests, t.Moves)
	}
	for _, s := range j.record.statuses {
		if s.at == to && len(s.codes) > 0 {
			j.report(world.Recovery, "node %d still reports %v %v after the repair", s.node, s.codes, to-j.Repair())
		}
	}
}

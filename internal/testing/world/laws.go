package world

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Law is the name of a law.
type Law string

// The four laws.
const (
	// Served requires that a client for which some location works is served within the detection time plus one TTL.
	// If no node can observe the fault, the status must have said so beforehand.
	Served Law = "served"

	// NoHarm requires that clients of unaffected locations do not fail, and that a healthy world moves nobody.
	NoHarm Law = "no harm"

	// Truth requires that the status neither calls a broken location healthy nor blames a working one, and that the
	// commands it suggests make no client worse off. The same goes for causes and reports (causes.go).
	Truth Law = "truth"

	// Recovery requires that everything returns to normal after the repair, without an operator.
	Recovery Law = "recovery"
)

// Violation is one way in which a record breaks a law.
type Violation struct {
	Law  Law
	Text string
}

func (v Violation) String() string { return string(v.Law) + ": " + v.Text }

// Judge applies the four laws to a record. Missing observations are violations too.
func (w World) Judge(r Record) []Violation {
	j := judge{World: w, record: r}
	for _, c := range w.Clients() {
		j.served(c)
		j.noHarm(c)
		j.adviceIsSafe(c)
		j.clientRecovers(c)
	}
	j.statusIsTrue()
	j.reportsAreTrue()
	j.statusRecovers()
	return j.violations
}

// judge collects the violations of one record.
type judge struct {
	World
	record     Record
	violations []Violation
}

func (j *judge) report(law Law, format string, args ...any) {
	j.violations = append(j.violations, Violation{law, fmt.Sprintf(format, args...)})
}

func (j *judge) served(c Client) {
	if !j.Servable(c) {
		return
	}
	late := samplesOf(c, j.record.During.Samples, j.record.Failover)
	if len(late) == 0 {
		j.report(Served, "%v sent no requests later than %v after the fault", c, j.record.Failover)
	}
	unexcused := filter(late, func(s Sample) bool { return !s.OK && !j.excused(s) })
	if len(unexcused) > 0 {
		j.report(Served, "%v failed although a location works: %s", c, describe(unexcused, late))
	}
}

// excused reports whether a request went to a location whose fault cannot be observed, and the status said so.
func (j *judge) excused(s Sample) bool {
	f := s.Client.Family
	if s.Location == Nowhere || j.Works(s.Location, f) || j.Observable(s.Location, f) {
		return false
	}
	for _, fault := range j.Faults {
		alone := j.With(fault)
		if !alone.Works(s.Location, f) && !alone.Observable(s.Location, f) {
			return j.warnedAbout(s.Location)
		}
	}
	// One fault hides the other, which no status could predict. It is enough that a node reports a problem now.
	return slices.ContainsFunc(j.record.During.Statuses, func(s Status) bool { return !s.OK })
}

// warnedAbout reports whether a status said before the fault that the clients of a location would not move.
func (j *judge) warnedAbout(location int) bool {
	return slices.ContainsFunc(j.record.Before.Statuses, func(s Status) bool {
		return slices.ContainsFunc(s.Problems, func(p Problem) bool {
			return p.Code == "failover_not_ready" && p.Subject == "location/"+j.record.Locations[location]
		})
	})
}

func (j *judge) noHarm(c Client) {
	j.requireNormal(NoHarm, "before the fault", c, samplesOf(c, j.record.Before.Samples, 0))

	// If a location looks dark, the first law moves its clients, because it might really be.
	affected := func(location int) bool { return !j.Works(location, c.Family) || j.looksDark(location) }
	if !j.Servable(c) || slices.ContainsFunc(j.Homes(c), affected) {
		return
	}
	during := samplesOf(c, j.record.During.Samples, 0)
	if !slices.ContainsFunc(j.regions(), j.impaired) {
		j.requireNormal(NoHarm, "while all locations work", c, during)
		return
	}
	// Clients that left a flapping region may be anywhere when the other fault begins.
	if slices.ContainsFunc(j.Homes(c), func(home int) bool { return j.Has(home, Flapping) }) {
		return
	}
	// A name server that was alone trusts itself until its probes get through again. The location that
	// it returned meanwhile worked, and the clients keep that answer when it fails once more.
	failed := filter(failures(during), func(s Sample) bool {
		return s.Location == Nowhere || !j.Has(s.Location, Flapping) || s.At >= j.record.Failover
	})
	if len(failed) > 0 {
		j.report(NoHarm, "%v failed although their own location works: %s", c, describe(failed, during))
	}
}

// impaired reports whether there is a reason to move clients away from a location.
func (w World) impaired(location int) bool { return w.broken(location) || w.Has(location, Flapping) }

// broken reports whether a location fails clients of any family.
func (w World) broken(location int) bool {
	return slices.ContainsFunc(w.Families(), func(f Family) bool { return !w.Works(location, f) })
}

// requireNormal checks that all requests of a client succeeded, at the locations that a healthy world chooses.
func (j *judge) requireNormal(law Law, when string, c Client, samples []Sample) {
	moved := filter(samples, func(s Sample) bool { return !slices.Contains(j.Homes(c), s.Location) })
	switch failed := failures(samples); {
	case len(samples) == 0:
		j.report(law, "%v sent no requests %s", c, when)
	case len(failed) > 0:
		j.report(law, "%v failed %s: %s", c, when, describe(failed, samples))
	case len(moved) > 0:
		j.report(law, "%v were sent elsewhere %s: %s", c, when, describe(moved, samples))
	}
}

func (j *judge) statusIsTrue() {
	healthy := j.With()
	for _, s := range j.record.Before.Statuses {
		j.checkStatus(healthy, "before the fault", s)
	}
	for _, s := range j.record.During.Statuses {
		j.checkStatus(j.World, "during the fault", s)
	}
	for region := range j.Regions {
		_, before := statusOf(region, j.record.Before)
		_, during := statusOf(region, j.record.During)
		if !before || !during && !j.Has(region, NodeKilled) {
			j.report(Truth, "node %d gave no status", region)
		}
	}
}

// checkStatus compares a status with what is true in w.
func (j *judge) checkStatus(w World, when string, s Status) {
	// A node that is cut off from the Internet and from all other nodes may trust itself.
	connected := func(other int) bool { return other != s.Region && w.Gossips(s.Region, other) }
	if !w.Online(s.Region, w.NodeFamily()) && !slices.ContainsFunc(w.regions(), connected) {
		return
	}
	j.checkCauses(w, when, s)
	j.checkAlert(w, when, s)
	for location, id := range j.record.Locations {
		known := slices.DeleteFunc(w.Families(), func(f Family) bool { return !w.canLearn(s.Region, location, f) })
		// A gateway that relays its requests passes its probes, so only gossip shows that its backend has failed.
		informed := s.Region == location || w.Gossips(s.Region, location)
		fails := slices.ContainsFunc(known, func(f Family) bool { return informed || !w.relays(location, f) })
		switch state := s.state(id); {
		case len(known) > 0 && s.OK, fails && state == "up":
			j.report(Truth, "node %d calls the broken location %d healthy %s (state %s, ok %t)",
				s.Region, location, when, state, s.OK)
		case !w.impaired(location) && !w.NoCertificates && blames(s, id):
			j.report(Truth, "node %d blames the working location %d %s (state %s)", s.Region, location, when, state)
		}
	}
}

// checkAlert requires that the service is not called failing while all of its clients are served.
func (j *judge) checkAlert(w World, when string, s Status) {
	failedLate := func(s Sample) bool { return !s.OK && s.At >= j.record.Failover }
	served := len(w.Faults) == 0 || !slices.ContainsFunc(j.record.During.Samples, failedLate)
	if served && slices.ContainsFunc(s.Problems, func(p Problem) bool { return p.Code == serviceFailing }) {
		j.report(Truth, "node %d reports %s %s, although all clients are served", s.Region, serviceFailing, when)
	}
}

// blames reports whether a status says that a location has failed.
func blames(s Status, location string) bool {
	return s.state(location) == "down" || slices.ContainsFunc(s.Problems, func(p Problem) bool {
		return p.Code == "location_lost" && p.Subject == "location/"+location
	})
}

// worseOff reports whether a client has begun to fail, or is no longer served at all. Shares of failures are not
// compared, because they are random if the name servers disagree or the method is Weighted.
func worseOff(before, after []Sample) bool {
	was, is := len(failures(before)), len(failures(after))
	return is > 0 && was == 0 || is == len(after) && was < len(before)
}

// adviceIsSafe checks that no suggested command sends a client to a failure that it did not meet without it.
func (j *judge) adviceIsSafe(c Client) {
	without := samplesOf(c, j.record.During.Samples, j.record.Failover)
	for _, trial := range j.record.Trials {
		with := samplesOf(c, trial.Samples, 0)
		failed := failures(with)
		command := fmt.Sprintf("`meridian %s`, which node %d suggests", strings.Join(trial.Command.Args, " "),
			trial.Command.Region)
		switch {
		case len(with) == 0:
			j.report(Truth, "%v sent no requests after %s", c, command)
		case worseOff(without, with):
			j.report(Truth, "%v are worse off after %s: %s", c, command, describe(failed, with))
		}
	}
}

func (j *judge) clientRecovers(c Client) {
	j.requireNormal(Recovery, "after the repair", c, samplesOf(c, j.record.After.Samples, j.record.Recovery))
}

func (j *judge) statusRecovers() {
	for region := range j.Regions {
		before, _ := statusOf(region, j.record.Before)
		after, ok := statusOf(region, j.record.After)
		if !ok {
			j.report(Recovery, "node %d gave no status after the repair", region)
			continue
		}
		for _, p := range after.Problems {
			old := slices.ContainsFunc(before.Problems, func(q Problem) bool { return q.Code == p.Code })
			if p.Severity != "info" && !old {
				j.report(Recovery, "node %d still reports %s after the repair: %s", region, p.Code, p.Text)
			}
		}
		for location, id := range j.record.Locations {
			if got, want := after.state(id), before.state(id); got != want {
				j.report(Recovery, "node %d shows location %d as %s after the repair, and as %s before the fault",
					region, location, got, want)
			}
		}
	}
}

func statusOf(region int, p Phase) (Status, bool) {
	for _, s := range p.Statuses {
		if s.Region == region {
			return s, true
		}
	}
	return Status{}, false
}

func (c Client) String() string { return fmt.Sprintf("%s clients of region %d", c.Family, c.Region) }

func samplesOf(c Client, samples []Sample, from time.Duration) []Sample {
	return filter(samples, func(s Sample) bool { return s.Client == c && s.At >= from })
}

func failures(samples []Sample) []Sample {
	return filter(samples, func(s Sample) bool { return !s.OK })
}

func filter(samples []Sample, keep func(Sample) bool) []Sample {
	var kept []Sample
	for _, s := range samples {
		if keep(s) {
			kept = append(kept, s)
		}
	}
	return kept
}

// describe summarizes the samples that break a law.
func describe(bad, all []Sample) string {
	last := bad[len(bad)-1]
	where := fmt.Sprintf("at location %d", last.Location)
	if last.Location == Nowhere {
		where = "without an address"
	}
	return fmt.Sprintf("%d of %d requests from %v to %v, the last %s", len(bad), len(all), bad[0].At, last.At, where)
}

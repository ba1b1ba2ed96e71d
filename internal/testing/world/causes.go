package world

import (
	"slices"
	"time"
)

// This file has the part of the truth law that concerns causes and incident reports.

// timeTolerance is how far a reported time may be from what clients saw.
const timeTolerance = 2 * time.Second

// Cause is a cause in a status.
type Cause struct {
	Severity  string   `json:"severity"`
	Text      string   `json:"text"`
	Locations []string `json:"locations"`
}

// Report is a node's incident report, from the start of the faults until after the repair.
type Report struct {
	Region    int
	Incidents []Incident
}

// Incident holds the times of an incident since the faults began.
type Incident struct {
	Locations    []string
	Began, Moved time.Duration // Moved is 0 if DNS did not change
}

// checkCauses requires that no cause names a working location, and that the first one names a location
// that the status shows as down, if there is one.
func (j *judge) checkCauses(w World, when string, s Status) {
	if w.NoCertificates {
		return // all locations fail their probes
	}
	for _, c := range s.Causes {
		for _, id := range c.Locations {
			if !w.impaired(slices.Index(j.record.Locations, id)) {
				j.report(Truth, "node %d blames the working location %s %s: %s", s.Region, id, when, c.Text)
			}
		}
	}
	anyDown := slices.ContainsFunc(j.record.Locations, func(id string) bool { return s.state(id) == "down" })
	// With two faults, the other one can be more urgent.
	if anyDown && len(w.Faults) == 1 && (len(s.Causes) == 0 || len(s.Causes[0].Locations) == 0) {
		j.report(Truth, "the first cause of node %d names no location %s: %v", s.Region, when, s.Causes)
	}
}

// reportsAreTrue requires that no incident is in a working location, and that the times are right.
func (j *judge) reportsAreTrue() {
	if j.NoCertificates {
		return
	}
	for _, r := range j.record.Reports {
		for _, in := range r.Incidents {
			for _, id := range in.Locations {
				if !j.impaired(slices.Index(j.record.Locations, id)) {
					j.report(Truth, "the report of node %d blames the working location %s", r.Region, id)
				}
			}
		}
		if len(j.Faults) == 1 && j.Faults[0].Kind != Flapping && j.record.Moved > 0 && j.broken(j.Faults[0].Region) {
			j.checkTimes(r, j.Faults[0])
		}
	}
}

// checkTimes compares the incident of a single fault with the time at which clients saw DNS change. Only a
// probe shows a fault that leaves the node reporting, so its start is known to within one interval.
func (j *judge) checkTimes(r Report, f Fault) {
	if len(r.Incidents) != 1 {
		j.report(Truth, "the report of node %d has the incidents %v, but there was one", r.Region, r.Incidents)
		return
	}
	in, late := r.Incidents[0], timeTolerance
	if j.Gossips(f.Region, (f.Region+1)%j.Regions) {
		late += j.record.ProbeInterval
	}
	if in.Began < -timeTolerance || in.Began > late {
		j.report(Truth, "the report of node %d says that the fault began %v after it did", r.Region, in.Began)
	}
	if (in.Moved - j.record.Moved).Abs() > timeTolerance {
		j.report(Truth, "the report of node %d says that DNS changed after %v, but clients saw that after %v",
			r.Region, in.Moved, j.record.Moved)
	}
}

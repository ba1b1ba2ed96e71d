package workload

import (
	"slices"
	"time"
)

// This file says what is possible in a world, and so what the laws can require.

const (
	// servedWithin is the time in which clients must be served again after errors or a hang begin.
	servedWithin = 20 * time.Second

	// evidence is the number of requests that a region may need for a decision. With fewer than 8 requests a second,
	// they take longer than servedWithin.
	evidence = 160

	// failoverTime is the time that health checks need to find a dark region, plus one TTL.
	failoverTime = 50 * time.Second

	// usableCapacity is the share of a capacity that can be filled without refusing bursts.
	usableCapacity = 0.85
)

// deadline returns the time after the start of the incident from which the clients of an affected region must be
// served. If ok is false, nothing can serve them, or their traffic is too low to tell.
func (w World) deadline(region int) (_ time.Duration, ok bool) {
	deadline := max(servedWithin, time.Duration(evidence/w.load(region))*time.Second)
	anywhere, somewhere := w.room()
	switch {
	case w.silentAt(w.Healthy):
		return 0, false
	case w.Incident == MemberFails:
		return deadline, true
	case w.Kind == Sessions || !somewhere:
		return 0, false
	case w.Incident == Overload:
		return failoverTime, true
	case w.Incident == NeighboursFail || !anywhere:
		return deadline + servedWithin, true // the first destination may not help
	}
	return deadline, true
}

// room reports whether the affected load fits wherever steering may try first, and whether it fits somewhere.
// Steering can be expected to split it between regions only if it knows their capacities.
func (w World) room() (anywhere, somewhere bool) {
	load, spare := w.spareCapacities()
	if len(spare) == 0 {
		return true, true
	}
	if !w.Declared {
		return slices.Min(spare) >= load, slices.Max(spare) >= load
	}
	for _, s := range spare {
		load -= s
	}
	return load <= 0, load <= 0
}

// spareCapacities returns the load of the affected regions, and the unused capacity of each other one with a limit.
func (w World) spareCapacities() (load float64, spare []float64) {
	for i, r := range w.Regions {
		switch {
		case w.affects(i):
			load += w.load(i)
		case r.Capacity > 0:
			spare = append(spare, usableCapacity*r.Capacity-w.load(i))
		}
	}
	return load, spare
}

// overflows reports whether the clients of a lost region can fill an unaffected one. Health checks move them whatever
// its capacity is, so it may have to pass on requests of its own clients.
func (w World) overflows(region int) bool {
	return w.Incident == Overload && w.load(region)+w.load(w.Origin) > usableCapacity*w.Regions[region].Capacity
}

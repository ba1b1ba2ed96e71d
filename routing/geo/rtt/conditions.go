package rtt

import (
	"time"

	"meridian/routing"
)

// Conditions holds an Estimator's inputs other than samples: the time, the state of the locations
// and the operator's settings.
type Conditions struct {
	Now time.Time
	// Locations lists the service's locations, indexed by routing.LocationID.
	Locations []Location
	// Prior returns how the given clients would be routed without learned latency. It is called by
	// one goroutine at a time.
	Prior func(Scope) Prior

	// Distance returns the kilometres between two locations, or a negative number if
	// one has no coordinates. It may be nil.
	Distance func(a, b routing.LocationID) float64

	// Apply enables routing clients to the locations that were measured to be faster. If it is
	// false, round-trip times are only recorded.
	Apply bool
	// Exploration is the share of DNS answers, from 0 to 1, that may send a client to an
	// alternative location in order to measure the round-trip time to it.
	Exploration float64
	// MaxShift is the share of all traffic, from 0 to 1, that may be moved to other locations per
	// minute.
	MaxShift float64
}

// Location describes whether clients can be sent to one of the service's locations.
type Location struct {
	Name routing.LocationName
	// Candidate is true if a profile that uses Performance (lowest latency) routing has an endpoint
	// in this location.
	Candidate bool
	// Available is true if the location is enabled, healthy and not in a failover drill.
	Available bool
	// Measurable is true if the location's gateways measure round-trip times.
	Measurable bool
}

// Prior holds the ranking and expected round-trip times of some clients before latency learning is
// applied. The slices are shared and must not be changed.
type Prior struct {
	Area Area
	// Rank lists the locations by expected round-trip time, the fastest first.
	Rank []routing.LocationID
	// Ms holds the expected round-trip time to each location in milliseconds, or 0 if it is
	// unknown. It is indexed by routing.LocationID.
	Ms []float64
	// Km holds the distance to each location, or a negative number if it is unknown. It is indexed
	// by routing.LocationID.
	Km []float64
	// Fixed is true if the operator's latency table or an override covers the clients. Learned
	// latency then does not affect their routing.
	Fixed bool
}

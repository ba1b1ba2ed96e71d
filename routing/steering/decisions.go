package steering

import (
	"time"

	"meridian/routing"
	"meridian/routing/outlier"
)

// Decisions says how much traffic to move away from each location. It is the result of
// Controller.Step and is immutable. The zero value moves no traffic.
type Decisions struct {
	Locations map[routing.LocationName]Location `json:"locations,omitempty"`
	Profiles  map[routing.ProfileName]Profile   `json:"profiles,omitempty"`
}

// Location describes the load of a location's gateways, in requests per second.
type Location struct {
	Capacity float64 `json:"capacity,omitempty"` // 0 if unknown
	// Load is the rate of incoming requests that are served here if capacity allows.
	Load float64 `json:"load,omitempty"`
	// Leaving is the rate of incoming requests that should be relayed to other locations.
	Leaving float64 `json:"leaving,omitempty"`
	Silent  bool    `json:"silent,omitempty"`

	// Full is true while the location is overloaded.
	Full bool `json:"full,omitempty"`
	// NoRoom is true if moving clients with DNS cannot bring the load within capacity.
	NoRoom bool `json:"noRoom,omitempty"`
	// KeepsExcess is true if Move.KeepsExcess is true for any profile.
	KeepsExcess bool `json:"keepsExcess,omitempty"`
	// Shed is the share of clients that DNS sends elsewhere to reduce the load, from 0 (none) to
	// routing.Slots (all).
	Shed uint16 `json:"shed,omitempty"`
	// Cutoff selects these clients. See maxCutoff.
	Cutoff uint16 `json:"cutoff,omitempty"`
}

// Profile holds the decisions for one profile.
type Profile struct {
	// SlowAfterIn holds the duration above which a request counts as slow in each location.
	SlowAfterIn map[routing.LocationName]time.Duration `json:"slowAfterIn,omitempty"`
	// Excluded lists the locations that must not get the requests that move away from another.
	Excluded map[routing.LocationName][]string `json:"excluded,omitempty"`
	// Moves says how much traffic to move away from each location that has a detected problem.
	Moves map[routing.LocationName]Move `json:"moves,omitempty"`

	// Demand is the average request rate in each available location. It lets a new Controller take
	// over without measuring again. It is empty if no capacity is known, or while steering is
	// moving the profile's clients.
	Demand map[routing.LocationName]float64 `json:"demand,omitempty"`

	// Failed is the recent error rate of each location in Moves that has received requests. The
	// caller of Controller.Step fills it in.
	Failed map[routing.LocationName]float64 `json:"failed,omitempty"`
}

// Move says how much of a profile's traffic to move away from one location. It takes effect only in
// the routing.SteeringApply mode.
type Move struct {
	outlier.State
	// Relay is the fraction of requests that the gateways forward to other locations because this
	// location is failing or slow.
	Relay float64 `json:"relay,omitempty"`
	// Diverts reports Usage.Diverts. The gateways decide that themselves.
	Diverts bool `json:"diverts,omitempty"`

	// ShedFailures and ShedLoad are the shares of clients that DNS sends elsewhere because of
	// failures and because of overload. Each ranges from 0 (none) to routing.Slots (all).
	ShedFailures uint16 `json:"shedFailures,omitempty"`
	ShedLoad     uint16 `json:"shedLoad,omitempty"`
	// Cutoff selects the clients of ShedLoad. If it is 0, displaced and usual clients move alike.
	Cutoff uint16 `json:"cutoff,omitempty"`
	// KeepsExcess is true while other locations reject the requests beyond the location's capacity. Its
	// gateways then relay none, and DNS moves only displaced clients. See outlier.Overflow.
	KeepsExcess bool `json:"keepsExcess,omitempty"`

	// FailOpen makes DNS treat the location as down. If all other locations are down too, each gets
	// its usual clients again. See routing.Steered.
	FailOpen bool `json:"failOpen,omitempty"`

	// Reported is true if the decision is based on metrics that the location submitted (see
	// Report), rather than on gateway measurements.
	Reported bool `json:"reported,omitempty"`
	// Load is a moving average of the utilization that the location submitted, where 1 is full
	// capacity. It is set only if the location is nearly full.
	Load float64 `json:"load,omitempty"`
}

// Shed returns the share of clients, out of routing.Slots, that DNS sends elsewhere.
func (m Move) Shed() uint16 { return max(m.ShedFailures, m.ShedLoad) }

// inEffect reports whether the results of requests have changed where they go.
func (m Move) inEffect() bool { return m.Relay > 0 || m.ShedFailures > 0 || m.KeepsExcess }

// steered returns the clients that DNS sends elsewhere.
func (m Move) steered() routing.Steered {
	if m.Cutoff == 0 {
		return routing.Steered{Slots: m.Shed()}
	}
	return shareOf(m.Cutoff).Max(routing.Steered{Slots: m.ShedFailures})
}

// Target identifies the traffic of one profile in one location.
type Target struct {
	Profile  routing.ProfileName
	Location routing.LocationName
}

// Shares holds the share of clients that DNS sends elsewhere, for each profile and location.
type Shares map[Target]routing.Steered

// Shares returns the share of clients that DNS moves away from each location. For profiles with
// gateways, the same clients are always moved, which keeps the load steady. For DNS-only profiles
// the selection varies, so that failures do not always hit the same clients.
func (d *Decisions) Shares() Shares {
	out := Shares{}
	for name, p := range d.Profiles {
		for at, m := range p.Moves {
			if m.FailOpen {
				out[Target{name, at}] = routing.Steered{Slots: routing.Slots, FailOpen: true}
			} else if share := m.steered(); share.Slots > 0 {
				share.Sticky = !m.Reported
				out[Target{name, at}] = share
			}
		}
	}
	return out
}

// slots converts a fraction of all clients, from 0 to 1, to the range 0 to routing.Slots.
func slots(share float64) uint16 { return uint16(min(max(share, 0), 1) * routing.Slots) }

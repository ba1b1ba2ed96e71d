package record

import (
	"net/netip"

	"meridian/routing/outlier"
)

// Steering holds the properties of a request that pools need to avoid outliers.
type Steering struct {
	Apply    bool // the request's profile applies steering
	Limited  bool // it applies steering, and locations have capacities
	Untimed  bool // the latency depends on the client, as it does for a large upload
	Session  bool // the request has a cookie
	Client   netip.Addr
	Route    uint64           // see outlier.RouteOf
	Location *outlier.Request // measures the request for the gateway's location; may be nil
	Upload   outlier.Upload   // may be nil
	Repeater Repeater         // nil if the request cannot have a second attempt
}

// Delegate names the pool attempt that may handle a failure before it counts against the location.
func (s *Steering) Delegate(d outlier.Delegate) {
	if s.Location != nil {
		s.Location.SetDelegate(d)
	}
}

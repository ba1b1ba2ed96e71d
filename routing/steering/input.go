package steering

import (
	"time"

	"meridian/routing"
	"meridian/routing/outlier"
)

// Input holds the measurements for Controller.Step, which runs about once a second.
type Input struct {
	Now    time.Time
	Frozen bool
	Sites  map[routing.LocationName]Site
	// Services lists the profiles that have traffic or submitted metrics, and those for which
	// Controller.Tracks returns true.
	Services []Service
}

// silent reports whether there are no recent measurements from a location.
func (in *Input) silent(at routing.LocationName) bool {
	site, known := in.Sites[at]
	return !known || site.Silent
}

// Site describes the gateways of a location.
type Site struct {
	// Capacity is the number of requests per second that the gateways can serve, or 0 if unknown.
	Capacity float64
	// Silent is true if no gateway in the location has sent measurements recently.
	Silent bool
}

// Service holds the settings, the available locations and the traffic of one profile.
type Service struct {
	Name routing.ProfileName
	Mode routing.SteeringMode
	TTL  time.Duration
	// FollowTime is the time within which most clients follow a change. It is at least the TTL.
	FollowTime time.Duration
	// Fixed is true if the profile's routing method does not allow steering to move clients.
	Fixed bool
	// HasStandby is true if the profile uses Priority routing, which keeps lower-priority endpoints
	// on standby.
	HasStandby bool
	// Direct is true if clients bypass the gateways, because none of the profile's endpoints points
	// to them.
	Direct bool
	// Available lists the profile's healthy, enabled locations in sorted order.
	Available []routing.LocationName
	Usage     map[routing.LocationName]*Usage
	// Reports holds the metrics that each location has submitted. They are used only if Direct is
	// set or no gateway serves the profile.
	Reports map[routing.LocationName]Report
	// Clients is a sample of the networks that query the profile. It is needed only if some
	// location has a known capacity. To update it, pass a new slice instead of modifying the
	// elements.
	Clients []Client

	// Bypassed lists the locations whose local backends are all down. Outlier detection skips these
	// locations, because their gateways already send requests elsewhere until health checks pass
	// again.
	Bypassed []routing.LocationName
}

// Usage describes the requests for one profile at the gateways of one location.
type Usage struct {
	// Arrived is the number of requests per second that came directly from clients.
	Arrived float64 `json:"arrived,omitempty"`
	// Relayed is the part of Arrived that is forwarded to other locations for reasons other than
	// steering.
	Relayed float64 `json:"relayed,omitempty"`
	// Excess is the part of Arrived for which the gateways had no capacity.
	Excess float64 `json:"excess,omitempty"`
	// Sessions is true if requests have had cookies.
	Sessions bool `json:"sessions,omitempty"`
	// Diverts is true if a gateway sends the requests elsewhere. See outlier.Outage.
	Diverts bool `json:"diverts,omitempty"`

	// Samples covers the time since the previous call of Controller.Step.
	outlier.Samples
}

// Report holds the metrics that a location without gateways submits. Each field is optional.
type Report struct {
	Load   *float64 `json:"load,omitempty"`   // utilization, where 1 is full capacity
	Errors *float64 `json:"errors,omitempty"` // share of requests that fail
	Rate   *float64 `json:"rate,omitempty"`   // requests per second
}

// Client is a network that uses a profile.
type Client struct {
	// Weight is the client's amount of traffic. Model sets it from DNS query counts. Convert it to
	// requests per second before calling Solve.
	Weight float64
	// Slot is the client's hash value, below routing.Slots. It decides which clients move first: a
	// location that sheds n slots loses the clients in slots 0 to n-1.
	Slot uint16
	// Home is the location to which DNS sends the client when all locations are in service.
	Home routing.LocationName
	// Usual is the location that moves the client only after all displaced clients. It is Home, unless
	// the routing method ranks several endpoints equally. See routing.Snapshot.UsualLocation.
	Usual routing.LocationName
	// Choices lists the locations that the client may use now, best first. It is never empty.
	Choices []routing.LocationName
}

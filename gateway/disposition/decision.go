package disposition

import "strings"

// Decision is the result of the rules. The zero value is that of the normal path.
type Decision struct {
	Action Action
	Reason Reason
	facts  Facts
}

// Outside reports whether this location is outside the client's residency boundary.
func (d Decision) Outside() bool { return d.facts&Outside != 0 }

// Action is what a gateway does with a request.
type Action uint8

// The actions.
const (
	Serve       Action = iota
	PreferRelay        // relay the request if another gateway takes it, and otherwise continue with Decision.Then
	Relay              // relay the request, and refuse it if no gateway takes it
	Refuse
	Hold // wait until the facts change, and decide again
)

func (a Action) String() string {
	return [...]string{"serve", "prefer to relay", "relay", "refuse", "hold"}[a]
}

// MayServe reports whether the request can be served by this gateway.
func (a Action) MayServe() bool { return a == Serve || a == PreferRelay }

// Reason identifies the rule that has decided.
type Reason uint8

// The reasons. See rules for their order and meaning.
const (
	ReasonNone Reason = iota
	ReasonRelayedStale
	ReasonRelayed
	ReasonNoPlan
	ReasonDirectElsewhere
	ReasonDirectDenied
	ReasonDirectStandby
	ReasonOutage
	ReasonNoMatch
	ReasonNoLocation
	ReasonLoss
	ReasonLateMaintenance
	ReasonMaintenance
	ReasonDisabledStandby
	ReasonStandby
	ReasonSwitching
	ReasonNoActive
	ReasonStopping
	ReasonUnassigned
	ReasonDisabled
	ReasonOutside
	ReasonOutsideNoMatch
	ReasonStale
	ReasonNotReady
	ReasonGatewayDown
	ReasonAvoided
	ReasonFull
	ReasonNoBackend
	ReasonDistantBackend
	ReasonFailed
	numReasons
)

// Reasons lists all reasons in the order of their rules.
func Reasons() (out []Reason) {
	for _, r := range rules() {
		out = append(out, r.reason)
	}
	return out
}

func (r Reason) rule() rule {
	all := rules()
	for i := range all {
		if all[i].reason == r {
			return all[i]
		}
	}
	return rule{}
}

// Code returns the value for the access log, the metrics and the Meridian-Reason header. Several
// reasons can share one. It is empty for a request that is served.
func (r Reason) Code() string { return r.rule().code }

// Sentence explains the reason. profile is empty unless only that profile is out of service.
func (r Reason) Sentence(node, location, profile string) string {
	if profile != "" {
		profile = " for profile " + profile
	}
	names := strings.NewReplacer("{node}", "gateway "+node, "{location}", "location "+location, "{profile}", profile)
	return names.Replace(r.rule().text)
}

// traits holds the properties of a rule. Each has a method that describes it.
type traits uint16

const (
	late traits = 1 << iota
	lastResorts
	optional
	fromHealth
	fromBackends
	avoids
	overflows
	followsActive
	probeDisabled
	probeNotReady
)

func (r Reason) has(t traits) bool { return r != ReasonNone && r.rule().traits&t != 0 }

// Late reports whether the client should no longer be using this gateway. The request is counted
// as late, and a relay follows DNS.
func (r Reason) Late() bool { return r.has(late) }

// UsesLastResorts reports whether the request cannot be served here, so that even a gateway whose
// health status is down is worth trying.
func (r Reason) UsesLastResorts() bool { return r.has(lastResorts) }

// Optional reports whether this gateway has a usable backend, so that the request is not worth
// relaying to a gateway that does not respond to pings.
func (r Reason) Optional() bool { return r.has(optional) }

// FromHealth reports whether the only evidence is this gateway's health status. The cause may be a
// partition, so another gateway has to show that it is reachable.
func (r Reason) FromHealth() bool { return r.has(fromHealth) }

// FromBackends reports whether the cause lies with the backends, so that the other gateways in this
// location probably have the same problem.
func (r Reason) FromBackends() bool { return r.has(fromBackends) }

// Avoids reports whether steering moves the request because of errors or latency.
func (r Reason) Avoids() bool { return r.has(avoids) }

// Overflows reports whether steering moves the request because of the capacity.
func (r Reason) Overflows() bool { return r.has(overflows) }

// Steered reports whether steering moves the request, and so also chooses its destination.
func (r Reason) Steered() bool { return r.has(avoids | overflows) }

// FollowsActive reports whether the request belongs to the active location of its profile. If that
// cannot be reached, the request is held rather than refused.
func (r Reason) FollowsActive() bool { return r.has(followsActive) }

// ProbeState returns the state that the gateway reports to a health check instead of handling it as
// a request, or "".
func (r Reason) ProbeState() string {
	switch {
	case r.has(probeDisabled):
		return "disabled"
	case r.has(probeNotReady):
		return "not-ready"
	}
	return ""
}

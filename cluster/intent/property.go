package intent

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"meridian/internal/text/printable"
)

// Property is a setting of an object that an override can change.
type Property string

// The properties that an override can set. Their values are strings.
const (
	// DisableGateway disables a location's gateways if it is "true".
	DisableGateway Property = "disableGateway"
	// EndpointStatus sets an endpoint to "Enabled" or "Disabled".
	EndpointStatus Property = "endpointStatus"
	// ProfileStatus sets a profile to "Enabled" or "Disabled".
	ProfileStatus Property = "profileStatus"
	// Verdict forces the health status of a probe target to "up" or "down".
	Verdict Property = "verdict"
	// Removing, if "true", marks a location for removal from the plan once it has drained.
	Removing Property = "removing"
	// Shed is the share of clients to divert from a location or endpoint, from 0 (none) to 4096
	// (all).
	Shed Property = "shed"
	// Frozen pauses automatic failover if it is "true".
	Frozen Property = "frozen"
	// SteeringStopped ends and suspends the moves of automatic steering if it is "true". It applies
	// to all profiles on the ServiceObject, and to one on a ProfileSteeringObject.
	SteeringStopped Property = "steeringStopped"
	// Maintenance makes gateways respond to the requests of a service with a page if it is "true".
	Maintenance Property = "maintenance"
	// ActiveLocation names the location that must be active for a profile with singleActive. No value
	// is more restrictive than another, so the latest of several concurrent ones wins.
	ActiveLocation Property = "activeLocation"
	// Forgotten permanently removes a node from the cluster if it is "true".
	Forgotten Property = "forgotten"
	// BackendStatus sets a backend to "Enabled" or "Disabled".
	BackendStatus Property = "backendStatus"
	// Breaker forces a backend's circuit breaker to be "open" or "closed".
	Breaker Property = "breaker"
	// Units is the desired number of gateways in a location, up to MaxUnits.
	Units Property = "units"
	// RemovedUnits is the number of nodes that scale-in has removed from a location. The override's
	// Detail field lists the nodes.
	RemovedUnits Property = "removedUnits"

	// DisableLocation and ShedLocation are like DisableGateway and Shed, but affect a location for
	// only one profile.
	DisableLocation Property = "disableLocation"
	ShedLocation    Property = "shedLocation"
)

const (
	// maxShed is the Shed value that diverts all clients. It equals routing.Slots.
	maxShed = 4096
	// MaxUnits is the largest number of gateways that can be requested for a location.
	MaxUnits = 512
)

// CloseConnectionsDetail makes gateways close their open connections to a disabled backend. It goes
// in the Detail field of the BackendStatus override.
// It can be added to a backend that is already disabled, so that clients first get time to finish.
const CloseConnectionsDetail = `{"closeConnections":true}`

// The Detail fields of the overrides with which a playbook moves services. An operator who sets the same override
// removes the detail, so that the way back does not undo the operator's decision.
const (
	PlaybookDrillDetail = `{"playbook":"drill"}`
	PlaybookLossDetail  = `{"playbook":"loss"}`
)

// ByPlaybook reports whether a playbook has set the override.
func (v Value) ByPlaybook() bool {
	return v.ByPlaybookDrill() || string(v.Detail) == PlaybookLossDetail
}

// ByPlaybookDrill reports whether the rehearsal of a playbook has set the override. It has no duration, but
// otherwise acts like a drill.
func (v Value) ByPlaybookDrill() bool { return string(v.Detail) == PlaybookDrillDetail }

// definition describes where a property applies and which values it accepts. The kinds and allowed
// fields are space-separated lists.
type definition struct {
	// kinds lists the kinds of object that have the property, such as "location endpoint".
	kinds string
	// defaultText is the default value, or empty if there is none.
	defaultText string
	// allowed lists the valid values. If it is empty, the value must be an integer from 0 to max,
	// or any name if max is 0.
	allowed string

	max int
	// off is the value that disables the object, or empty if no value does.
	off string

	// once marks a property that requests a one-time action, such as scaling. Setting the same text
	// again is a new request. If requests are concurrent, the latest wins and no conflict is
	// reported.
	once bool
}

// definition returns the definition of p. ok is false if p is unknown, for example because a newer
// release introduced it.
func (p Property) definition() (d definition, ok bool) {
	switch p {
	case EndpointStatus, ProfileStatus, BackendStatus:
		d = definition{kinds: p.statusKind(), defaultText: "Enabled", allowed: "Enabled Disabled", off: "Disabled"}
	case DisableGateway:
		d = definition{kinds: locationKind, defaultText: "false", allowed: "true false", off: "true"}
	case DisableLocation:
		d = definition{kinds: profileLocationKind, defaultText: "false", allowed: "true false", off: "true"}
	case ShedLocation:
		d = definition{kinds: profileLocationKind, defaultText: "0", max: maxShed}
	case Verdict:
		d = definition{kinds: targetKind, allowed: "up down", off: "down"}
	case Shed:
		d = definition{kinds: locationKind + " " + endpointKind, defaultText: "0", max: maxShed}
	case Removing:
		d = definition{kinds: locationKind, defaultText: "false", allowed: "true false"}
	case Frozen:
		d = definition{kinds: string(ServiceObject), defaultText: "false", allowed: "true false", off: "true"}
	case SteeringStopped:
		kinds := string(ServiceObject) + " " + profileSteeringKind
		d = definition{kinds: kinds, defaultText: "false", allowed: "true false", off: "true"}
	case Maintenance:
		d = definition{kinds: profileMaintenanceKind, defaultText: "false", allowed: "true false", off: "true"}
	case ActiveLocation:
		d = definition{kinds: profileActivationKind}
	case Forgotten:
		d = definition{kinds: nodeKind, defaultText: "false", allowed: "true false", off: "true"}
	case Breaker:
		d = definition{kinds: backendKind, allowed: "open closed", off: "open"}
	case Units, RemovedUnits:
		d = definition{kinds: locationKind, max: MaxUnits, once: true}
	}
	return d, d.kinds != ""
}

// statusKind returns the kind of object that EndpointStatus, ProfileStatus or BackendStatus applies to.
func (p Property) statusKind() string {
	switch p {
	case EndpointStatus:
		return endpointKind
	case ProfileStatus:
		return profileKind
	}
	return backendKind
}

// InDocument reports whether the property can also be configured in a service document, rather than
// only by an override.
func (p Property) InDocument() bool {
	return p == DisableGateway || p == EndpointStatus || p == ProfileStatus
}

// Sheds reports whether the property's value is the share of clients to divert from a location or
// endpoint.
func (p Property) Sheds() bool { return p == Shed || p == ShedLocation }

// Off reports whether setting p to text disables an object, wholly or in part. Setting Frozen,
// SteeringStopped or Forgotten to "true" also counts as disabling. If two overrides conflict, the
// disabling one wins.
func (p Property) Off(text string) bool { return p.severity(text) > 0 }

// severity ranks how restrictive it is to set p to text. Higher is more restrictive, and 0 disables
// nothing.
func (p Property) severity(text string) int {
	if p.Sheds() {
		n, _ := strconv.Atoi(text) // non-numeric text disables nothing
		return n
	}
	d, _ := p.definition()
	return count(d.off != "" && text == d.off)
}

// once reports whether setting the property requests a one-time action, such as scaling.
func (p Property) once() bool {
	d, _ := p.definition()
	return d.once
}

// orDefault returns plan, which is the property's configured value. If plan is empty, it returns
// the property's default.
func (p Property) orDefault(plan string) string {
	d, _ := p.definition()
	return cmp.Or(plan, d.defaultText)
}

// validate checks that the property applies to the given object kind. Unknown properties are
// accepted.
func (p Property) validate(kind string) error {
	if p == "" || len(p) > maxProperty || !letters(string(p)) {
		return fmt.Errorf("property %.40q: must be 1 to %d letters", p, maxProperty)
	}
	if d, ok := p.definition(); ok && !slices.Contains(strings.Fields(d.kinds), kind) {
		return fmt.Errorf("property %s does not apply to a %.40s; it applies to %q", p, kind, strings.Fields(d.kinds))
	}
	return nil
}

// check returns an error if text is not a valid value for the property.
func (p Property) check(text string) error {
	if text == "" || len(text) > maxText || !printable.Text(text) {
		return fmt.Errorf("%s %.80q: must be 1 to %d bytes of printable text", p, text, maxText)
	}
	d, ok := p.definition()
	switch texts := strings.Fields(d.allowed); {
	case !ok, len(texts) == 0 && d.max == 0:
	case len(texts) == 0:
		if n, err := strconv.Atoi(text); err != nil || n < 0 || n > d.max || strconv.Itoa(n) != text {
			return fmt.Errorf("%s %.80q: must be between 0 and %d", p, text, d.max)
		}
	case !slices.Contains(texts, text):
		return fmt.Errorf("%s %.80q: must be one of %q", p, text, texts)
	}
	return nil
}

package intent

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Property is a setting of an object that an override can change.
type Property string

// The properties. Values are text; Off reports which of them disable something.
const (
	DisableGateway Property = "disableGateway" // "true" disables a location's gateways
	EndpointStatus Property = "endpointStatus" // "Enabled" or "Disabled"
	ProfileStatus  Property = "profileStatus"  // "Enabled" or "Disabled"
	Verdict        Property = "verdict"        // "up" or "down" overrides a probe target's health status
	Removing       Property = "removing"       // "true" removes a location from the plan once it has drained
	Shed           Property = "shed"           // share of a location's or endpoint's clients to send elsewhere, out of 4096
	Frozen         Property = "frozen"         // "true" pauses automatic failover for the service
	Forgotten      Property = "forgotten"      // "true" removes a node permanently
	BackendStatus  Property = "backendStatus"  // "Enabled" or "Disabled"
	Breaker        Property = "breaker"        // forces a backend's circuit breaker "open" or "closed"
	Units          Property = "units"          // desired number of gateways in a location, up to MaxUnits
	RemovedUnits   Property = "removedUnits"   // number of a location's nodes removed by scale-in; Detail lists them

	// DisableLocation and ShedLocation are the per-profile versions of DisableGateway and Shed. The
	// existing names cannot be reused, because earlier releases would reject them on a profile's
	// location.
	DisableLocation Property = "disableLocation"
	ShedLocation    Property = "shedLocation"
)

const (
	// maxShed is the Shed value that diverts all clients. It equals routing.Slots.
	maxShed = 4096
	// MaxUnits is the greatest number of units that a location can be given.
	MaxUnits = 512
)

// CloseConnectionsDetail makes gateways close their open connections to a disabled backend. It goes
// in the Detail field of the BackendStatus override. Earlier releases ignore it.
const CloseConnectionsDetail = `{"closeConnections":true}`

// definition describes where a property applies and which values it accepts. The kinds and allowed
// fields are space-separated lists.
type definition struct {
	kinds       string // object kinds that the property applies to
	defaultText string // default value, if there is one
	allowed     string // allowed values; if empty, the value is a number up to max
	max         int
	off         string // the value that disables the object, if any

	// once marks a property that requests a one-time action, such as scaling. Setting the same text
	// again is a new request. If requests are concurrent, the latest wins and no conflict is
	// reported.
	once bool
}

// definition returns the definition of p. ok is false if p is unknown, for example because a newer
// release introduced it.
func (p Property) definition() (d definition, ok bool) {
	switch p {
	case DisableGateway:
		d = definition{kinds: locationKind, defaultText: "false", allowed: "true false", off: "true"}
	case DisableLocation:
		d = definition{kinds: profileLocationKind, defaultText: "false", allowed: "true false", off: "true"}
	case ShedLocation:
		d = definition{kinds: profileLocationKind, defaultText: "0", max: maxShed}
	case EndpointStatus:
		d = definition{kinds: endpointKind, defaultText: "Enabled", allowed: "Enabled Disabled", off: "Disabled"}
	case ProfileStatus:
		d = definition{kinds: profileKind, defaultText: "Enabled", allowed: "Enabled Disabled", off: "Disabled"}
	case BackendStatus:
		d = definition{kinds: backendKind, defaultText: "Enabled", allowed: "Enabled Disabled", off: "Disabled"}
	case Verdict:
		d = definition{kinds: targetKind, allowed: "up down", off: "down"}
	case Shed:
		d = definition{kinds: locationKind + " " + endpointKind, defaultText: "0", max: maxShed}
	case Removing:
		d = definition{kinds: locationKind, defaultText: "false", allowed: "true false"}
	case Frozen:
		d = definition{kinds: string(ServiceObject), defaultText: "false", allowed: "true false", off: "true"}
	case Forgotten:
		d = definition{kinds: nodeKind, defaultText: "false", allowed: "true false", off: "true"}
	case Breaker:
		d = definition{kinds: backendKind, allowed: "open closed", off: "open"}
	case Units, RemovedUnits:
		d = definition{kinds: locationKind, max: MaxUnits, once: true}
	}
	return d, d.kinds != ""
}

// InDocument reports whether the property can also be set in a service document.
func (p Property) InDocument() bool {
	return p == DisableGateway || p == EndpointStatus || p == ProfileStatus
}

// Sheds reports whether the property's value is the share of clients to divert from a location or
// endpoint.
func (p Property) Sheds() bool { return p == Shed || p == ShedLocation }

// Off reports whether setting p to text disables an object, wholly or in part. Such a setting wins
// if two overrides conflict. Off also returns true if Frozen or Forgotten is set to "true".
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

// once reports whether setting the property is a one-shot request.
func (p Property) once() bool {
	d, _ := p.definition()
	return d.once
}

// orDefault returns the plan's setting of the property, or the default if it
// has none.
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
	if text == "" || len(text) > maxText || !printable(text) {
		return fmt.Errorf("%s %.80q: must be 1 to %d bytes of printable text", p, text, maxText)
	}
	d, ok := p.definition()
	switch texts := strings.Fields(d.allowed); {
	case !ok:
	case len(texts) == 0:
		if n, err := strconv.Atoi(text); err != nil || n < 0 || n > d.max || strconv.Itoa(n) != text {
			return fmt.Errorf("%s %.80q: must be between 0 and %d", p, text, d.max)
		}
	case !slices.Contains(texts, text):
		return fmt.Errorf("%s %.80q: must be one of %q", p, text, texts)
	}
	return nil
}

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
	DisableGateway Property = "disableGateway" // of locations: "true" or "false"
	EndpointStatus Property = "endpointStatus" // of endpoints: "Enabled" or "Disabled"
	ProfileStatus  Property = "profileStatus"  // of profiles: "Enabled" or "Disabled"
	Verdict        Property = "verdict"        // of targets: "up" or "down", overriding the health status
	Removing       Property = "removing"       // of locations: "true": it leaves the plan when no more clients arrive
	Shed           Property = "shed"           // of locations and endpoints: clients sent elsewhere, "0" .. "4096" of 4096
	Frozen         Property = "frozen"         // of the service: "true" pauses automatic failover
	Forgotten      Property = "forgotten"      // of nodes: "true": it is gone for good
	BackendStatus  Property = "backendStatus"  // of backends: "Enabled" or "Disabled"
	Breaker        Property = "breaker"        // of backends: "open" or "closed", in place of the state by the breaker's rule
	Units          Property = "units"          // of locations: how many gateways they are to have, "0" .. "512"
	RemovedUnits   Property = "removedUnits"   // of locations: the number of scaled-away nodes that the detail lists

	// These are DisableGateway and Shed for one profile in a location. They have their own names
	// because earlier releases store unknown properties, but reject known ones on other objects.
	DisableLocation Property = "disableLocation"
	ShedLocation    Property = "shedLocation"
)

const (
	// maxShed stands for all clients (routing.Slots).
	maxShed = 4096
	// MaxUnits is the greatest number of units that a location can be given.
	MaxUnits = 512
)

// CloseConnectionsDetail is the Detail of a BackendStatus value that also closes the open
// connections to the disabled backend. Earlier releases ignore it.
const CloseConnectionsDetail = `{"closeConnections":true}`

// definition defines a property. Lists have spaces between their entries.
type definition struct {
	kinds  string // kinds of objects that have it
	normal string // default where neither plan nor operator sets it; "" where that is a value of its own
	texts  string // all values; empty: a number up to most
	most   int
	off    string // the text that disables; "" where none does

	// A one-shot property is executed once. Setting the same text again is a new request,
	// and the latest of concurrent requests wins without a conflict.
	once bool
}

// definition returns the definition of p; ok is false for a property of a newer
// version.
func (p Property) definition() (d definition, ok bool) {
	switch p {
	case DisableGateway:
		d = definition{kinds: locationKind, normal: "false", texts: "true false", off: "true"}
	case DisableLocation:
		d = definition{kinds: profileLocationKind, normal: "false", texts: "true false", off: "true"}
	case ShedLocation:
		d = definition{kinds: profileLocationKind, normal: "0", most: maxShed}
	case EndpointStatus:
		d = definition{kinds: endpointKind, normal: "Enabled", texts: "Enabled Disabled", off: "Disabled"}
	case ProfileStatus:
		d = definition{kinds: profileKind, normal: "Enabled", texts: "Enabled Disabled", off: "Disabled"}
	case BackendStatus:
		d = definition{kinds: backendKind, normal: "Enabled", texts: "Enabled Disabled", off: "Disabled"}
	case Verdict:
		d = definition{kinds: targetKind, texts: "up down", off: "down"}
	case Shed:
		d = definition{kinds: locationKind + " " + endpointKind, normal: "0", most: maxShed}
	case Removing:
		d = definition{kinds: locationKind, normal: "false", texts: "true false"}
	case Frozen:
		d = definition{kinds: string(ServiceObject), normal: "false", texts: "true false", off: "true"}
	case Forgotten:
		d = definition{kinds: nodeKind, normal: "false", texts: "true false", off: "true"}
	case Breaker:
		d = definition{kinds: backendKind, texts: "open closed", off: "open"}
	case Units, RemovedUnits:
		d = definition{kinds: locationKind, most: MaxUnits, once: true}
	}
	return d, d.kinds != ""
}

// Documented reports whether a service document can set it too.
func (p Property) Documented() bool {
	return p == DisableGateway || p == EndpointStatus || p == ProfileStatus
}

// Sheds reports whether the property is a share of clients that are sent elsewhere.
func (p Property) Sheds() bool { return p == Shed || p == ShedLocation }

// Off reports whether a text disables something, wholly or in part. For Frozen
// and Forgotten it is "true", which wins over "false".
func (p Property) Off(text string) bool { return p.offness(text) > 0 }

// offness returns how much a text disables, or 0 if it disables nothing. Among numeric
// texts, a greater number disables more.
func (p Property) offness(text string) int {
	if p.Sheds() {
		n, _ := strconv.Atoi(text) // text that is no number disables nothing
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
	return cmp.Or(plan, d.normal)
}

// validate reports whether an object of a kind has the property. Unknown
// properties are accepted.
func (p Property) validate(kind string) error {
	if p == "" || len(p) > maxProperty || !letters(string(p)) {
		return fmt.Errorf("property %.40q: must be 1 to %d letters", p, maxProperty)
	}
	if d, ok := p.definition(); ok && !slices.Contains(strings.Fields(d.kinds), kind) {
		return fmt.Errorf("property %s does not apply to a %.40s; it applies to %q", p, kind, strings.Fields(d.kinds))
	}
	return nil
}

// check reports whether text is a value of the property.
func (p Property) check(text string) error {
	if text == "" || len(text) > maxText || !printable(text) {
		return fmt.Errorf("%s %.80q: must be 1 to %d bytes of printable text", p, text, maxText)
	}
	d, ok := p.definition()
	switch texts := strings.Fields(d.texts); {
	case !ok:
	case len(texts) == 0:
		if n, err := strconv.Atoi(text); err != nil || n < 0 || n > d.most || strconv.Itoa(n) != text {
			return fmt.Errorf("%s %.80q: must be between 0 and %d", p, text, d.most)
		}
	case !slices.Contains(texts, text):
		return fmt.Errorf("%s %.80q: must be one of %q", p, text, texts)
	}
	return nil
}

package intent

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Object identifies the resource that an override applies to. Examples are "location/westus2",
// "profile/shop", "endpoint/shop/us", "target/shop/us", "node/<id>", "backend/test1",
// "profileLocation/shop/westus2", "profileSteering/shop", "profileActivation/shop" and "service".
type Object string

// ServiceObject is the Object for overrides that apply to the whole service.
const ServiceObject Object = "service"

// The kinds of objects. The kind is the part before the first slash.
const (
	locationKind = "location"
	profileKind  = "profile"
	endpointKind = "endpoint"
	targetKind   = "target"
	nodeKind     = "node"
	backendKind  = "backend"

	profileLocationKind    = "profileLocation"
	profileSteeringKind    = "profileSteering"
	profileActivationKind  = "profileActivation"
	profileMaintenanceKind = "profileMaintenance"
)

// LocationObject returns the Object "location/<location>" for a location ID such as "westus2".
func LocationObject(location string) Object { return object(locationKind, location) }

// ProfileObject returns the Object "profile/<profile>".
func ProfileObject(profile string) Object { return object(profileKind, profile) }

// ProfileLocationObject returns the Object for overrides that affect a location for only one
// profile.
// They apply to every endpoint of the profile in that location, including those added later. They are
// independent of the overrides of the whole location and of single endpoints, and the strictest applies.
func ProfileLocationObject(profile, location string) Object {
	return object(profileLocationKind, profile, location)
}

// ProfileLocation is the inverse of ProfileLocationObject. ok is false for other objects.
func (o Object) ProfileLocation() (profile, location string, ok bool) {
	if o.Kind() != profileLocationKind {
		return "", "", false
	}
	return strings.Cut(o.Name(), "/")
}

// ProfileSteeringObject returns the Object for the automatic steering of one profile.
func ProfileSteeringObject(profile string) Object { return object(profileSteeringKind, profile) }

// ProfileSteering is the inverse of ProfileSteeringObject. ok is false for other objects.
func (o Object) ProfileSteering() (profile string, ok bool) {
	if o.Kind() != profileSteeringKind {
		return "", false
	}
	return o.Name(), true
}

// ProfileActivationObject returns the Object for the active location of a profile. It differs from
// ProfileObject for the same reason as ProfileSteeringObject.
func ProfileActivationObject(profile string) Object { return object(profileActivationKind, profile) }

// ProfileMaintenanceObject returns the Object for the maintenance of a profile.
func ProfileMaintenanceObject(profile string) Object { return object(profileMaintenanceKind, profile) }

// EndpointObject returns the Object "endpoint/<profile>/<endpoint>".
func EndpointObject(profile, endpoint string) Object { return object(endpointKind, profile, endpoint) }

// TargetObject returns the Object "target/<target>" for a health probe target such as "shop/us".
func TargetObject(target string) Object { return object(targetKind, target) }

// NodeObject returns the Object "node/<node>".
func NodeObject(node NodeID) Object { return object(nodeKind, string(node)) }

// BackendObject returns the Object "backend/<backend>". The name must be in lower case.
func BackendObject(backend string) Object { return object(backendKind, backend) }

func object(parts ...string) Object { return Object(strings.Join(parts, "/")) }

// Kind returns the part before the first slash, such as "location" for "location/westus2".
func (o Object) Kind() string {
	kind, _, _ := strings.Cut(string(o), "/")
	return kind
}

// Name returns the part after the first slash, such as "shop/us" for "endpoint/shop/us".
func (o Object) Name() string {
	_, name, _ := strings.Cut(string(o), "/")
	return name
}

// Layer classifies overrides by lifetime. An override in a higher layer takes precedence. When it
// ends, the override in the layer below applies again.
type Layer uint8

// The layers, lowest first.
const (
	Standing Layer = iota // the override applies until it is cleared
	Timed                 // the override applies for a fixed duration
	Drill                 // the override applies until the drill ends
	layers                // number of layers
)

// String returns the layer's name: "standing", "timed" or "drill".
func (l Layer) String() string {
	if l >= layers {
		return fmt.Sprintf("layer(%d)", uint8(l))
	}
	return [layers]string{"standing", "timed", "drill"}[l]
}

// ParseLayer parses "standing", "timed" or "drill".
func ParseLayer(s string) (Layer, error) {
	for l := range layers {
		if l.String() == s {
			return l, nil
		}
	}
	return 0, fmt.Errorf("layer %.40q: must be standing, timed or drill", s)
}

// MarshalText returns the layer's name.
func (l Layer) MarshalText() ([]byte, error) {
	if l >= layers {
		return nil, fmt.Errorf("layer %d: must be between 0 and %d", uint8(l), layers-1)
	}
	return []byte(l.String()), nil
}

// UnmarshalText reads a layer's name.
func (l *Layer) UnmarshalText(text []byte) (err error) {
	*l, err = ParseLayer(string(text))
	return err
}

// Key identifies the setting that an override changes, and the Layer that it is stored in.
type Key struct {
	Object   Object   `json:"object"`
	Property Property `json:"property"`
	Layer    Layer    `json:"layer"`
}

// Target returns the key's object and property, without the layer.
func (k Key) Target() Target { return Target{Object: k.Object, Property: k.Property} }

// String returns the record key, such as "standing/disableGateway/location/westus2".
func (k Key) String() string {
	return k.Layer.String() + "/" + string(k.Property) + "/" + string(k.Object)
}

func (k Key) compare(o Key) int {
	return cmp.Or(cmp.Compare(k.Object, o.Object), cmp.Compare(k.Property, o.Property), cmp.Compare(k.Layer, o.Layer))
}

// Target identifies one setting, such as the DisableGateway property of a particular location.
type Target struct {
	Object   Object
	Property Property
}

// nodeIDDigits is the length of a NodeID.
const nodeIDDigits = 32

func (n NodeID) validate() error {
	if _, err := hex.DecodeString(string(n)); err != nil || len(n) != nodeIDDigits || strings.ToLower(string(n)) != string(n) {
		return fmt.Errorf("node id %.40q: must be %d lower-case hexadecimal digits", n, nodeIDDigits)
	}
	return nil
}

// ID identifies the command that wrote a value. IDs are totally ordered by time, then by node.
type ID struct {
	Time Time
	Node NodeID
}

// Less reports whether id comes before o.
func (id ID) Less(o ID) bool { return id.Compare(o) < 0 }

// Compare orders IDs by time and then by node. It returns -1, 0 or 1, like cmp.Compare.
func (id ID) Compare(o ID) int {
	return cmp.Or(cmp.Compare(id.Time, o.Time), cmp.Compare(id.Node, o.Node))
}

// String returns the time and the node ID, separated by a hyphen.
func (id ID) String() string { return id.Time.String() + "-" + string(id.Node) }

// ParseID parses the output of ID.String.
func ParseID(s string) (ID, error) {
	t, node, _ := strings.Cut(s, "-")
	time, err := ParseTime(t)
	if err == nil {
		err = NodeID(node).validate()
	}
	if err != nil {
		return ID{}, fmt.Errorf("id %.60q: %w", s, err)
	}
	return ID{Time: time, Node: NodeID(node)}, nil
}

// MarshalText implements encoding.TextMarshaler.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (id *ID) UnmarshalText(text []byte) (err error) {
	*id, err = ParseID(string(text))
	return err
}

// NodeID is a node's permanent ID of 32 lower-case hexadecimal digits. See cluster.NodeID.
type NodeID string

// Value is an override, which changes one setting without changing the plan. It is immutable.
type Value struct {
	Key
	ID   ID   `json:"id"`
	Seen Seen `json:"seen,omitempty"`
	// Clear is true if this value removes the override in its layer. A lower layer or the plan then
	// determines the setting.
	Clear bool `json:"clear,omitempty"`
	// Text is the new value of the property. It is empty if Clear is set.
	Text string `json:"text,omitempty"`
	// For is how long the override lasts after it is written. Zero means that it never expires.
	For time.Duration `json:"for,omitempty"`
	// By identifies who set the override. It is the name of an API token, "socket" or "drill".
	By string `json:"by,omitempty"`

	Reason string `json:"reason,omitempty"`
	// Bypass lists the safety rules to skip, such as catalogue.CheckMinEnabled.
	Bypass []string `json:"bypass,omitempty"`
	// Detail holds additional data, such as the description of a drill or a Ramp.
	Detail json.RawMessage `json:"detail,omitempty"`

	// Over records which permanent (Standing) overrides a node knew of when it wrote this timed
	// override. If the node had missed a more restrictive one, the timed override is ignored. Over
	// is nil in other layers and in values that older releases stored, which disables the check.
	Over Seen `json:"over,omitzero"`
}

// Off reports whether the value disables its object, wholly or in part. A drill value always does,
// unless Clear is set.
func (v Value) Off() bool { return v.severity() > 0 }

// severity ranks how restrictive the override is. Higher is more restrictive, and 0 disables
// nothing.
func (v Value) severity() int {
	switch {
	case v.Clear:
		return 0
	case v.Layer == Drill:
		return 1
	}
	return v.Property.severity(v.Text)
}

// Displaces reports whether v supersedes o. Both must have the same key, and v's version vector
// must be strictly ahead of o's. Each vector includes the value's own ID. The relation is a strict
// partial order for any input.
//
// Version vectors let one value supersede several concurrent ones. They are also safer than
// last-write-wins, where an operator could undo an emergency change without having seen it.
func (v Value) Displaces(o Value) bool {
	return v.Key == o.Key && v.knows(o) && !o.knows(v)
}

// knows reports whether the node that wrote v had seen o, and every write recorded in o.Seen.
func (v Value) knows(o Value) bool {
	if v.latestFrom(o.ID.Node) < o.ID.Time {
		return false
	}
	for node, t := range o.Seen {
		if v.latestFrom(node) < t {
			return false
		}
	}
	return true
}

// After reports whether v's ID or version vector has a timestamp after t.
func (v Value) After(t Time) bool {
	for _, seen := range v.Seen {
		if seen > t {
			return true
		}
	}
	return v.ID.Time > t
}

// latestFrom returns a node's latest timestamp in v's ID and version vector.
func (v Value) latestFrom(node NodeID) Time {
	t := v.Seen[node]
	if node == v.ID.Node {
		t = max(t, v.ID.Time)
	}
	return t
}

// Held is an override stored on this node, with the time since it was written. See
// cluster.Record.Age.
type Held struct {
	Value
	Age time.Duration
}

// Ended reports whether the override has expired. Expiry does not bring back older overrides in the
// same layer.
func (h Held) Ended() bool { return h.For > 0 && h.Age >= h.For }

// Left returns the time until the override expires. It returns 0 if the override has expired or
// never expires.
func (h Held) Left() time.Duration {
	if h.For == 0 {
		return 0
	}
	return max(h.For-h.Age, 0)
}

// byID orders values by ID, then by key, then by content. Content matters only if a node has reused
// an ID.
func byID(a, b *Held) int {
	if c := cmp.Or(a.ID.Compare(b.ID), a.Key.compare(b.Key)); c != 0 {
		return c
	}
	return cmp.Or(cmp.Compare(a.Text, b.Text), cmp.Compare(a.For, b.For), cmp.Compare(a.By, b.By), cmp.Compare(a.Reason, b.Reason),
		slices.Compare(a.Bypass, b.Bypass), bytes.Compare(a.Detail, b.Detail), cmp.Compare(count(a.Clear), count(b.Clear)))
}

// byKey orders values by key, and values with the same key as byID does. If a and b are copies of
// the same value, the one with the greater age comes first.
func byKey(a, b *Held) int {
	if c := a.Key.compare(b.Key); c != 0 {
		return c
	}
	return cmp.Or(byID(a, b), cmp.Compare(b.Age, a.Age))
}

// sameValue reports whether a and b are copies of the same value.
func sameValue(a, b *Held) bool { return byID(a, b) == 0 }

// sortedByKey returns the values sorted by key, without duplicates.
func sortedByKey(values []Held) []Held {
	order := make([]*Held, len(values))
	for i := range values {
		order[i] = &values[i]
	}
	slices.SortFunc(order, byKey)
	order = slices.CompactFunc(order, sameValue)
	out := make([]Held, len(order))
	for i, h := range order {
		out[i] = *h
	}
	return out
}

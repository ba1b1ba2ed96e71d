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

// Object identifies the subject of a value: "location/westus2", "profile/shop",
// "endpoint/shop/us", "target/shop/us", "node/<id>", "backend/test1",
// "profileLocation/shop/westus2" or "service".
type Object string

// ServiceObject is the service as a whole.
const ServiceObject Object = "service"

// The kinds of objects. The kind is the part before the first slash.
const (
	locationKind = "location"
	profileKind  = "profile"
	endpointKind = "endpoint"
	targetKind   = "target"
	nodeKind     = "node"
	backendKind  = "backend"

	profileLocationKind = "profileLocation"
)

// LocationObject returns the object of a location, given its id ("westus2").
func LocationObject(location string) Object { return object(locationKind, location) }

// ProfileObject returns the object of a profile.
func ProfileObject(profile string) Object { return object(profileKind, profile) }

// ProfileLocationObject returns the object of one profile in one location.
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

// EndpointObject returns the object of an endpoint of a profile.
func EndpointObject(profile, endpoint string) Object { return object(endpointKind, profile, endpoint) }

// TargetObject returns the object of a probe target, given its id ("shop/us").
func TargetObject(target string) Object { return object(targetKind, target) }

// NodeObject returns the object of a node.
func NodeObject(node NodeID) Object { return object(nodeKind, string(node)) }

// BackendObject returns the object of a backend, given its name in lower case.
func BackendObject(backend string) Object { return object(backendKind, backend) }

func object(parts ...string) Object { return Object(strings.Join(parts, "/")) }

// Kind returns what sort of object it is: "location" of "location/westus2",
// "service" of "service".
func (o Object) Kind() string {
	kind, _, _ := strings.Cut(string(o), "/")
	return kind
}

// Name returns what follows the kind: "shop/us" of "endpoint/shop/us".
func (o Object) Name() string {
	_, name, _ := strings.Cut(string(o), "/")
	return name
}

// Layer is the layer of a value. No layer overwrites another.
type Layer uint8

// The layers, lowest first.
const (
	Standing Layer = iota // until it is cleared
	Timed                 // until its lease ends
	Drill                 // until its drill ends
	layers                // how many there are
)

// String returns the layer's name: "standing", "timed" or "drill".
func (l Layer) String() string {
	if l >= layers {
		return fmt.Sprintf("layer(%d)", uint8(l))
	}
	return [layers]string{"standing", "timed", "drill"}[l]
}

// ParseLayer reads a layer's name.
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

// Key is the key under which a value is written.
type Key struct {
	Object   Object   `json:"object"`
	Property Property `json:"property"`
	Layer    Layer    `json:"layer"`
}

// Target returns the key's object and property, without the layer.
func (k Key) Target() Target { return Target{Object: k.Object, Property: k.Property} }

// String returns "layer/property/object", as in
// "standing/disableGateway/location/westus2": the key of its record.
func (k Key) String() string {
	return k.Layer.String() + "/" + string(k.Property) + "/" + string(k.Object)
}

func (k Key) compare(o Key) int {
	return cmp.Or(cmp.Compare(k.Object, o.Object), cmp.Compare(k.Property, o.Property), cmp.Compare(k.Layer, o.Layer))
}

// Target is a property of an object.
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

// ID names a value: ids are totally ordered, by time and then by node. Values
// of one command share an id, under different keys.
type ID struct {
	Time Time
	Node NodeID
}

// Less reports whether id comes before o.
func (id ID) Less(o ID) bool { return id.Compare(o) < 0 }

// Compare returns -1, 0 or 1.
func (id ID) Compare(o ID) int {
	return cmp.Or(cmp.Compare(id.Time, o.Time), cmp.Compare(id.Node, o.Node))
}

// String returns the time in 16 hexadecimal digits, a hyphen, the node.
func (id ID) String() string { return id.Time.String() + "-" + string(id.Node) }

// ParseID reads what String writes.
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

// MarshalText returns what String does.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText reads what MarshalText writes.
func (id *ID) UnmarshalText(text []byte) (err error) {
	*id, err = ParseID(string(text))
	return err
}

// NodeID identifies a node for ever (cluster.NodeID): 32 hexadecimal digits in
// lower case.
type NodeID string

// Value is one override. It is immutable.
type Value struct {
	Key
	ID     ID              `json:"id"`
	Seen   Seen            `json:"seen,omitempty"`
	Clear  bool            `json:"clear,omitempty"`  // nothing is set: the next lower layer decides
	Text   string          `json:"text,omitempty"`   // the value; empty where Clear
	For    time.Duration   `json:"for,omitempty"`    // lease, counted from when the value was written; 0 in the standing layer
	By     string          `json:"by,omitempty"`     // who set the override: a token name, "socket" or "drill"
	Reason string          `json:"reason,omitempty"` // why
	Bypass []string        `json:"bypass,omitempty"` // safety rules that it overrides, such as BypassMinEnabled
	Detail json.RawMessage `json:"detail,omitempty"` // additional data from the author, such as a drill's plan

	// Over is set in the timed layer: the standing values that the author had
	// seen. Only those are overridden if they disable more. If it is nil, as in
	// values of older versions, every standing value is overridden.
	Over Seen `json:"over,omitzero"`
}

// Off reports whether the value disables its object, wholly or in part. In the
// drill layer all but a Clear do.
func (v Value) Off() bool { return v.offness() > 0 }

// offness reports how much the value disables its object: 0 not at all.
func (v Value) offness() int {
	switch {
	case v.Clear:
		return 0
	case v.Layer == Drill:
		return 1
	}
	return v.Property.offness(v.Text)
}

// Displaces reports whether v supersedes o. It does if both have the same key, and v's
// author had seen o and everything that o's author had seen.
//
// The values are compared as version vectors that include their own ids, so the
// relation is a strict partial order whatever the values claim. A single predecessor id
// would not be enough: an operator who had seen two concurrent values could name only
// one of them, and the result would depend on the order of arrival. Last-write-wins
// would not work either, because after a network partition the later of two operators
// could re-enable something that the other had to disable.
func (v Value) Displaces(o Value) bool {
	return v.Key == o.Key && v.knows(o) && !o.knows(v)
}

// knows reports whether v's author had seen o, and all that o's author had
// seen, when v was written.
func (v Value) knows(o Value) bool {
	if v.known(o.ID.Node) < o.ID.Time {
		return false
	}
	for node, t := range o.Seen {
		if v.known(node) < t {
			return false
		}
	}
	return true
}

// After reports whether a value contains a time after t: its author's, or one
// that its author had seen.
func (v Value) After(t Time) bool {
	for _, seen := range v.Seen {
		if seen > t {
			return true
		}
	}
	return v.ID.Time > t
}

// known returns the newest reading of a node in v, including v's own.
func (v Value) known(node NodeID) Time {
	t := v.Seen[node]
	if node == v.ID.Node {
		t = max(t, v.ID.Time)
	}
	return t
}

// Held is a value with its age: how long ago it was written, by the monotonic
// clocks of the nodes that carried it.
type Held struct {
	Value
	Age time.Duration
}

// Ended reports whether the lease is over. A value that has ended has no
// effect, and still displaces what its author had seen.
func (h Held) Ended() bool { return h.For > 0 && h.Age >= h.For }

// Left returns how long the lease still runs; 0 where there is none or it has
// ended.
func (h Held) Left() time.Duration {
	if h.For == 0 {
		return 0
	}
	return max(h.For-h.Age, 0)
}

// byID orders values of any keys: by id, then by key. If a node signs two
// values with one id, their content decides.
func byID(a, b *Held) int {
	if c := cmp.Or(a.ID.Compare(b.ID), a.Key.compare(b.Key)); c != 0 {
		return c
	}
	return cmp.Or(cmp.Compare(a.Text, b.Text), cmp.Compare(a.For, b.For), cmp.Compare(a.By, b.By), cmp.Compare(a.Reason, b.Reason),
		slices.Compare(a.Bypass, b.Bypass), bytes.Compare(a.Detail, b.Detail), cmp.Compare(count(a.Clear), count(b.Clear)))
}

// byKey orders values by key, then as byID does. Of two copies of a value the
// older comes first.
func byKey(a, b *Held) int {
	if c := a.Key.compare(b.Key); c != 0 {
		return c
	}
	return cmp.Or(byID(a, b), cmp.Compare(b.Age, a.Age))
}

// sameValue reports whether two are copies of one value.
func sameValue(a, b *Held) bool { return byID(a, b) == 0 }

// sortedByKey returns the values by key, one copy of each.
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

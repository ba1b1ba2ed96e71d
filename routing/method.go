package routing

import "fmt"

// Method is a traffic-routing method. The names are Azure Traffic Manager's.
type Method uint8

// The traffic-routing methods. Each has a row in algorithms.
const (
	Performance Method = iota
	Priority
	Weighted
	Geographic
	MultiValue
	Subnet
	methodCount // how many there are
)

// algorithm defines a method. The fields after table may be left out.
type algorithm struct {
	name string
	// answer chooses for one client among endpoints of which at least one is
	// enabled, and records why.
	answer func(c *contest, k *key, t *Step) option
	// table is answer for all clients.
	table func(p *publisher, c *contest) *pick

	// check reports settings of a profile that the method does not support.
	check func(c *checker, p *Profile)
	// prepare compiles what does not depend on health.
	prepare func(n *profileNode, tables slotTables)
	// equals lists the groups of endpoints over which clients may be distributed
	// evenly; ties are locations that are equally near to some clients.
	equals func(n *profileNode, ties [][]LocationID) [][]uint8
	// eachFamily: IPv4 and IPv6 are answered from the endpoints that have them.
	eachFamily bool
}

// algorithms returns the methods, by Method. The file of each has the functions
// named here.
func algorithms() [methodCount]algorithm {
	return [...]algorithm{ // as long as the list of constants, else it does not build
		Performance: {
			name: "Performance", answer: (*contest).performance, table: (*publisher).performancePick,
			check: (*checker).places, prepare: (*profileNode).preparePlaces, equals: (*profileNode).neighbours,
		},
		Priority: {
			name: "Priority", answer: (*contest).priority, table: (*publisher).priorityPick,
			prepare: (*profileNode).prepareOrder, equals: (*profileNode).sameNumbers,
		},
		Weighted: {
			name: "Weighted", answer: (*contest).weighted, table: (*publisher).weightedPick,
			prepare: (*profileNode).prepareSlots,
		},
		Geographic: {
			name: "Geographic", answer: (*contest).geographic, table: (*publisher).geographicPick,
			check: (*checker).geo, prepare: (*profileNode).prepareMapping, equals: (*profileNode).geoGroups,
		},
		MultiValue: {
			name: "MultiValue", answer: (*contest).multiValue, table: (*publisher).multiValuePick,
			check: (*checker).multiValue, eachFamily: true,
		},
		Subnet: {
			name: "Subnet", answer: (*contest).subnet, table: (*publisher).subnetPick,
			check: (*checker).subnets, prepare: (*profileNode).prepareSpans, equals: (*profileNode).fallbacks,
		},
	}
}

// Methods lists the names of all methods, in the order of their constants.
func Methods() []string {
	var names []string
	for _, l := range algorithms() {
		names = append(names, l.name)
	}
	return names
}

// ParseMethod reads a method's name, spelled exactly as Methods has it.
func ParseMethod(s string) (Method, error) {
	for m, l := range algorithms() {
		if s == l.name {
			return Method(m), nil
		}
	}
	return 0, fmt.Errorf("traffic-routing method %q: must be one of %v", s, Methods())
}

// String returns the method's name.
func (m Method) String() string {
	if m < methodCount {
		return algorithms()[m].name
	}
	return fmt.Sprintf("Method(%d)", uint8(m))
}

// MarshalText implements encoding.TextMarshaler.
func (m Method) MarshalText() ([]byte, error) { return []byte(m.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (m *Method) UnmarshalText(text []byte) (err error) {
	*m, err = ParseMethod(string(text))
	return err
}

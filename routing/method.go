package routing

import "fmt"

// Method is a traffic-routing method. The names are Azure Traffic Manager's.
type Method uint8

// The traffic-routing methods. The function algorithms lists their implementations.
const (
	Performance Method = iota
	Priority
	Weighted
	Geographic
	MultiValue
	Subnet
	methodCount // the number of methods
)

// algorithm implements a routing method. Only name, answer and table are required.
type algorithm struct {
	name string
	// answer chooses an endpoint for one query, and records the reason in t. It is called only if
	// at least one endpoint is enabled.
	answer func(c *chooser, k *queryKey, t *Step) option
	// table precomputes the method's choices for all clients.
	table func(p *publisher, c *chooser) *lookupTable

	// check reports settings of a profile that the method does not support.
	check func(c *checker, p *Profile)
	// prepare precomputes the data that does not depend on health.
	prepare func(n *profileNode, tables slotTables)
	// groups lists the sets of endpoints that the method may rank equally. ties lists the sets of
	// locations that are equally near to some client.
	groups func(n *profileNode, ties [][]LocationID) [][]uint8
	// perFamily is true if the method chooses separately among the IPv4 and the IPv6 endpoints.
	perFamily bool
}

// algorithms returns the implementations, indexed by Method. Each method has its own source file.
func algorithms() [methodCount]algorithm {
	return [...]algorithm{ // fails to compile if the last Method has no entry
		Performance: {
			name: "Performance", answer: (*chooser).performance, table: (*publisher).performanceTable,
			check: (*checker).endpointLocations, prepare: (*profileNode).prepareLocations, groups: (*profileNode).locationGroups,
		},
		Priority: {
			name: "Priority", answer: (*chooser).priority, table: (*publisher).priorityTable,
			prepare: (*profileNode).prepareOrder, groups: (*profileNode).priorityGroups,
		},
		Weighted: {
			name: "Weighted", answer: (*chooser).weighted, table: (*publisher).weightedTable,
			prepare: (*profileNode).prepareSlots,
		},
		Geographic: {
			name: "Geographic", answer: (*chooser).geographic, table: (*publisher).geographicTable,
			check: (*checker).geo, prepare: (*profileNode).prepareMapping, groups: (*profileNode).geoGroups,
		},
		MultiValue: {
			name: "MultiValue", answer: (*chooser).multiValue, table: (*publisher).multiValueTable,
			check: (*checker).multiValue, perFamily: true,
		},
		Subnet: {
			name: "Subnet", answer: (*chooser).subnet, table: (*publisher).subnetTable,
			check: (*checker).subnets, prepare: (*profileNode).prepareSpans, groups: (*profileNode).fallbackGroups,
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

// ParseMethod parses one of the names that Methods returns. It is case-sensitive.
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

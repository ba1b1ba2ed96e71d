package autoscale

import "time"

// Setting says how many units a location has, and when. One of its profiles is
// active at a time: a fixed date, else a recurrence, else the default.
type Setting struct {
	Name     string
	Profiles []Profile
	Multiple int // units come in multiples of it: one for each zone; 0 means 1
}

// Windows returns the series that the rules name, each with the longest window.
func (s *Setting) Windows() map[Series]time.Duration {
	out := map[Series]time.Duration{}
	for _, p := range s.Profiles {
		for _, r := range p.Rules {
			out[r.Series] = max(out[r.Series], r.Window)
		}
	}
	return out
}

// multiple is the number of units in which a location grows.
func (s *Setting) multiple() int { return max(1, s.Multiple) }

// Profile holds limits and rules. Without Date and Weekly it is the default.
type Profile struct {
	Name    string
	Minimum int
	Maximum int
	Default int // units at least, while a metric is missing
	Rules   []Rule
	Date    *Date
	Weekly  *Weekly
}

// Date is a fixed span of time.
type Date struct{ Start, End time.Time }

// Weekly begins at a time of some weekdays, and lasts until the next recurring
// profile begins.
type Weekly struct {
	Zone         *time.Location
	Days         []time.Weekday
	Hour, Minute int
}

// Rule compares a metric to a threshold, and changes the number of units if it
// holds.
type Rule struct {
	Series      Series
	Window      time.Duration // how much of the past counts
	Statistic   Merge         // merges units within a grain
	Aggregation Merge         // merges the grains of the window
	Operator    Operator
	Threshold   float64
	PerUnit     bool // the value is divided by the number of units
	Action      Action
}

// Series names what is measured, and in which grains.
type Series struct {
	Metric string        // of a gateway's load, as Capacity; empty with Query
	URL    string        // of a Prometheus server
	Query  string        // for that server
	Scheme string        // scheme of the Authorization header, such as Bearer; empty if there is none
	Secret string        // name of the secret that follows the scheme there
	Grain  time.Duration // length of a cell
}

// Cell is one grain of a series: a value of each unit that was measured.
type Cell struct {
	Start         time.Time
	Sum, Min, Max float64
	Count         int
}

// Samples are the cells of each series, oldest first; grains without a value are
// left out.
type Samples map[Series][]Cell

// Merge is how values become one.
type Merge uint8

// The ways to merge. Last is for Aggregation only.
const (
	Average Merge = iota
	Minimum
	Maximum
	Total // Azure's statistic calls it Sum
	Count
	Last
)

// Operator compares a value to a threshold.
type Operator uint8

// The operators.
const (
	GreaterThan Operator = iota
	GreaterThanOrEqual
	LessThan
	LessThanOrEqual
	Equals
	NotEquals
)

// Action is what a rule does.
type Action struct {
	Direction Direction
	Change    Change
	Value     int // units, or percent of them
	Cooldown  time.Duration
}

// Direction is where an action leads.
type Direction uint8

// The directions.
const (
	Increase Direction = iota
	Decrease
)

// Change is how an action counts.
type Change uint8

// The kinds of change.
const (
	ChangeCount        Change = iota // by Value units
	PercentChangeCount               // by Value percent of the units
	ExactCount                       // to Value units
)

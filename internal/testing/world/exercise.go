package world

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// App is the state of one service's application in one region.
type App string

// The states of an application. The last three pass their probes.
const (
	Working   App = "working"
	Absent    App = "absent" // the service has no backend in the region
	Stopped   App = "stopped"
	Failing   App = "5xx"
	Rejecting App = "4xx"
	Hanging   App = "hanging"
)

func (a App) hidden() bool { return a == Failing || a == Rejecting || a == Hanging }

// Operation is Disable, or the mode of a drill.
type Operation string

// Disable disables a location.
const Disable Operation = "disable"

// Exercise is a world with gateways and steady traffic, in which an operator drills or disables a location
// while the faults last.
type Exercise struct {
	World
	Apps      [][]App // by service and region, from the start of the faults
	Operation Operation
	Target    int // the region that is drilled or disabled
	Operator  int // the region whose node gets the command
}

// NewExercise returns the exercise of a seed, which is unrelated to the world of that seed.
func NewExercise(seed uint64) Exercise {
	r := rand.New(rand.NewPCG(seed, 0x6472696c6c))
	e := Exercise{
		Seed: seed, Gateways: true, Regions: pick(r, 2, 2, 3),
		Method:         pick(r, Performance, Priority, Priority, Weighted, Geographic),
		Network:        pick(r, Flat, Hairpin, NoHairpin, Peering),
		SharedBackends: pick(r, false, true),
		Operation:      pick(r, Disable, "drain", "loss", "outage"),
	}
	e.SingleActive = pick(r, false, true) && e.Method == Priority
	e.ExtraNodes = pick(r, nil, []int{r.IntN(e.Regions)})
	e.Target = pick(r, e.Homes(Client{Region: r.IntN(e.Regions)})...)
	for range pick(r, 1, 2) {
		e.Apps = append(e.Apps, slices.Repeat([]App{Working}, e.Regions))
	}
	e.addFault(r)
	e.Operator = pick(r, slices.DeleteFunc(e.regions(), func(at int) bool { return e.Has(at, Dark, NodeKilled) })...)
	return e
}

// addFault adds a fault to three of four exercises. Most faults are in a region that has to take over.
func (e *Exercise) addFault(r *rand.Rand) {
	apps, state := pick(r, e.Apps...), pick(r, Stopped, Failing, Rejecting, Hanging)
	standby := (e.Target + 1) % e.Regions
	switch r.IntN(12) {
	case 0, 1, 2, 3:
		apps[standby] = state
	case 4:
		apps[r.IntN(e.Regions)] = state
	case 5, 6:
		copy(apps, slices.Repeat([]App{state}, e.Regions))
	case 7:
		e.Faults = []Fault{{pick(r, Dark, NodeKilled, ServicePort), standby}}
	case 8:
		e.Apps = append(e.Apps[:1], slices.Repeat([]App{Absent}, e.Regions))
		e.Apps[1][pick(r, e.Target, standby)] = Working
	}
}

// String describes the exercise in one line, beginning with its seed.
func (e Exercise) String() string {
	return fmt.Sprintf("%v, single active %t, shared backends %t, second nodes in %v, applications %v, "+
		"%s of region %d from region %d",
		e.World, e.SingleActive, e.SharedBackends, e.ExtraNodes, e.Apps, e.Operation, e.Target, e.Operator)
}

// Services lists the names of the services.
func (e Exercise) Services() []string { return []string{"www", "pay"}[:len(e.Apps)] }

// intact reports whether no fault concerns a service.
func (e Exercise) intact(service int) bool {
	faulty := func(a App) bool { return a != Working && a != Absent }
	return len(e.Faults) == 0 && !slices.ContainsFunc(e.Apps[service], faulty)
}

// worksOutside reports whether a service works in some region other than the given one, which may be Nowhere.
func (e Exercise) worksOutside(service, region int) bool {
	return slices.ContainsFunc(e.regions(), func(at int) bool {
		return at != region && e.Apps[service][at] == Working && e.Works(at, IPv4)
	})
}

// ExerciseRecord holds what a runner observed in an exercise. All times count from the start of the traffic.
type ExerciseRecord struct {
	Failover time.Duration // the detection time plus one TTL
	Requests []Request
	Readings []Reading

	Fault     Period // from the start of the faults until the operation
	Operation Period // empty if it was refused
	Loss      Period // the target is really dark; empty unless the drill was met

	Warned   bool // the operation was refused at first, or accepted with a warning
	Met      bool
	Recovery *time.Duration // as the drill reports it; may be nil
}

// Period is a range of times that excludes To.
type Period struct{ From, To time.Duration }

func (p Period) after(d time.Duration) Period { return Period{p.From + d, p.To} }

// Request is a request to one of the services.
type Request struct {
	Sample
	Service int
	Backend int // the region of the last application that got it, or Nowhere
}

// Reading holds the statuses of the nodes in the regions that are not dark.
type Reading struct {
	At       time.Duration
	Statuses []Status
}

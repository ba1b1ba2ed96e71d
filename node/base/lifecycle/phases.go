package lifecycle

import "time"

// Phase is a step of a node's start. Within a phase, hooks run in the order in which components were built.
type Phase int

// The phases, in order. Most components need only Run.
const (
	Open Phase = iota // bind the cluster's sockets; tables and RPC handlers cannot be added from here on
	Bind              // compile the first plan, and bind the sockets for clients

	Restore   // start the publisher, and load what the previous run has saved
	FirstPlan // publish the first snapshot, and register this node
	Announce  // begin to write records and reports
	Join      // join the cluster, and catch up with it while clients wait in the sockets
	Serve     // answer queries and requests
	Run       // start background tasks
	Notify    // send notifications, now that the problems are known
	Ready     // accept changes
)

// OnStart registers a hook for a phase that has not begun yet.
func (g *Group) OnStart(p Phase, start func()) {
	g.OnStartOrFail(p, func() error {
		start()
		return nil
	})
}

// OnStartOrFail is like OnStart, but an error keeps the node from starting.
func (g *Group) OnStartOrFail(p Phase, start func() error) {
	if p < g.nextPhase {
		panic("lifecycle: a hook was registered after its phase began")
	}
	g.starts[p] = append(g.starts[p], start)
}

// Periodic registers a task that runs once in each period, from the given phase until the node stops.
// The first run is one period after the phase begins. Constructors use it instead of Every, which ignores phases.
func (g *Group) Periodic(p Phase, name string, period time.Duration, task func()) {
	g.OnStart(p, func() { g.Every(name, period, task) })
}

// Advance runs the remaining phases up to and including last, and stops at the first error.
// It must not be called concurrently with itself or with the registration of start hooks.
func (g *Group) Advance(last Phase) error {
	for g.nextPhase <= last {
		g.nextPhase++
		for _, start := range g.starts[g.nextPhase-1] {
			if err := start(); err != nil {
				return err
			}
		}
	}
	return nil
}

package node

import (
	"meridian/gateway/stats"
	"meridian/node/base/lifecycle"
	"meridian/node/observe/load"
	"meridian/node/serve/ballast"
	"meridian/node/serve/edge"
)

// keepBallast keeps the heap at a minimum size while the gateway is busy.
func keepBallast(g *lifecycle.Group, e *edge.Edge) {
	b := ballast.New(load.AvailableMemory())
	g.Periodic(lifecycle.Run, "ballast", ballast.Interval, func() {
		var requests uint64
		for outcome, c := range e.Counts().Outcomes {
			if outcome.IsTraffic() && outcome != stats.OutcomeRefused { // a flood must not enlarge the heap
				requests += c.Requests - c.Aborted
			}
		}
		b.Update(requests)
	})
}

package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/seedtest"
	"meridian/internal/testing/world"
)

const (
	worldTTL        = 30 * time.Second
	worldGatewayTTL = 10 * time.Second

	worldFlap     = 20 * time.Second // each outage of a flapping region
	worldFault    = time.Minute      // from the start of the faults until the statuses are read
	worldSettling = 20 * time.Second // from the start of the nodes to the first observations
	worldRecovery = 90 * time.Second // from the repair until new clients and the status are normal
	worldHoldDown = time.Minute      // the longest hold-down, after a third outage
)

// TestWorlds runs whole nodes in generated worlds on fake time, and judges them by the four laws of package world.
func TestWorlds(t *testing.T) {
	buildMeridian(t)
	seedtest.Run(t, worldSeeds(), func(t *testing.T, seed uint64) {
		dir := memoryDir(t)
		seedtest.SetGlobal(t, seed)
		clocktest.Bubble(t, func(t *testing.T) { testWorld(t, world.New(seed), dir) })
	})
}

// worldSeeds returns the seeds that the flags select, or else the first of those that cover all pairs of choices.
func worldSeeds() []uint64 {
	switch {
	case *simSeed > 0 || *simSeeds > 0:
		return seedtest.Range(max(*simSeed, 1), max(*simSeeds, 1))
	case testing.Short():
		costly := func(seed uint64) bool { return world.New(seed).Regions > 2 }
		return slices.DeleteFunc(world.PairwiseSeeds(), costly)[:10]
	default:
		return append(world.PairwiseSeeds()[:30], rareWorlds()...)
	}
}

// rareWorlds returns the seeds of faults that need rules of their own.
func rareWorlds() []uint64 {
	return []uint64{
		19,   // a node without gossip must not call a service failing whose clients have moved
		202,  // a node whose queries have stopped must not blame a location whose node was killed
		297,  // IPv6 traffic does not make a node credible that has lost IPv4
		628,  // only the other location's name server shows that a node's public network works
		653,  // the only accuser of a location is down itself
		822,  // a vote that its own node doubts is no fault of the target, and does not count after the repair
		933,  // the gateways pass their probes, but no backend works
		1673, // a location that has lost one family must not return its own address of that family
		2073, // a name server that returns must not warm up the locations that it could not reach
		3182, // an address that is not checked is preferred to one whose server has stopped
		3690, // the timeouts that a returning location saw must not lower the rank of the others
		4059, // the first timeouts after a loss of IPv4 must not lower the rank of the others
		4216, // a node that was cut off from its reference must not hold the others down
	}
}

// worldFailover returns the detection time plus the TTL, for the files of init.
func worldFailover(w world.World) time.Duration {
	const interval, confirmation = 10 * time.Second, 2 * time.Second // fast probes and the exchange of votes
	timeout, ttl := 5*time.Second, worldTTL
	if w.Gateways {
		timeout, ttl = 3*time.Second, worldGatewayTTL
	}
	detection := interval + timeout + confirmation
	partlyOffline := func(f world.Fault) bool {
		return w.Has(f.Region, world.IPv4Lost, world.IPv6Lost, world.PublicLost)
	}
	switch {
	case w.Gateways && len(w.Faults) == 1 && w.Has(w.Faults[0].Region, world.Dark, world.NodeKilled):
		detection = 6 * time.Second // as in the README; the node's silence starts the probes
	case slices.ContainsFunc(w.Faults, partlyOffline):
		detection += 3 * time.Second // the node has to find out that its own network is at fault
	}
	return detection + ttl
}

func testWorld(t *testing.T, w world.World, dir string) {
	cluster := newWorldCluster(t, w, dir, worldService{})
	defer cluster.stop()
	run := worldRun{cluster: cluster, clients: newWorldClients(cluster), record: world.Record{
		Locations: simLocations()[:w.Regions], Failover: worldFailover(w),
		ProbeInterval: 10 * time.Second,
	}}
	run.settle()
	run.flap()
	run.injectFaults()
	run.followAdvice()
	run.repair()
	run.record.Reports = cluster.reports(run.faultsBegan)
	if violations := w.Judge(run.record); len(violations) > 0 {
		t.Errorf("%v\n%sTo reproduce it, run: "+goTest+" -run TestWorlds -seed %d -count 5 -logs",
			w, run.describe(violations), w.Seed)
	}
}

// worldRun takes a cluster through the phases of a world.
type worldRun struct {
	cluster *worldCluster
	clients *worldClients
	record  world.Record

	faultsBegan time.Time
}

func (r *worldRun) settle() {
	r.cluster.setFaults()
	r.clients.pass(worldSettling)
	r.record.Before = world.Phase{Samples: r.clients.visit(time.Now()), Statuses: r.cluster.statuses()}
}

// flap makes the flapping regions go dark twice. The other faults begin right after their second return,
// so that the hold-down of 30 s outlasts the detection time.
func (r *worldRun) flap() {
	var outages []world.Fault
	for _, f := range r.cluster.world.Faults {
		if f.Kind == world.Flapping {
			outages = append(outages, world.Fault{Kind: world.Dark, Region: f.Region})
		}
	}
	if len(outages) == 0 {
		return
	}
	for _, pause := range []time.Duration{20 * time.Second, 4 * time.Second} {
		r.cluster.setFaults(outages...)
		r.clients.pass(worldFlap)
		r.cluster.setFaults()
		r.clients.pass(pause)
	}
}

func (r *worldRun) injectFaults() {
	start := time.Now()
	r.faultsBegan = start
	r.cluster.setFaults(r.cluster.world.Faults...)
	stop := r.clients.timeMove(start)
	// One of the rounds of requests is exactly at the limit.
	for at := r.record.Failover % worldLookupInterval; at <= worldFault; at += worldLookupInterval {
		r.clients.pass(at - time.Since(start))
		if at == r.record.Failover {
			r.clients.resolveThoroughly()
		}
		r.clients.request(start)
	}
	r.record.Moved = stop()
	r.record.During = world.Phase{Samples: r.clients.results(), Statuses: r.cluster.statuses()}
}

func (r *worldRun) followAdvice() {
	const spreading = 3 * time.Second
	for _, command := range world.Suggested(r.record.During.Statuses) {
		undo := r.cluster.execute(command)
		r.clients.pass(spreading)
		r.record.Trials = append(r.record.Trials, world.Trial{Command: command, Samples: r.clients.visit(time.Now())})
		undo()
		r.clients.pass(spreading)
	}
}

// repair ends the faults, and observes the cluster until it has been normal twice in a row or the time is up.
func (r *worldRun) repair() {
	w, start, limit := r.cluster.world, time.Now(), worldRecovery
	if slices.ContainsFunc(w.Faults, func(f world.Fault) bool { return f.Kind == world.Flapping }) {
		limit += worldHoldDown
	}
	r.cluster.setFaults()
	for normal := 0; normal < 2 && time.Since(start) < limit; {
		r.clients.pass(8 * time.Second)
		r.record.Recovery = time.Since(start)
		r.record.After = world.Phase{Samples: r.clients.visit(start), Statuses: r.cluster.statuses()}
		normal++
		if slices.ContainsFunc(w.Judge(r.record), func(v world.Violation) bool { return v.Law == world.Recovery }) {
			normal = 0
		}
	}
}

// describe lists the violations. With -logs, it adds the statuses and the logs.
func (r *worldRun) describe(violations []world.Violation) string {
	var text strings.Builder
	for _, v := range violations {
		fmt.Fprintln(&text, v)
	}
	if !*simLogs {
		return text.String()
	}
	for i, phase := range []world.Phase{r.record.Before, r.record.During, r.record.After} {
		for _, s := range phase.Statuses {
			fmt.Fprintf(&text, "status of node %d %s: %v\n", s.Region, []string{"before", "during", "after"}[i], s.Services)
			for _, p := range s.Problems {
				fmt.Fprintf(&text, "  %s %s %s: %s\n", p.Severity, p.Code, p.Subject, p.Text)
			}
			fmt.Fprintf(&text, "  causes: %v\n", s.Causes)
		}
	}
	return text.String() + r.cluster.log.String()
}

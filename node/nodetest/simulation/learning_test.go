package simulation

import (
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
	"meridian/internal/testing/clocktest"
	"meridian/node"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/geo/rtt"
)

// These tests run the learned latency table on the whole nodes of the simulation,
// with the real estimator.

// Networks in Germany, which get westeurope without learning.
const (
	germanNetwork      = "194.25.1.0/24"
	otherGermanNetwork = "2003:0:1::/48"
)

// learningCluster is a simulation with nodes in westus2, westeurope and japaneast.
type learningCluster struct{ *simulation }

func simulateLearning(t *testing.T, mode string, steps func(learningCluster)) {
	dir := memoryDir(t)
	clocktest.Bubble(t, func(t *testing.T) {
		s := learningCluster{newSimulation(t, 1, "file", dir)}
		s.mu.Lock()
		defer s.mu.Unlock()
		defer s.finish()
		for _, r := range s.regions {
			s.writeFile(r, "service.yaml", s.learningDocument(0, mode))
		}
		s.settle()
		steps(s)
	})
}

// learningDocument turns steering off, because clients would otherwise return gradually after a partition.
func (s learningCluster) learningDocument(number int, mode string) string {
	return s.document(number) + "profileDefaults: {steering: observe}\n" +
		"geo: {learn: " + mode + ", explorationPercent: 0, learnInterval: 2s}\n"
}

// post reports at a node that one location is by far the fastest for a network.
func (s learningCluster) post(at *simRegion, network string, fastest *simRegion) {
	batch := &rtt.Batch{}
	for _, r := range s.regions {
		ms := 150.0
		if r == fastest {
			ms = 20
		}
		for range 50 {
			batch.Add(rtt.Scope{Network: netip.MustParsePrefix(network)}, routing.LocationName(r.name), ms)
		}
	}
	s.logf("samples for %s are posted at %s", network, at.name)
	s.call(at, func(n *node.Node) error { return n.Observe.Latency.Post(s.t.Context(), batch) })
}

func (s learningCluster) call(at *simRegion, call func(*node.Node) error) {
	var err error
	n := at.process.node
	s.unlocked(func() { err = call(n) })
	s.noError(err)
}

// answers reports whether a node sends a network to a region.
func (s learningCluster) answers(at *simRegion, network string, region *simRegion) bool {
	rrtype, _ := dnswire.ParseType("A")
	reply, err := at.process.node.State.Publisher.Load().View.Ask(dnsserver.Question{
		Name: "contoso.gtm.test.", Type: rrtype, Client: netip.MustParsePrefix(network), Resolver: netip.MustParseAddr("203.0.113.1"),
	})
	return s.noError(err) && len(reply.Answers) == 1 && reply.Answers[0].Data == region.gateway.IP()
}

// expect waits until the running nodes have one version and send a network to a region.
func (s learningCluster) expect(within time.Duration, network string, region *simRegion) {
	s.await(within, network+" is sent to "+region.name, func() bool {
		var versions []uint64
		for _, r := range s.regions {
			if r.serving() {
				if !s.answers(r, network, region) {
					return false
				}
				versions = append(versions, r.process.node.Observe.Latency.State().Version)
			}
		}
		return len(slices.Compact(versions)) == 1
	})
}

func (s learningCluster) await(within time.Duration, what string, done func() bool) {
	for end := time.Now().Add(within); s.failure == "" && !done(); s.pass(250 * time.Millisecond) {
		if time.Now().After(end) {
			s.failf("not within %v: %s", within, what)
		}
	}
}

func (s learningCluster) learner() (learner *simRegion) {
	s.await(20*time.Second, "a learner is chosen", func() bool { return s.regions[0].process.node.Observe.Latency.State().Learner != "" })
	return s.region(s.regions[0].process.node.Observe.Latency.State().Learner)
}

func (s learningCluster) besides(r *simRegion) []*simRegion {
	return slices.DeleteFunc(slices.Clone(s.regions), func(other *simRegion) bool { return other == r })
}

func (s learningCluster) setFrozen(frozen bool) {
	s.call(s.regions[0], func(n *node.Node) error {
		change := api.Switch{Object: string(intent.ServiceObject), Property: string(intent.Frozen), Text: snapshot.BoolText(frozen)}
		_, err := n.Declare.Overrides.Switch(s.t.Context(), []api.Switch{change}, api.ChangeOptions{By: "operator", Wait: api.WaitReachable, Timeout: 10 * time.Second})
		return err
	})
}

func TestOnlyApplyRoutesByPostedSamples(t *testing.T) {
	simulateLearning(t, "observe", func(s learningCluster) {
		europe, japan := s.regions[1], s.regions[2]
		setMode := func(mode string) { s.editFile(s.regions[0], s.learningDocument(len(s.changes), mode)) }
		s.post(s.besides(s.learner())[0], germanNetwork, japan)
		s.pass(5 * time.Second)
		s.expect(0, germanNetwork, europe)
		for _, r := range s.regions {
			if r.process.node.Observe.Latency.Table().Len() == 0 {
				s.failf("%s has not recorded the samples", r.name)
			}
		}

		s.setFrozen(true)
		setMode("apply")
		s.pass(15 * time.Second)
		s.expect(0, germanNetwork, europe)
		s.setFrozen(false)
		s.expect(5*time.Second, germanNetwork, japan)

		setMode("off")
		s.expect(10*time.Second, germanNetwork, europe)
		setMode("apply")
		s.expect(10*time.Second, germanNetwork, japan)
	})
}

func TestLearnedTableSurvivesCrashes(t *testing.T) {
	simulateLearning(t, "apply", func(s learningCluster) {
		america, japan := s.regions[0], s.regions[2]
		learner := s.learner()
		others := s.besides(learner)
		s.post(others[0], germanNetwork, japan)
		s.expect(2*time.Second, germanNetwork, japan)

		s.crash(learner)
		s.pass(6 * time.Second)
		s.post(others[1], otherGermanNetwork, america)
		s.expect(3*time.Minute, otherGermanNetwork, america) // moves are limited, also across a change of learner
		s.expect(0, germanNetwork, japan)

		s.crash(others[0])
		s.crash(others[1])
		s.start(learner)
		if n := learner.process.node; n.Observe.Latency.Table().Len() == 0 {
			s.failf("%s has not read its stored table", learner.name)
		}
		s.await(5*time.Second, "the node serves", learner.serving)
		s.expect(0, germanNetwork, japan)

		damaged, _ := filepath.Glob(filepath.Join(others[0].dataDir(), "latency.*"))
		for _, file := range damaged {
			s.noError(os.WriteFile(file, []byte("damaged"), 0o600))
		}
		s.settle()
		s.expect(3*time.Second, otherGermanNetwork, america)
		if !slices.ContainsFunc(s.problems(others[0]), func(p api.Problem) bool { return p.Subject == "state/latency" }) {
			s.failf("status does not report the damaged files %v", damaged)
		}
	})
}

func TestLearnedTableInPartitions(t *testing.T) {
	simulateLearning(t, "apply", func(s learningCluster) {
		america, europe, japan := s.regions[0], s.regions[1], s.regions[2]
		lone := s.learner()
		majority := s.besides(lone)
		s.partition(only(lone))
		for range 5 {
			s.post(lone, germanNetwork, america)
			s.pass(3 * time.Second)
		}
		s.post(majority[0], germanNetwork, japan)
		s.heal()
		s.settle()
		s.expect(2*time.Minute, germanNetwork, japan)

		s.crash(majority[1])
		s.partition(only(lone))
		s.call(lone, func(n *node.Node) error { return n.Observe.Latency.Reset(s.t.Context()) })
		s.pass(6 * time.Second)
		s.post(majority[0], germanNetwork, japan)
		s.heal()
		s.settle()
		s.expect(3*time.Second, germanNetwork, europe)
		for _, r := range s.regions {
			if got := r.process.node.Observe.Latency.Table().Len(); got != 0 {
				s.failf("%s has %d entries after the reset", r.name, got)
			}
		}
	})
}

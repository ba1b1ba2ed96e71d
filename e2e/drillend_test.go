//go:build linux

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// drillEndTolerance is the permitted error in a drill's end time.
const drillEndTolerance = 2 * time.Second

// abortTime is the time in which an abort must reach all nodes.
const abortTime = 5 * time.Second

// TestDrillEnds covers every way in which a drill can end.
func TestDrillEnds(t *testing.T) {
	harness.Parallel(t)
	first := netip.AddrFrom4([4]byte{127, 240, 16, 1})
	// The probe reference is in the surviving region, so that it trusts its failed probes of the
	// others.
	c := harness.StartCluster(t, harness.ClusterOptions{TTL: 1, First: first, References: fmt.Sprintf(`["%s:%d"]`, first.Next(), harness.FixedPort)})
	t.Run("share", func(t *testing.T) { drillShare(t, c) })
	t.Run("abort", func(t *testing.T) { drillAbort(t, c) })
	t.Run("url", func(t *testing.T) { drillURL(t, c) })
	t.Run("metric", func(t *testing.T) { drillMetric(t, c) })
	t.Run("blocked", func(t *testing.T) { drillBlocked(t, c) })
	drillOrphan(t, c)
	drillYields(t, c)
}

// awaitWithdrawn waits until every name server has withdrawn a location. awaitRestored waits for the reverse.
func awaitWithdrawn(t *testing.T, c *harness.Cluster, of *harness.Region) {
	awaitRegional(t, c, of, false, harness.ConvergeTime, c.Regions...)
}

func awaitRestored(t *testing.T, c *harness.Cluster, of *harness.Region, within time.Duration) time.Duration {
	return awaitRegional(t, c, of, true, within, c.Regions...)
}

func awaitRegional(t *testing.T, c *harness.Cluster, of *harness.Region, itself bool, within time.Duration, at ...*harness.Region) time.Duration {
	t.Helper()
	begin := time.Now()
	for _, r := range at {
		hosttest.Eventually(t, within-time.Since(begin), fmt.Sprintf("%s answering %s itself: %t", r.Name, of.ID, itself), func() (bool, string) {
			got, err := r.Regional(of.ID)
			return err == nil && (got == of.Address) == itself, fmt.Sprintf("%v %v", got, err)
		})
	}
	return time.Since(begin)
}

// checkEnded checks that every region says how a drill ended.
func checkEnded(t *testing.T, c *harness.Cluster, id, cause, by, why string, at ...*harness.Region) {
	t.Helper()
	for _, r := range at {
		d := drillEnds(t, r, harness.ConvergeTime, id)
		if d.End != cause || !strings.Contains(d.AbortedBy, by) || !strings.Contains(d.Why, why) {
			t.Errorf("%s: ended %q by %q, %q: want %q by %q, %q", r.Name, d.End, d.AbortedBy, d.Why, cause, by, why)
		}
		out := fetchDrillReport(t, r, id).Outcome
		if out.Cause != cause || !strings.Contains(out.By, by) || !strings.Contains(out.Text, why) {
			t.Errorf("report at %s: got %+v, want %q by %q, %q", r.Name, out, cause, by, why)
		}
	}
}

// drillAbort aborts a drill from the drilled node, which did not start it.
func drillAbort(t *testing.T, c *harness.Cluster) {
	of := c.Regions[2]
	id := c.Regions[0].StartDrill(t, api.DrillOrder{Location: of.ID, For: "10m"})
	awaitWithdrawn(t, c, of)
	begin := time.Now()
	out := hosttest.Run(t, "meridian", "--server", of.Server(), "drill", "abort", "--reason", "seen enough")
	if !strings.Contains(out, "APPLIED AT") {
		t.Errorf("drill abort printed %q, want the nodes that have it", out)
	}
	awaitRestored(t, c, of, harness.ConvergeTime)
	t.Logf("aborted everywhere after %v", time.Since(begin))
	checkEnded(t, c, id, "aborted", "socket:root", "seen enough", c.Regions...)
	if _, err := c.Regions[1].API.AbortDrill(t.Context(), id, api.ChangeOptions{}); err == nil {
		t.Error("a drill that has ended was aborted once more, want a refusal")
	}
}

// drillURL aborts a drill through a URL signal that starts to fail.
func drillURL(t *testing.T, c *harness.Cluster) {
	var bad atomic.Bool
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if bad.Load() {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	defer s.Close()
	of := c.Regions[1]
	id := c.Regions[2].StartDrill(t, api.DrillOrder{Location: of.ID, For: "10m", Abort: api.List[api.DrillSignal]{{Name: "shop", URL: s.URL}}})
	awaitWithdrawn(t, c, of)
	harness.Always(t, 2*time.Second, "drill running while its signal is good", func() (bool, string) {
		d, err := c.Regions[0].API.Drill(t.Context(), id)
		return err == nil && d.State == "running", fmt.Sprintf("%v %+v", err, d)
	})
	bad.Store(true)
	t.Logf("over everywhere %v after the signal turned bad", awaitRestored(t, c, of, abortTime))
	checkEnded(t, c, id, "aborted", "signal shop", "returned 500, expected 200", c.Regions...)
}

// drillMetric ends a drill by a metric of one node.
func drillMetric(t *testing.T, c *harness.Cluster) {
	const metric = `meridian_gateway_requests_total{outcome="here"}`
	of, busy := c.Regions[2], c.Regions[0]
	out := hosttest.Run(t, "meridian", "--server", c.Regions[1].Server(), "drill", "start", of.ID, "--for", "10m",
		"--abort-unless", metric+" < 1000", "--reason", "metric", "-o", "json", "--query", "object")
	id := strings.TrimPrefix(strings.Trim(strings.TrimSpace(out), `"`), "drill/")
	awaitWithdrawn(t, c, of)
	h := clientFrom(netip.MustParseAddr("127.0.0.1"), false)
	defer h.CloseIdleConnections()
	for range 1000 {
		resp, err := h.Get(busy.URL())
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close() // empty
	}
	t.Logf("over everywhere %v after the metric turned bad", awaitRestored(t, c, of, abortTime))
	checkEnded(t, c, id, "aborted", "signal signal-1", "expected < 1000", c.Regions...)
}

// drillBlocked has a blocking signal refuse a drill.
func drillBlocked(t *testing.T, c *harness.Cluster) {
	s := httptest.NewServer(http.NotFoundHandler())
	defer s.Close()
	o := api.DrillOrder{Location: c.Regions[1].ID, For: "1m", Block: api.List[api.DrillSignal]{{Name: "quiet", URL: s.URL}}}
	_, err := c.Regions[1].API.StartDrill(t.Context(), o, api.ChangeOptions{Reason: "test"})
	if err == nil || !strings.Contains(err.Error(), "blocking signal quiet is red") || !strings.Contains(err.Error(), "returned 404, expected 200") {
		t.Errorf("got %v, want a refusal that tells of the signal", err)
	}
}

// drillOrphan kills the node a drill was started at: the drill ends on all nodes
// when its time is over, also on the one that was killed.
func drillOrphan(t *testing.T, c *harness.Cluster) {
	of, starter, rest := c.Regions[2], c.Regions[0], c.Regions[1:]
	begin := time.Now()
	id := starter.StartDrill(t, api.DrillOrder{Location: of.ID, For: "12s"})
	starter.Kill()
	awaitRegional(t, c, of, false, harness.ConvergeTime, rest...)
	starter.Start(t)
	starter.Ready(t)
	awaitWithdrawn(t, c, of)
	harness.Always(t, time.Until(begin.Add(12*time.Second-drillEndTolerance)), "drill in force", func() (bool, string) {
		got, err := rest[0].Regional(of.ID)
		return err == nil && got != of.Address, fmt.Sprintf("%v %v", got, err)
	})
	awaitRestored(t, c, of, time.Until(begin.Add(12*time.Second+drillEndTolerance)))
	t.Logf("over everywhere %v after it was started, for 12 s", time.Since(begin))
	checkEnded(t, c, id, "expired", "", "", c.Regions...)
}

// drillYields checks that a drill aborts when the other regions are lost.
func drillYields(t *testing.T, c *harness.Cluster) {
	of := c.Regions[1]
	c.AwaitHealthy(t)
	id := c.Regions[0].StartDrill(t, api.DrillOrder{Location: of.ID, For: "10m"})
	awaitWithdrawn(t, c, of)
	c.Regions[0].Kill()
	c.Regions[2].Kill()
	begin := time.Now()
	lost := awaitRegional(t, c, of, true, 30*time.Second, of)
	drillEnds(t, of, abortTime, id)
	t.Logf("the location answered again %v after the others were killed, the drill was over after %v", lost, time.Since(begin))
	checkEnded(t, c, id, "yielded", "drill", "none of the 2 other locations is available", of)
	of.Event(t, "drill_ended")
}

// drillShare drills 20 % of a location's clients. Every name server must move the same networks.
func drillShare(t *testing.T, c *harness.Cluster) {
	of := c.Regions[0]
	before := answersByNetwork(t, c, c.Regions[1])
	hosttest.Run(t, "meridian", "--server", c.Regions[1].Server(), "drill", "start", of.ID, "--for", "10m", "--share",
		"20%", "--reason", "share")
	hosttest.Eventually(t, harness.ConvergeTime, "some clients being led elsewhere", func() (bool, string) {
		now := answersByNetwork(t, c, c.Regions[0])
		return moved(before, now, of) > 0, fmt.Sprint(len(now))
	})
	during := answersByNetwork(t, c, c.Regions[0])
	n, all := moved(before, during, of), 0
	for _, a := range before {
		if a == of.Address {
			all++
		}
	}
	share := float64(n) / float64(all)
	t.Logf("%d of %d networks were moved", n, all)
	// The bounds are four standard deviations for a 20 % sample of this size.
	if all < 200 || share < .12 || share > .28 {
		t.Errorf("%d of %d networks were moved, want 20 %% ± 8", n, all)
	}
	for _, r := range c.Regions[1:] {
		hosttest.Eventually(t, harness.ConvergeTime, r.Name+" moving the same networks", func() (bool, string) {
			other := answersByNetwork(t, c, r)
			for network, a := range during {
				if other[network] != a {
					return false, fmt.Sprintf("%s: %v, elsewhere %v", network, other[network], a)
				}
			}
			return true, ""
		})
	}
	hosttest.Run(t, "meridian", "--server", of.Server(), "drill", "abort", "--reason", "seen enough")
	hosttest.Eventually(t, harness.ConvergeTime, "all clients being back", func() (bool, string) {
		back := answersByNetwork(t, c, c.Regions[2])
		return moved(before, back, of) == 0, fmt.Sprint(moved(before, back, of))
	})
}

// answersByNetwork returns the answers for 400 networks in one part of the world.
func answersByNetwork(t *testing.T, c *harness.Cluster, at *harness.Region) map[string]netip.Addr {
	t.Helper()
	out := map[string]netip.Addr{}
	for i := range 400 {
		network := fmt.Sprintf("8.%d.%d.0/24", 8+i/100, i%100)
		a, err := at.FirstAddress("A contoso.gtm.test +subnet=" + network)
		if err != nil {
			t.Fatalf("asking %s for %s: %v", at.Name, network, err)
		}
		out[network] = a
	}
	return out
}

// moved counts the networks that are no longer sent to a location.
func moved(before, now map[string]netip.Addr, of *harness.Region) (n int) {
	for network, a := range before {
		if a == of.Address && now[network] != a {
			n++
		}
	}
	return n
}

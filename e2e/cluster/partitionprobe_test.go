//go:build linux

package cluster

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/dnstest"
	"meridian/internal/testing/hosttest"
)

// dialHere connects to a region's gateway in the namespace this thread is in.
func dialHere(r *harness.Region) (net.Conn, error) {
	return (&net.Dialer{Timeout: 2 * time.Second}).Dial("tcp", netip.AddrPortFrom(r.Address, harness.HTTPPort).String())
}

// once returns a dial function that yields an existing connection.
func once(conn net.Conn) func(context.Context, string, string) (net.Conn, error) {
	return func(context.Context, string, string) (net.Conn, error) { return conn, nil }
}

// startReference starts a name server as a probe reference, and returns its entry for the node
// file.
func startReference(t *testing.T, n *harness.Internet) string {
	t.Helper()
	ns, address := n.Attach(t, harness.ReferenceHost)
	at := netip.AddrPortFrom(address, 53).String()
	ns.Inside(t, func() {
		s, err := dnstest.NewServer(at, false, func(string, string) dnstest.Answer { return dnstest.Answer{} })
		if err != nil {
			t.Error(err)
			return
		}
		t.Cleanup(s.Close)
	})
	return fmt.Sprintf("[%q]", at)
}

// startTargets serves the status page at two addresses of one host.
func startTargets(t *testing.T, n *harness.Internet) (first, second netip.Addr) {
	t.Helper()
	ns, first := n.Attach(t, harness.TargetHost)
	second = first.Next()
	hosttest.Run(t, "ip", "-n", string(ns), "address", "add", second.String()+"/24", "dev", "eth0")
	for _, a := range []netip.Addr{first, second} {
		ns.Inside(t, func() {
			l, err := net.Listen("tcp", netip.AddrPortFrom(a, 80).String())
			if err != nil {
				t.Error(err)
				return
			}
			s := &http.Server{ReadHeaderTimeout: 5 * time.Second, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusOK) })}
			done := make(chan struct{})
			go func() {
				defer close(done)
				_ = s.Serve(l) // until Close
			}()
			t.Cleanup(func() {
				_ = s.Close()
				<-done
			})
		})
	}
	return first, second
}

// TestObservers cuts observers off from a target. An isolated observer abstains, a minority changes
// nothing, and a majority changes the answers of all nodes.
//
// The health check uses TCP, because the kernel accepts connections even while this process is stalled.
func TestObservers(t *testing.T) {
	harness.Parallel(t)
	n := harness.NewInternet(t)
	first, second := startTargets(t, n)
	c := harness.StartCluster(t, harness.ClusterOptions{
		Regions: 5, Net: n, References: startReference(t, n), Tolerated: 1,
		Extra: fmt.Sprintf(`  - name: shop
    trafficRoutingMethod: Priority
    ttl: 5
    monitorConfig: {protocol: TCP, port: 80, intervalInSeconds: 1, timeoutInSeconds: 1, toleratedNumberOfFailures: %d, holdDown: 0s}
    endpoints: [{name: r1, target: %s}, {name: r2, target: %s}]
`, harness.ToleratedFailures, first, second),
	})
	for _, r := range c.Regions {
		hosttest.Eventually(t, harness.StartTime, "both targets being up", func() (bool, string) {
			v := r.TargetHealth(t)
			return v["shop/r1"].Verdict == "up" && v["shop/r2"].Verdict == "up", fmt.Sprintf("%+v", v["shop/r1"])
		})
	}
	stays := func(r harness.Reply) bool { return slices.Equal(r.Answers(), []string{first.String()}) }

	t.Run("isolated prober", func(t *testing.T) {
		own := startWatch(t, c.Regions, "A shop.gtm.test", stays)
		gateways := startWatch(t, c.Regions[1:], "A contoso-westus2-01.regional.gtm.test", func(r harness.Reply) bool {
			return slices.Equal(r.Answers(), []string{c.Regions[0].Address.String()})
		})
		n.Rule(t, fmt.Sprintf("from %s ipproto udp dport %d lookup main", harness.Host(1), harness.GossipPort))
		for _, port := range []int{harness.GossipPort, harness.StreamsPort, harness.HTTPPort} {
			n.Rule(t, fmt.Sprintf("from %s ipproto tcp sport %d lookup main", harness.Host(1), port))
		}
		for _, port := range []int{harness.GossipPort, harness.StreamsPort} {
			n.Rule(t, fmt.Sprintf("from %s ipproto tcp dport %d lookup main", harness.Host(1), port))
		}
		n.Rule(t, fmt.Sprintf("from %s ipproto udp sport %d lookup main", harness.Host(1), harness.FixedPort))
		n.Rule(t, fmt.Sprintf("from %s blackhole", harness.Host(1)))
		took := hosttest.Eventually(t, harness.StartTime, "n1 knowing that it is cut off", func() (bool, string) {
			got := metricSum(t, c.Regions[0], "meridian_prober_isolated")
			return got == 1, fmt.Sprint(got)
		})
		t.Logf("n1 knows that it is cut off after %v", took.Round(time.Millisecond))
		harness.Pause(t, 10*time.Second)
		own.stop(t)
		gateways.stop(t)
		n.Heal(t)
		hosttest.Eventually(t, harness.StartTime, "n1 trusting itself again", func() (bool, string) {
			got := metricSum(t, c.Regions[0], "meridian_prober_isolated")
			return got == 0, fmt.Sprint(got)
		})
	})
	cut := func(observer int) { n.Rule(t, fmt.Sprintf("from %s to %s blackhole", harness.Host(observer), first)) }
	t.Run("minority", func(t *testing.T) {
		w := startWatch(t, c.Regions, "A shop.gtm.test", stays)
		cut(1)
		cut(2)
		hosttest.Eventually(t, harness.StartTime, "dissent showing at n5", func() (bool, string) {
			m, err := c.Regions[4].API.Matrix(t.Context(), "path_broken")
			return err == nil && len(m.Targets) == 1 && m.Targets[0].ID == "shop/r1", fmt.Sprintf("%v %+v", err, m.Targets)
		})
		harness.Pause(t, 5*time.Second)
		w.stop(t)
	})
	t.Run("majority", func(t *testing.T) {
		const late = 2 * time.Second // permitted delay of the last answer, and its lag behind the first
		harness.Timely(t, "the answers beyond their time", late, func() time.Duration {
			cut(3)
			took := awaitMoved(t, c, second)
			t.Logf("all answers have moved after %v", took)
			n.Heal(t)
			t.Logf("all answers are back after %v", awaitMoved(t, c, first))
			cut(1)
			cut(2)
			return max(slices.Max(took)-harness.DetectionTime, slices.Max(took)-slices.Min(took))
		})
	})
}

// awaitMoved waits until every region answers shop with an address, and returns when
// each did.
func awaitMoved(t *testing.T, c *harness.Cluster, to netip.Addr) []time.Duration {
	t.Helper()
	begin := time.Now()
	took := make([]time.Duration, len(c.Regions))
	hosttest.Eventually(t, harness.StartTime, "all regions answering "+to.String(), func() (bool, string) {
		all := true
		for i, r := range c.Regions {
			if took[i] > 0 {
				continue
			}
			got, err := r.FirstAddress("A shop.gtm.test")
			if err == nil && got == to {
				took[i] = time.Since(begin).Round(time.Millisecond)
				continue
			}
			all = false
		}
		return all, fmt.Sprint(took)
	})
	return took
}

// TestOneWayCut drops traffic from one region to another, and both must remain members. It then
// drops all UDP traffic of one region, which must be reported without a storm of gossip messages.
func TestOneWayCut(t *testing.T) {
	harness.Parallel(t)
	n := harness.NewInternet(t)
	c := harness.StartCluster(t, harness.ClusterOptions{Regions: 4, Net: n})
	failures := func() (sum float64) {
		for _, r := range c.Regions {
			sum += metricSum(t, r, "meridian_cluster_failures_total")
		}
		return sum
	}
	before := failures()
	n.Drop(t, 1, 2, "")
	harness.Pause(t, 15*time.Second)
	if got := failures(); got != before {
		t.Errorf("one way cut: %v members failed, want none", got-before)
	}
	for _, r := range c.Regions {
		if alive, seen := members(t, r); alive != len(c.Regions) {
			t.Errorf("%s: got %s, want all alive", r.Name, seen)
		}
	}
	n.Heal(t)
	hosttest.Eventually(t, 20*time.Second, "packets passing again",
		func() (bool, string) { return brokenUDP(t, c, false) })

	suspicions, sent := clusterSum(t, c, "meridian_cluster_suspicions_total"), clusterSum(t, c, "meridian_cluster_messages_sent_total")
	begin := time.Now()
	harness.Pause(t, 5*time.Second)
	baseline := (clusterSum(t, c, "meridian_cluster_messages_sent_total") - sent) / time.Since(begin).Seconds()
	n.Rule(t, fmt.Sprintf("from %s ipproto udp dport %d blackhole", harness.Host(1), harness.GossipPort))
	n.Rule(t, fmt.Sprintf("to %s ipproto udp dport %d blackhole", harness.Host(1), harness.GossipPort))
	sent = clusterSum(t, c, "meridian_cluster_messages_sent_total")
	begin = time.Now()
	named := hosttest.Eventually(t, harness.StartTime, "n1's packets being named as lost",
		func() (bool, string) { return brokenUDP(t, c, true) })
	harness.Pause(t, 15*time.Second-time.Since(begin))
	took := time.Since(begin).Seconds()
	rate, messages := (clusterSum(t, c, "meridian_cluster_suspicions_total")-suspicions)/took, (clusterSum(t, c, "meridian_cluster_messages_sent_total")-sent)/took
	t.Logf("without UDP at n1: named after %v, %.2f suspicions/s, %.0f messages/s, %.0f before", named.Round(time.Millisecond), rate, messages, baseline)
	if rate > 1 || messages > 3*baseline {
		t.Errorf("got %.2f suspicions/s and %.0f messages/s, want at most 1 and %.0f", rate, messages, 3*baseline)
	}
	if got := failures(); got != before {
		t.Errorf("without UDP: %v members failed, want none", got-before)
	}
	off := false
	harness.Timely(t, "a switch reaching all without UDP", 2*time.Second, func() time.Duration {
		off = !off
		c.Regions[2].MustSetDisabled(t, c.Regions[1].ID, off)
		return harness.AwaitDisabled(t, harness.ConvergeTime, c.Regions[1].ID, off, c.Regions...)
	})
}

func clusterSum(t *testing.T, c *harness.Cluster, metric string) (sum float64) {
	t.Helper()
	for _, r := range c.Regions {
		sum += metricSum(t, r, metric)
	}
	return sum
}

// brokenUDP reports whether the other regions report broken UDP to the first region and to no other.
// If want is false, it reports whether no region reports any.
func brokenUDP(t *testing.T, c *harness.Cluster, want bool) (ok bool, seen string) {
	t.Helper()
	ok = true
	for _, r := range c.Regions[1:] {
		cl, err := r.API.Cluster(t.Context())
		if err != nil {
			return false, err.Error()
		}
		for _, m := range cl.Members {
			bad := m.UDP == "unreachable" || m.UDP == "one_way"
			ok = ok && bad == (want && m.Name == c.Regions[0].Name)
			seen += fmt.Sprintf("%s: %s %s %s; ", r.Name, m.Name, m.State, m.UDP)
		}
	}
	return ok, seen
}

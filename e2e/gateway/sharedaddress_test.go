//go:build linux

package gateway

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
	"meridian/internal/testing/kubetest"
)

// balancedSite is a cluster whose first location has gateways behind HAProxy. Its second
// location has one node, which is the primary and the name server.
type balancedSite struct {
	eu       *harness.Region
	balancer netip.Addr
	pods     []*harness.Region
}

const balancerPort = 8081

// newBalancedSite starts HAProxy and the second location. advertise holds the gateway
// settings of the pods, in which BALANCER stands for HAProxy's address.
func newBalancedSite(t *testing.T, advertise string) *balancedSite {
	t.Helper()
	hosttest.Need(t, "haproxy")
	c := harness.NewCluster(t, harness.ClusterOptions{Regions: 2, TTL: 1})
	s := &balancedSite{eu: c.Regions[1], balancer: c.Regions[0].Address}
	hosttest.Write(t, s.eu.Dir, "service.yaml", strings.NewReplacer("Performance", "Priority", "primary: true",
		"primary: false", "primary: false", "primary: true").Replace(c.Service()))
	config := fmt.Sprintf(`
defaults
  timeout connect 10s
  timeout client 1m
  timeout server 1m
  timeout check 10s
listen gateways
  bind %s:%d
  balance roundrobin
  option httpchk GET /status-0123456789abcdef
  option redispatch 1
`, s.balancer, balancerPort)
	address := s.eu.Address
	for i := range 2 {
		address = address.Next()
		pod := &harness.Region{Name: fmt.Sprint("pod", i), Display: c.Regions[0].Display, Address: address}
		pod.Node = harness.NewNode(t, "", strings.NewReplacer(
			"advertise: ["+address.String()+"]", strings.ReplaceAll(advertise, "BALANCER", s.balancer.String()),
			"dataDir:", "roles: [gateway, admin], forgetAfter: 10m, dataDir:", "service: service.yaml", "",
		).Replace(c.NodeFile(pod)), "")
		harness.WritePrivate(t, pod.Path("gossip.key"), c.Secret)
		harness.WritePrivate(t, pod.Path("secrets.key"), strings.TrimSpace(hosttest.Read(t, s.eu.Path("secrets.key"))))
		config += fmt.Sprintf("  server %s %s:%d check inter 200 fall 1 rise 1\n", pod.Name, address, harness.HTTPPort)
		s.pods = append(s.pods, pod)
	}
	hosttest.Write(t, s.eu.Dir, "haproxy.cfg", config)
	hosttest.Start(t, nil, "haproxy", "-db", "-f", s.eu.Path("haproxy.cfg"))
	s.eu.Start(t)
	s.eu.Ready(t)
	return s
}

// resolves waits until the service's name has the given address.
func (s *balancedSite) resolves(t *testing.T, want netip.Addr) {
	t.Helper()
	hosttest.Eventually(t, harness.StartTime, "the answer "+want.String(), func() (bool, string) {
		got, err := s.eu.FirstAddress("A contoso.gtm.test")
		return got == want, fmt.Sprint(got, err)
	})
}

// fronts waits until the first location has one healthy address with the given nodes behind
// it, and returns its health target.
func (s *balancedSite) fronts(t *testing.T, nodes ...string) (target string) {
	t.Helper()
	hosttest.Eventually(t, harness.StartTime, fmt.Sprint("a load balancer for ", nodes), func() (bool, string) {
		l, err := s.eu.API.Location(t.Context(), "westus2")
		if err != nil || len(l.Gateways) != 1 {
			return false, fmt.Sprint(l.Gateways, err)
		}
		g := l.Gateways[0]
		target = g.HealthTarget
		return g.Verdict == "up" && slices.Equal(g.Nodes, nodes), fmt.Sprint(g)
	})
	return target
}

// serves reports whether a request on a new connection succeeds.
func (s *balancedSite) serves(t *testing.T, addr netip.Addr, port uint16) (bool, string) {
	t.Helper()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: harness.StartTime}
	code, body := harness.Get(t, client, "http://"+netip.AddrPortFrom(addr, port).String())
	return code == http.StatusOK, fmt.Sprint(code, body)
}

// stopPod stops a pod, and checks that the load balancer serves and stays in DNS meanwhile.
func (s *balancedSite) stopPod(t *testing.T, pod *harness.Region) {
	t.Helper()
	pod.Signal(t, syscall.SIGTERM)
	hosttest.Eventually(t, 2*harness.StartTime, pod.Name+" having stopped", func() (bool, string) {
		if got, err := s.eu.FirstAddress("A contoso.gtm.test"); err == nil && got != s.balancer {
			t.Fatalf("got the answer %v while %s stops, want %v", got, pod.Name, s.balancer)
		}
		if ok, got := s.serves(t, s.balancer, balancerPort); !ok {
			t.Fatalf("got %s while %s stops, want 200", got, pod.Name)
		}
		return !pod.Alive(), "running"
	})
}

// TestSharedAddress runs gateways that advertise the same address through a toggle, a
// relay, and the shutdown of one and then all of them.
func TestSharedAddress(t *testing.T) {
	harness.Parallel(t)
	s := newBalancedSite(t, fmt.Sprint("advertise: [BALANCER], advertisePort: ", balancerPort))
	for _, pod := range s.pods {
		pod.Start(t)
		pod.Ready(t)
	}
	target := s.fronts(t, "pod0", "pod1")

	s.eu.MustSetDisabled(t, "westus2", true)
	s.resolves(t, s.eu.Address)
	harness.Always(t, time.Second, "late clients being relayed", func() (bool, string) {
		return s.serves(t, s.balancer, balancerPort)
	})
	s.eu.MustSetDisabled(t, "westus2", false)
	s.resolves(t, s.balancer)

	s.stopPod(t, s.pods[0])
	if got := s.fronts(t, "pod1"); got != target {
		t.Errorf("got health target %s, want %s as before", got, target)
	}
	for _, code := range []string{"node_apart", "gateway_unassigned", "target_down"} {
		if p, found := s.eu.Problem(t, code); found {
			t.Errorf("got problem %q, want none", p.Text)
		}
	}
	s.eu.MustSetDisabled(t, "westeurope", true)
	harness.Always(t, time.Second/2, "relays to the remaining gateway", func() (bool, string) {
		return s.serves(t, s.eu.Address, harness.HTTPPort)
	})
	s.eu.MustSetDisabled(t, "westeurope", false)

	s.pods[1].Signal(t, syscall.SIGTERM)
	s.resolves(t, s.eu.Address)
}

// TestAdvertiseService replaces a pod that reads its address from a Service.
func TestAdvertiseService(t *testing.T) {
	harness.Parallel(t)
	s := newBalancedSite(t, "advertiseService: edge/gateway")
	k := kubetest.New(t)
	assign := func(ingress string) {
		k.Put("services", "edge", "gateway", fmt.Sprintf(
			`{"spec":{"ports":[{"port":%d,"targetPort":%d}]},"status":{"loadBalancer":{"ingress":[%s]}}}`, balancerPort, harness.HTTPPort, ingress))
	}
	reports := func(pod *harness.Region, text string) {
		t.Helper()
		hosttest.Eventually(t, harness.StartTime, "the problem "+text, func() (bool, string) {
			status, err := pod.API.Status(t.Context())
			got := fmt.Sprint(status.Problems, err)
			return strings.Contains(got, text), got
		})
	}
	for _, pod := range s.pods {
		hosttest.Write(t, pod.Dir, "node.yaml", strings.Replace(hosttest.Read(t, pod.Path("node.yaml")), "backends: {",
			"backends: {kubeconfig: "+k.Kubeconfig+", ", 1))
	}
	old, next := s.pods[0], s.pods[1]
	assign("")
	old.Start(t)
	reports(old, "no load balancer address")
	if got, _ := old.API.Ready(t.Context()); got.Ready {
		t.Error("the pod is ready without an address")
	}
	assign(fmt.Sprintf(`{"ip":%q}`, s.balancer))
	old.Ready(t)
	target := s.fronts(t, "pod0")

	next.Start(t)
	next.Ready(t)
	s.fronts(t, "pod0", "pod1")
	s.stopPod(t, old)
	hosttest.Eventually(t, harness.StartTime, "the old pod being removed", func() (bool, string) {
		nodes := s.eu.Status(t).Nodes
		return nodes.Total == 2, fmt.Sprint(nodes)
	})
	if got := s.fronts(t, "pod1"); got != target {
		t.Errorf("got health target %s, want %s as before", got, target)
	}
	if out, err := hosttest.Attempt(t, "meridian", "--server", s.eu.Server(), "management", "promote", "pod1", "--reason", "test"); err == nil || !strings.Contains(out, "node.forgetAfter") {
		t.Errorf("promoting a pod: got %q, %v, want it refused", out, err)
	}

	k.Fail(http.StatusServiceUnavailable)
	reports(next, "still advertises "+s.balancer.String())
	next.Kill()
	next.Start(t)
	next.Ready(t)
	s.fronts(t, "pod1")

	assign(`{"hostname":"lb.example.test"}`)
	k.Fail(0)
	hosttest.Eventually(t, 2*harness.StartTime, "the host name being probed", func() (bool, string) {
		l, err := s.eu.API.Location(t.Context(), "westus2")
		return len(l.Gateways) == 1 && l.Gateways[0].Address == "lb.example.test", fmt.Sprint(l.Gateways, err)
	})
}

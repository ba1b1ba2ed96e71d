//go:build linux

package kubernetes

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
)

// TestChart installs the chart in two regions and operates them under traffic. Each step
// leaves both regions serving, so -run can select any of them.
func TestChart(t *testing.T) {
	in := prepare(t)
	in.shortenTimers(t)
	// The two releases differ in who scales the gateways and in the kind of probes.
	const timers = "loadBalancerDelay=3,plan.maxTTL=3,gateway.lateRequestTimeout=2,"
	in.install(t, timers+"gateway.scaledBy=meridian,admin.metricsPort=9153", timers+"gateway.replicas=1,admin.tlsSecret=meridian-tls")
	t.Run("Metrics", in.testMetrics)
	t.Run("PodSecurity", in.testPodSecurity)
	t.Run("PodNetworks", in.testPodNetworks)

	tr := in.startTraffic(t, viaDNS, in.usAddress, in.euAddress)
	for _, step := range []struct {
		name string
		run  func(*testing.T, *traffic)
	}{
		{"Toggle", in.testToggle},
		{"Drill", in.testDrill},
		{"Scale", in.testScale},
		{"Upgrade", in.testUpgrade},
		{"UpgradeDuringRelay", in.testUpgradeDuringRelay},
		{"BackendRollout", in.testBackendRollout},
	} {
		t.Run(step.name, func(t *testing.T) {
			defer tr.checkNoFailures(t)
			step.run(t, tr)
			in.awaitAnswer(t, in.usAddress)
			tr.awaitRoute(t, viaDNS, in.usAddress, in.us)
			tr.awaitRoute(t, in.usAddress, in.usAddress, in.us)
			tr.awaitRoute(t, in.euAddress, in.euAddress, in.eu)
		})
	}
	tr.stop()
	tr.checkNoFailures(t)

	t.Run("NoReadyPods", in.testNoReadyPods)
	t.Run("Status", in.awaitHealthy)
}

// testMetrics scrapes each pod at the address that a ServiceMonitor would find.
func (in *installation) testMetrics(t *testing.T) {
	addresses := in.us.endpoints("meridian-nodes", "metrics")
	if want := len(in.us.runningPods("meridian")); len(addresses) != want {
		t.Errorf("got endpoints %v, want %d", addresses, want)
	}
	for _, address := range addresses {
		_, err := in.us.node.get(t.Context(), "http://"+address+"/metrics")
		check(t, err)
	}
}

// testPodSecurity checks that the namespaces reject a pod that meets only the baseline level.
func (in *installation) testPodSecurity(t *testing.T) {
	baseline := object{"metadata": object{"name": "baseline"}, "spec": object{"containers": []object{{"name": "shop", "image": "shop"}}}}
	for _, r := range in.regions() {
		err := r.api.call(http.MethodPost, r.path("pods", ""), baseline, nil)
		if err == nil || !strings.Contains(err.Error(), `violates PodSecurity \"restricted:latest\"`) {
			t.Errorf("%s: got error %v, want a violation of the restricted level", r.name, err)
		}
	}
}

// testPodNetworks checks that a pod's address is not routable outside its region, and
// belongs to a different pod in the other region.
func (in *installation) testPodNetworks(t *testing.T) {
	for from, to := range map[*region]*region{in.us: in.eu, in.eu: in.us} {
		address := to.runningPods("shop")[0].Status.PodIP
		if err := ip("route get %s", address); err == nil {
			t.Errorf("the public network has a route to %s", address)
		}
		header, err := from.runningPods("meridian-gateway")[0].sandbox.get(t.Context(), "http://"+address+":8080")
		check(t, err)
		if got := header.Get("Shop-Region"); got != from.name {
			t.Errorf("a gateway in %s reached a pod in %q", from.name, got)
		}
	}
}

// awaitFailover waits until DNS has moved its clients to eu, and us relays the others.
func (in *installation) awaitFailover(t *testing.T, tr *traffic) {
	t.Helper()
	in.awaitAnswer(t, in.euAddress)
	tr.awaitRoute(t, viaDNS, in.euAddress, in.eu)
	tr.awaitRoute(t, in.usAddress, in.usAddress, in.eu)
}

// disable disables a location from this region, and returns a function that enables it again.
func (r *region) disable(t *testing.T, location *region) (enable func()) {
	r.meridian(t, "location", "disable", location.name, "--reason=test", "--wait=all")
	return func() { r.meridian(t, "location", "enable", location.name, "--reason=test", "--wait=all") }
}

func (in *installation) testToggle(t *testing.T, tr *traffic) {
	enable := in.us.disable(t, in.eu)
	tr.awaitRoute(t, in.euAddress, in.euAddress, in.us)
	enable()
	defer in.eu.disable(t, in.us)()
	in.awaitFailover(t, tr)
}

func (in *installation) testDrill(t *testing.T, tr *traffic) {
	in.eu.meridian(t, "drill", "start", in.us.name, "--for=15s", "--max-errors=0", "--reason=test", "--wait=all")
	in.awaitFailover(t, tr)
	in.awaitAnswer(t, in.usAddress)
	var drill api.Drill
	eventually(t, func() error {
		drill = api.Drill{}
		check(t, json.Unmarshal([]byte(in.eu.meridian(t, "drill", "status", "-o=json")), &drill))
		if drill.State != "ended" || drill.Provisional {
			return fmt.Errorf("the drill has no final result: %+v", drill)
		}
		return nil
	})
	if drill.End != "expired" || drill.Verdict != "met" || len(drill.Missing) > 0 {
		t.Errorf("got end %q, result %q and missing nodes %v, want expired, met and none", drill.End, drill.Verdict, drill.Missing)
	}
}

func (in *installation) testScale(t *testing.T, tr *traffic) {
	defer in.checkNoFailover(t, tr, time.Now())
	for _, want := range []int{3, 1} {
		in.eu.meridian(t, "scale", in.us.name, fmt.Sprint(want), "--reason=test")
		eventually(t, func() error {
			if got := len(in.us.runningPods("meridian-gateway")); got != want {
				return fmt.Errorf("got %d gateways, want %d", got, want)
			}
			return nil
		})
		in.us.awaitRollout(t)
		in.us.awaitAllServing(t, tr)
	}
}

// testUpgrade replaces the image in the region that has the primary and the clients.
func (in *installation) testUpgrade(t *testing.T, tr *traffic) {
	defer in.checkNoFailover(t, tr, time.Now())
	in.us.replacePods(t, "meridian", func() { in.us.helmUpgrade(t, "image.tag=v2") })
	in.us.awaitAllServing(t, tr)
}

// testUpgradeDuringRelay changes the node files in the region that receives the relayed
// requests, and then in the disabled region that sends them.
func (in *installation) testUpgradeDuringRelay(t *testing.T, tr *traffic) {
	defer in.us.disable(t, in.us)()
	in.awaitFailover(t, tr)
	start := time.Now()
	for _, r := range []*region{in.eu, in.us} {
		r.replacePods(t, "meridian", func() { r.helmUpgrade(t, "core.nodeConfig.log.level=info,gateway.nodeConfig.log.level=info") })
		in.eu.awaitAllServing(t, tr)
	}
	for _, r := range tr.since(start) {
		if r.region != in.eu.name {
			t.Fatalf("%s: %s was served by the disabled region", r.started.Format(time.TimeOnly), r.client)
		}
	}
}

func (in *installation) testBackendRollout(t *testing.T, tr *traffic) {
	defer in.checkNoFailover(t, tr, time.Now())
	in.us.replacePods(t, "shop", func() {
		in.us.kubectl(t, "rollout", "restart", "deployment/shop")
		in.us.awaitRollout(t)
	})
	in.us.awaitAllServing(t, tr)
}

// testNoReadyPods starts its traffic after the failover, because the region cannot serve
// the requests that it receives until then.
func (in *installation) testNoReadyPods(t *testing.T) {
	in.us.kubectl(t, "scale", "deployment/shop", "--replicas=0")
	in.awaitAnswer(t, in.euAddress)
	tr := in.startTraffic(t, viaDNS)
	defer tr.checkNoFailures(t)
	tr.awaitRoute(t, viaDNS, in.euAddress, in.eu)
	in.us.kubectl(t, "scale", "deployment/shop", "--replicas=2")
	tr.awaitRoute(t, viaDNS, in.usAddress, in.us)
}

// checkNoFailover checks that us has stayed in DNS and served its own clients since start.
func (in *installation) checkNoFailover(t *testing.T, tr *traffic, start time.Time) {
	t.Helper()
	for _, r := range tr.since(start) {
		if r.client.target != in.euAddress && r.region != in.us.name {
			t.Errorf("%s: %s was served by %s through %s", r.started.Format(time.TimeOnly), r.client, r.region, r.address)
			return
		}
	}
}

// replacePods checks that rollout replaces every pod whose name has the prefix.
func (r *region) replacePods(t *testing.T, prefix string, rollout func()) {
	t.Helper()
	before := r.runningPods(prefix)
	rollout()
	after := r.runningPods(prefix)
	if len(after) != len(before) || slices.ContainsFunc(after, func(p *pod) bool { return slices.Contains(before, p) }) {
		t.Errorf("got pods %v, want replacements for all of %v", after, before)
	}
}

// awaitAllServing waits until each gateway pod and each shop pod has served a new request.
func (r *region) awaitAllServing(t *testing.T, tr *traffic) {
	t.Helper()
	start := time.Now()
	for _, p := range append(r.runningPods("meridian-gateway"), r.runningPods("shop")...) {
		eventually(t, func() error {
			for _, served := range tr.since(start) {
				if served.region == r.name && (served.gateway == p.Status.PodIP || served.pod == p.Status.PodIP) {
					return nil
				}
			}
			return fmt.Errorf("pod %s has served no request", p)
		})
	}
}

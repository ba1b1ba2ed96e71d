package integration

import (
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"meridian/gateway"
	"meridian/internal/testing/longtest"
)

// TestBeacon follows a browser through a cluster, and then disables learning.
func TestBeacon(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, ownGateways+"geo: {beacon: true}\n", withGateways(threeRegions()))
	c.awaitReachable(t)
	us, eu, jp := c.list[0], c.list[1], c.list[2]
	fetch := func(r *member, path string) string {
		client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
		res := must[*http.Response](t)(client.Get("http://" + r.Serve.Edge.GatewayAddrs()[0].String() + path))
		defer res.Body.Close()
		return string(must[[]byte](t)(io.ReadAll(res.Body)))
	}
	listed := func(r *member) bool {
		_, port, _ := strings.Cut(r.Serve.Edge.GatewayAddrs()[0].String(), ":")
		return strings.Contains(fetch(us, gateway.BeaconScriptPath), `"http://contoso-`+r.location+"-01.regional.gtm.test:"+port+gateway.BeaconPingPath+`"`)
	}
	counter := func(r *member, name string) float64 {
		families, _ := r.Base.Registry.Gather()
		for _, f := range families {
			if f.GetName() == name {
				return f.GetMetric()[0].GetCounter().GetValue()
			}
		}
		t.Fatalf("%s has no metric %s", r.name, name)
		return 0
	}
	const taken, resolvers = "meridian_latency_samples_taken_total", "meridian_latency_resolver_samples_total"

	wait(t, "all locations in the script", func() bool { return listed(us) && listed(eu) && listed(jp) })
	if got := counter(eu, taken); got != 0 {
		t.Errorf("got %v samples from health probes, want none", got)
	}
	wait(t, "a sample of a ping", func() bool {
		return fetch(eu, gateway.BeaconPingPath) == "" && counter(eu, taken) > 0
	})

	name := regexp.MustCompile(`"lookup":"([^"]+)"`).FindStringSubmatch(fetch(us, gateway.BeaconScriptPath))[1]
	addrs(t, eu.Node, strings.ToUpper(name)+".")
	addrs(t, eu.Node, name+".")
	if got := counter(eu, resolvers); got != 1 {
		t.Errorf("got %v resolvers at another node's name server, want 1", got)
	}

	c.awaitNoSuspects(t)
	us.mustSetDisabled(t, jp.location, true)
	wait(t, "the disabled location to leave the script", func() bool { return !listed(jp) && listed(eu) })

	us.files.write(t, "service.yaml", ownGateways+"geo: {beacon: true, learn: \"off\"}\n")
	c.awaitPlan(t, 2)
	wait(t, "the script's path to reach the backend", func() bool { return fetch(eu, gateway.BeaconScriptPath) == eu.name })
	before := counter(eu, taken)
	fetch(eu, "/page")
	if got := counter(eu, taken); got != before || eu.Observe.Samples.Measuring() {
		t.Errorf("with learn: off, got %v new samples, and Measuring is %v", got-before, eu.Observe.Samples.Measuring())
	}
}

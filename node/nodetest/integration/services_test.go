package integration

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/gateway/backend"
	"meridian/internal/testing/kubetest"
)

// TestServiceBackend follows a Service through a rollout, an API server outage and the
// loss of all its pods.
func TestServiceBackend(t *testing.T) {
	t.Parallel()
	k := kubetest.New(t)
	k.Put("services", "shop", "web", `{"spec":{"ports":[{"name":"http","port":80}]}}`)
	arrived, finish := make(chan struct{}), make(chan struct{})
	release := sync.OnceFunc(func() { close(finish) })
	defer release()
	addPod := func(name string) {
		pod := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/slow" {
				close(arrived)
				<-finish
			}
			fmt.Fprint(w, name)
		}))
		t.Cleanup(pod.Close)
		k.Put("endpointslices", "shop", name, fmt.Sprintf(`{"metadata":{"labels":{"kubernetes.io/service-name":"web"}},"addressType":"IPv4",
			"ports":[{"name":"http","port":%d}],"endpoints":[{"addresses":["127.0.0.1"],"targetRef":{"name":%q}}]}`,
			netip.MustParseAddrPort(pod.Listener.Addr().String()).Port(), name))
	}
	addPod("old")
	s := startGatewayNode(t, newNodeDir(t, head+`
locations: [{name: West US 2, primary: true}, {name: East US}]
backends:
  - {name: web, url: "http://web.shop", resolve: kubernetes}
  - {name: probed, url: "http://web.shop.svc", resolve: kubernetes, probe: {interval: 1s, successes: 1}}
  - {name: east, url: "http://web.shop", resolve: kubernetes, region: East US}
  - {name: pool, type: Pool, pool: {services: [{id: east}, {id: web}], healthOf: location}}
apis: [{name: a, path: /, backend: pool}]
`), `, backends: {allow: [127.0.0.0/8], kubeconfig: "`+k.Kubeconfig+`"}`, nil)
	state := func(name string) api.BackendState {
		return must[api.Backend](t)(s.Serve.Inspector.Backend(t.Context(), name)).Nodes[0]
	}
	servedBy := func(pods ...string) {
		t.Helper()
		wait(t, fmt.Sprint("pods ", pods), func() bool { return len(state("web").Addresses) == len(pods) })
		got := map[string]int{}
		for range 3 * len(pods) {
			_, body, _, _ := s.get("/")
			got[body]++
		}
		for _, pod := range pods {
			if got[pod] != 3 {
				t.Fatalf("got responses %v, want 3 from each of %v", got, pods)
			}
		}
	}
	reports := func(code string) bool {
		return problem(must[api.Status](t)(s.API.Views.Status(t.Context())), code) != ""
	}
	now := time.Now()
	deepStatus := func(want int) {
		t.Helper()
		wait(t, fmt.Sprint("status ", want), func() bool {
			now = now.Add(time.Minute)
			s.Serve.APIs.Pipeline().Observe(now)
			got, _, _, _ := s.get("/status-0123456789abcdef?deep=1")
			return got == want
		})
	}

	servedBy("old")
	wait(t, "a probe of the target port", func() bool { p := state("probed").Probe; return p != nil && p.Health == "up" })
	if a := state("web").Addresses[0]; a.Pod != "old" || a.Source != "kubernetes" {
		t.Errorf("got %+v, want the pod old", a)
	}
	if east := state("east"); len(east.Addresses) > 0 || !strings.Contains(east.Lookup, "another location") || reports("backend_service_unusable") {
		t.Errorf("got %+v, want neither pods nor a problem for another location's Service", east)
	}

	slow := make(chan string, 1)
	go func() {
		_, body, _, _ := s.get("/slow")
		slow <- body
	}()
	<-arrived
	addPod("new")
	servedBy("old", "new")
	k.Delete("endpointslices", "shop", "old")
	servedBy("new")
	release()
	if got := <-slow; got != "old" {
		t.Errorf("running request: got %q, want the removed pod's response", got)
	}

	k.Fail(http.StatusServiceUnavailable)
	wait(t, "a report of the outage", func() bool { return reports("backend_service_stale") })
	k.Delete("endpointslices", "shop", "new")
	servedBy("new")
	k.Fail(0)
	wait(t, "a report of no pods", func() bool { return reports("backend_no_pods") && !reports("backend_service_stale") })
	deepStatus(http.StatusServiceUnavailable)
	addPod("third")
	deepStatus(http.StatusOK)
	servedBy("third")
}

// TestPodAddressesAreGuarded checks that an EndpointSlice cannot direct requests to an
// address that the node file does not allow.
func TestPodAddressesAreGuarded(t *testing.T) {
	t.Parallel()
	pod := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the loopback address was contacted") }))
	defer pod.Close()
	k := kubetest.New(t)
	k.Put("services", "default", "web", `{"spec":{"ports":[{"port":80}]}}`)
	k.Put("endpointslices", "default", "web", fmt.Sprintf(`{"metadata":{"labels":{"kubernetes.io/service-name":"web"}},"addressType":"IPv4",
		"ports":[{"port":%d}],"endpoints":[{"addresses":["127.0.0.1"]}]}`, netip.MustParseAddrPort(pod.Listener.Addr().String()).Port()))
	s := startGatewayNode(t, newNodeDir(t, head+`
locations: [{name: West US 2, primary: true}]
backends: [{name: web, url: "http://web", resolve: kubernetes, probe: {}}]
apis: [{name: a, path: /, backend: web}]
`), `, backends: {kubeconfig: "`+k.Kubeconfig+`"}`, nil)
	wait(t, "a report of the refused address", func() bool {
		return strings.Contains(problem(must[api.Status](t)(s.API.Views.Status(t.Context())), "backend_refused"), "loopback")
	})
	if status, _, _, err := s.get("/"); status != http.StatusBadGateway {
		t.Errorf("got %d, %v; want 502", status, err)
	}
}

func TestTooManyPodsAreReported(t *testing.T) {
	t.Parallel()
	k := kubetest.New(t)
	k.Put("services", "default", "web", `{"spec":{"ports":[{"port":80}]}}`)
	scale := func(n int) {
		pods := make([]string, n)
		for i := range pods {
			pods[i] = fmt.Sprintf(`{"addresses":["127.1.%d.%d"]}`, i/256, i%256)
		}
		k.Put("endpointslices", "default", "web", `{"metadata":{"labels":{"kubernetes.io/service-name":"web"}},"addressType":"IPv4",
			"ports":[{"port":80}],"endpoints":[`+strings.Join(pods, ",")+`]}`)
	}
	scale(backend.MaxPods + 1)
	s := startGatewayNode(t, newNodeDir(t, head+`
locations: [{name: West US 2, primary: true}]
backends: [{name: web, url: "http://web", resolve: kubernetes}]
apis: [{name: a, path: /, backend: web}]
`), `, backends: {allow: [127.0.0.0/8], kubeconfig: "`+k.Kubeconfig+`"}`, nil)
	warning := func() string {
		return problem(must[api.Status](t)(s.API.Views.Status(t.Context())), "backend_too_many_pods")
	}
	wait(t, "the warning", func() bool { return strings.Contains(warning(), "1000 of its Service's 1001") })
	scale(backend.MaxPods)
	wait(t, "the warning to clear", func() bool { return warning() == "" })
}

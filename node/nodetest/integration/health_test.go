package integration

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/internal/network/dnswire"
	"meridian/internal/testing/dnstest"
	"meridian/internal/testing/longtest"
	"meridian/node"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// probed is a document with two endpoints that are probed every second.
func probed(port, monitor string) string {
	return head + `
profiles:
  - name: shop
    trafficRoutingMethod: Priority
    ttl: 5
    monitorConfig: {protocol: TCP, port: ` + port + `, intervalInSeconds: 1, timeoutInSeconds: 1, toleratedNumberOfFailures: 0` + monitor + `}
    endpoints:
      - {name: a, target: 127.0.0.2}
      - {name: b, target: 127.0.0.3}
  - name: other
    trafficRoutingMethod: Priority
    endpoints: [{name: a, target: 192.0.2.1, alwaysServe: Enabled}]
`
}

// twoTargets listen at 127.0.0.2 and 127.0.0.3, on one port.
func twoTargets(t *testing.T) (a, b *target) {
	t.Helper()
	a = newTarget(t, "127.0.0.2")
	b = &target{addr: "127.0.0.3:" + a.port()}
	b.up(t)
	t.Cleanup(b.down)
	return a, b
}

func targetHealth(t *testing.T, n *node.Node, id string) api.TargetHealth {
	t.Helper()
	var h api.Health
	get(t, n, "GET", "/v1/health", &h)
	for _, x := range h.Targets {
		if x.ID == id {
			return x
		}
	}
	t.Fatalf("no target %q among %d", id, len(h.Targets))
	return api.TargetHealth{}
}

func verdictIs(t *testing.T, n *node.Node, id, verdict string) func() bool {
	return func() bool { return targetHealth(t, n, id).Verdict == verdict }
}

// TestFailover checks that a failed target changes the answer, and that the timeline records this.
// The health status survives a restart until a probe corrects it.
func TestFailover(t *testing.T) {
	t.Parallel()
	a, _ := twoTargets(t)
	w := newNodeDir(t, probed(a.port(), ""))
	n := w.start(t, nil)
	wait(t, "both are up", func() bool {
		return targetHealth(t, n, "shop/a").Verdict == "up" && targetHealth(t, n, "shop/b").Verdict == "up"
	})
	if got := addrs(t, n, "shop.gtm.test."); got != "127.0.0.2" {
		t.Fatalf("both up: got %s, want 127.0.0.2", got)
	}
	a.down()
	stopped := time.Now()
	wait(t, "the answer moves", func() bool { return addrs(t, n, "shop.gtm.test.") == "127.0.0.3" })
	n.State.Publisher.Flush()
	h := targetHealth(t, n, "shop/a")
	in := h.LastChange
	if h.Verdict != "down" || h.Reason != "refused" || in == nil || in.From != "up" || in.To != "down" || in.Reason != "refused" {
		t.Fatalf("got %+v, change %+v", h, in)
	}
	if in.FirstProbe == nil || in.FirstChangedAnswer == nil || in.CachesExpire == nil {
		t.Fatalf("timeline: got %+v, want all instants", in)
	}
	if in.FirstProbe.Before(stopped.Add(-time.Second)) || in.Verdict.Before(*in.FirstProbe) || in.FirstChangedAnswer.Before(in.Verdict) || in.FirstChangedAnswer.After(time.Now()) {
		t.Errorf("timeline: stopped %v, got %+v, want first probe, verdict, first changed answer in this order", stopped, in)
	}
	if got := in.CachesExpire.Sub(*in.FirstChangedAnswer); got != 5*time.Second {
		t.Errorf("caches expire: got %v after the first changed answer, want the TTL, 5 s", got)
	}
	if !slices.Equal(in.Profiles, []string{"shop"}) {
		t.Errorf("profiles concerned: got %v, want shop alone", in.Profiles)
	}
	s := status(t, n)
	if s.OK || !strings.Contains(problem(s, "target_down"), "shop/a is down since 20") || s.Targets != (api.Count{Total: 2, Good: 1, Bad: 1}) || s.Profiles.Bad != 0 {
		t.Errorf("status: got problems %v, targets %+v, profiles %+v", s.Problems, s.Targets, s.Profiles)
	}
	since := h.Since

	stop(t, n)
	a.up(t)
	n = w.start(t, func(o *node.Options) {
		w.write(t, "service.yaml", strings.Replace(probed(a.port(), ""), "intervalInSeconds: 1,", "intervalInSeconds: 3,", 1))
	})
	first := addrs(t, n, "shop.gtm.test.")
	warm := targetHealth(t, n, "shop/a") // without a probe yet, first came before one too
	if warm.LastProbe == nil && first != "127.0.0.3" {
		t.Errorf("first answer after a restart: got %s, want 127.0.0.3: shop/a was down", first)
	}
	if warm.LastProbe == nil && (warm.Verdict != "down" || !warm.Warm || warm.Since.Sub(since).Abs() > time.Second) {
		t.Errorf("after a restart: got %+v, want down since %v, warm", warm, since)
	}
	if hasEvent(n, "target_down", "shop/a") {
		t.Errorf("after a restart: shop/a was told to have gone down: %v", kinds(n))
	}
	wait(t, "a probe corrects it", func() bool { return addrs(t, n, "shop.gtm.test.") == "127.0.0.2" })
	n.State.Publisher.Flush()
	if h := targetHealth(t, n, "shop/a"); h.Warm || h.Verdict != "up" {
		t.Errorf("corrected: got %+v", h)
	}
}

// TestManyFailuresKeepTheirReasons checks that events and timelines keep the reason for a failure
// when the prober's rate limit delays it to the next tick.
func TestManyFailuresKeepTheirReasons(t *testing.T) {
	t.Parallel()
	a := newTarget(t, "127.0.0.2")
	var endpoints []string
	for i := range 30 {
		endpoints = append(endpoints, fmt.Sprintf("{name: e%d, target: 127.0.0.%d}", i, 100+i))
	}
	n := newNodeDir(t, head+`
profiles:
  - name: shop
    trafficRoutingMethod: Priority
    monitorConfig: {protocol: TCP, port: `+a.port()+`, intervalInSeconds: 2, timeoutInSeconds: 1, toleratedNumberOfFailures: 0}
    endpoints: [`+strings.Join(endpoints, ", ")+`]
`).start(t, nil)
	for i := range endpoints {
		id := fmt.Sprintf("shop/e%d", i)
		wait(t, id+" is down", func() bool { return hasEvent(n, "target_down", id+" is down") })
		if in := targetHealth(t, n, id).LastChange; in.Reason != "refused" || in.FirstProbe == nil {
			t.Errorf("%s: got %+v, want refused, and the first probe", id, in)
		}
		if !hasEvent(n, "target_down", id+" is down: ") {
			t.Errorf("%s: got an event without a reason", id)
		}
	}
}

// TestWarmBeforeTheFirstAnswer checks that the first snapshot has the health status of the previous
// run.
func TestWarmBeforeTheFirstAnswer(t *testing.T) {
	t.Parallel()
	a, _ := twoTargets(t)
	w := newNodeDir(t, probed(a.port(), ""))
	n := w.start(t, nil)
	a.down()
	wait(t, "the answer moves", func() bool { return addrs(t, n, "shop.gtm.test.") == "127.0.0.3" })
	stop(t, n)
	o := w.options(t)
	var first *snapshot.Live
	o.Test.Published = func(prev, l *snapshot.Live) {
		if prev == nil {
			first = l
		}
	}
	next := must[*node.Node](t)(node.New(o))
	defer stop(t, next)
	if err := next.Start(); err != nil {
		t.Fatal(err)
	}
	if got := first.Health("shop/a").String(); got != "down" {
		t.Errorf("first snapshot: shop/a is %s, want down", got)
	}
	stop(t, next)
	a.up(t)
}

// TestEverythingDown checks that if all endpoints are down, the enabled ones are returned and the
// problem is reported. Disabled ones are never returned.
func TestEverythingDown(t *testing.T) {
	t.Parallel()
	a, b := twoTargets(t)
	a.down()
	b.down()
	w := newNodeDir(t, strings.Replace(probed(a.port(), ""), "{name: b, target: 127.0.0.3}", "{name: b, target: 127.0.0.3}\n      - {name: c, target: 127.0.0.4, endpointStatus: Disabled}", 1))
	n := w.start(t, nil)
	wait(t, "both are down", func() bool {
		return targetHealth(t, n, "shop/a").Verdict == "down" && targetHealth(t, n, "shop/b").Verdict == "down"
	})
	if got := addrs(t, n, "shop.gtm.test."); got != "127.0.0.2" {
		t.Errorf("all down: got %s, want 127.0.0.2", got)
	}
	var p api.Profile
	get(t, n, "GET", "/v1/profiles/shop", &p)
	if p.Serving != "bestEffort" || p.MonitorStatus != "Degraded" || !strings.Contains(p.Why, "0 of 3 endpoints are available") {
		t.Errorf("profile: got %s, %s, %q", p.Serving, p.MonitorStatus, p.Why)
	}
	s := status(t, n)
	if len(s.Problems) == 0 || s.Problems[0].Code != "serving_best_effort" || s.Problems[0].Severity != "critical" {
		t.Errorf("status: got %v, want serving_best_effort first", s.Problems)
	}
	if !hasEvent(n, "profile_bestEffort", "shop") {
		t.Errorf("events: got %v, want profile_bestEffort", kinds(n))
	}
	a.up(t)
	b.up(t)
}

// TestManualFailback: a recovered target waits for an operator's release.
func TestManualFailback(t *testing.T) {
	t.Parallel()
	a, _ := twoTargets(t)
	n := newNodeDir(t, probed(a.port(), ", failback: manual")).start(t, nil)
	wait(t, "up", verdictIs(t, n, "shop/a", "up"))
	release := func(id string) (out api.Released, code int) {
		code = get(t, n, "POST", "/v1/health/"+url.PathEscape(id)+"/release", &out)
		return out, code
	}
	if out, code := release("shop/a"); code != 200 || out.Outcome != "unchanged" {
		t.Errorf("release of what is up: got %d, %+v", code, out)
	}
	a.down()
	wait(t, "down", verdictIs(t, n, "shop/a", "down"))
	a.up(t)
	wait(t, "it waits for release", func() bool { return targetHealth(t, n, "shop/a").AwaitsRelease })
	if got := addrs(t, n, "shop.gtm.test."); got != "127.0.0.3" {
		t.Errorf("before the release: got %s, want 127.0.0.3", got)
	}
	if out, code := release("shop/a"); code != 200 || out.Outcome != "up" || out.Node != "a-1" {
		t.Errorf("release: got %d, %+v, want up", code, out)
	}
	wait(t, "the answer returns", func() bool { return addrs(t, n, "shop.gtm.test.") == "127.0.0.2" })
	if !hasEvent(n, "target_released", "shop/a") {
		t.Errorf("events: got %v, want target_released", kinds(n))
	}
	a.down()
	wait(t, "down again", verdictIs(t, n, "shop/a", "down"))
	if out, code := release("shop/a"); code != 200 || out.Outcome != "waiting" {
		t.Errorf("release of what fails: got %d, %+v, want waiting", code, out)
	}
	a.up(t)
	wait(t, "it returns by itself", verdictIs(t, n, "shop/a", "up"))
	if _, code := release("shop/nobody"); code != 404 {
		t.Errorf("release of nobody: got %d, want 404", code)
	}
}

// TestInitialWait checks that an endpoint is in DNS before its first health status, as in Azure,
// unless it is configured to wait.
func TestInitialWait(t *testing.T) {
	t.Parallel()
	answer := make(chan struct{})
	var once sync.Once
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-answer:
		case <-r.Context().Done():
		}
	}))
	defer s.Close()
	defer once.Do(func() { close(answer) })
	u := must[*url.URL](t)(url.Parse(s.URL))
	profile := func(name, initial string) string {
		return `
  - name: ` + name + `
    trafficRoutingMethod: Priority
    monitorConfig: {protocol: HTTP, port: ` + u.Port() + `, intervalInSeconds: 10, timeoutInSeconds: 10, initial: ` + initial + `}
    endpoints:
      - {name: a, target: 127.0.0.1}
      - {name: b, target: 192.0.2.2, alwaysServe: Enabled}
`
	}
	n := newNodeDir(t, head+"profiles:"+profile("waits", "wait")+profile("serves", "serve")).start(t, nil)
	if a, b := addrs(t, n, "waits.gtm.test."), addrs(t, n, "serves.gtm.test."); a != "192.0.2.2" || b != "127.0.0.1" {
		t.Errorf("before a verdict: got %s and %s, want 192.0.2.2 and 127.0.0.1", a, b)
	}
	once.Do(func() { close(answer) })
	wait(t, "the verdict", func() bool { return addrs(t, n, "waits.gtm.test.") == "127.0.0.1" })
}

// TestDeadPrimary checks that a dead first endpoint ranks behind a live one after the first probes,
// before it is marked down. Without fast probes, that state lasts long enough to be seen.
func TestDeadPrimary(t *testing.T) {
	t.Parallel()
	alive := newTarget(t, "127.0.0.2")
	n := newNodeDir(t, head+`
profiles:
  - name: shop
    trafficRoutingMethod: Priority
    monitorConfig: {protocol: TCP, port: `+alive.port()+`, fastInterval: off}
    endpoints: [{name: dead, target: 127.0.0.99}, {name: alive, target: 127.0.0.2}]
  - name: dark
    trafficRoutingMethod: Priority
    monitorConfig: {protocol: TCP, port: `+alive.port()+`, fastInterval: off}
    endpoints: [{name: first, target: 127.0.0.98}, {name: second, target: 127.0.0.99}]
`).start(t, nil)
	wait(t, "the living one is answered", func() bool { return addrs(t, n, "shop.gtm.test.") == "127.0.0.2" })
	if h := targetHealth(t, n, "shop/dead"); h.Verdict != "unchecked" || h.Reason != "refused" {
		t.Errorf("the dead one: got %s, %s, want unchecked, refused", h.Verdict, h.Reason)
	}
	for _, id := range []string{"dark/first", "dark/second"} {
		wait(t, id+" has failed", func() bool { return targetHealth(t, n, id).Reason == "refused" })
	}
	if got := addrs(t, n, "dark.gtm.test."); got != "127.0.0.98" {
		t.Errorf("nobody has succeeded: got %s, want the first all the same", got)
	}
}

// TestDeadResolver: a name that cannot be looked up is unknown, never
// down.
func TestDeadResolver(t *testing.T) {
	t.Parallel()
	n := newNodeDir(t, head+`
profiles:
  - name: shop
    trafficRoutingMethod: Priority
    monitorConfig: {protocol: TCP, port: 80, intervalInSeconds: 1, timeoutInSeconds: 1, toleratedNumberOfFailures: 0}
    endpoints: [{name: a, target: a.example.net}]
`).start(t, nil)
	wait(t, "three probes", func() bool {
		p := targetHealth(t, n, "shop/a").LastProbe
		return p != nil && !p.OK
	})
	h := targetHealth(t, n, "shop/a")
	if h.Verdict != "unchecked" || !strings.HasPrefix(h.LastProbe.Reason, "resolve") && !strings.HasPrefix(h.LastProbe.Reason, "dns") {
		t.Errorf("got verdict %s, last probe %+v, want unchecked for a lookup", h.Verdict, h.LastProbe)
	}
	if got := addrs(t, n, "shop.gtm.test."); got != "a.example.net." {
		t.Errorf("answer: got %s, want a.example.net.", got)
	}
	if hasEvent(n, "target_down", "") {
		t.Errorf("events: got %v, want no target_down", kinds(n))
	}
}

// TestMissingName checks that a target whose name is missing or has no address is down, with that
// reason in health, status and events. A resolver failure does not mark it down.
func TestMissingName(t *testing.T) {
	t.Parallel()
	a, _ := twoTargets(t)
	fake := newFakeDNS(t, func(name, rrtype string) dnstest.Answer {
		switch {
		case strings.HasPrefix(name, "gone."):
			return dnstest.Answer{Rcode: "NXDOMAIN"}
		case strings.HasPrefix(name, "broken."):
			return dnstest.Answer{Rcode: "SERVFAIL"}
		case strings.HasPrefix(name, "here.") && rrtype == "A":
			return dnstest.Answer{Answer: []string{name + " 60 IN A 127.0.0.2"}}
		}
		return dnstest.Answer{}
	})
	n := newNodeDir(t, head+`
profiles:
  - name: shop
    trafficRoutingMethod: Priority
    monitorConfig: {protocol: TCP, port: `+a.port()+`, intervalInSeconds: 1, timeoutInSeconds: 1, toleratedNumberOfFailures: 1}
    endpoints:
      - {name: gone, target: gone.example.net}
      - {name: empty, target: empty.example.net}
      - {name: here, target: here.example.net}
      - {name: broken, target: broken.example.net}
  - name: fixed
    trafficRoutingMethod: Priority
    endpoints: [{name: gone, target: gone.example.net, alwaysServe: Enabled}]
`).start(t, func(o *node.Options) { o.Config.Resolver.Servers = []netip.AddrPort{fake.Addr()} })
	for id, want := range map[string]string{"shop/gone": "down nxdomain", "shop/empty": "down nodata", "shop/here": "up ok"} {
		wait(t, id+" is "+want, func() bool {
			h := targetHealth(t, n, id)
			return h.Verdict+" "+h.Reason == want
		})
	}
	wait(t, "the broken one has been probed", func() bool { return targetHealth(t, n, "shop/broken").LastProbe != nil })
	if h := targetHealth(t, n, "shop/broken"); h.Verdict != "unchecked" || h.LastProbe.Reason != "dns_failure" {
		t.Errorf("resolver fails: got %s, %+v, want unchecked, dns_failure", h.Verdict, h.LastProbe)
	}
	if r := ask(t, n, "shop.gtm.test.", dnswire.TypeA); len(r.Answer) != 1 || r.Answer[0].Target != "here.example.net." {
		t.Errorf("got %+v, want a CNAME for here.example.net.", r.Answer)
	}
	s := status(t, n)
	if got := problem(s, "target_down"); !strings.Contains(got, "(nodata)") && !strings.Contains(got, "(nxdomain)") {
		t.Errorf("status: got %q, want the reason", got)
	}
	if got := problem(s, "name_missing"); !strings.Contains(got, "fixed/gone") || !strings.Contains(got, "NXDOMAIN") {
		t.Errorf("status: got %q, want that fixed/gone leads nowhere", got)
	}
	if !hasEvent(n, "target_down", "NXDOMAIN") {
		t.Errorf("events: got %v, want a target_down that says NXDOMAIN", kinds(n))
	}
}

// TestDoubtfulResolver checks that a resolver that denies every name causes no failover, and is
// reported in status.
func TestDoubtfulResolver(t *testing.T) {
	t.Parallel()
	a, _ := twoTargets(t)
	fake := newFakeDNS(t, func(string, string) dnstest.Answer { return dnstest.Answer{Rcode: "NXDOMAIN"} })
	n := newNodeDir(t, head+`
profiles:
  - name: shop
    trafficRoutingMethod: Priority
    monitorConfig: {protocol: TCP, port: `+a.port()+`, intervalInSeconds: 1, timeoutInSeconds: 1, toleratedNumberOfFailures: 0}
    endpoints:
      - {name: a, target: a.example.net}
      - {name: b, target: b.example.net}
`).start(t, func(o *node.Options) { o.Config.Resolver.Servers = []netip.AddrPort{fake.Addr()} })
	wait(t, "status doubts the resolver for both", func() bool {
		return strings.Contains(problem(status(t, n), "resolver_doubtful"), "negative answers for 2 names")
	})
	for _, id := range []string{"shop/a", "shop/b"} {
		wait(t, id+" has been probed", func() bool { return targetHealth(t, n, id).LastProbe != nil })
		if h := targetHealth(t, n, id); h.Verdict != "unchecked" || h.LastProbe.Reason != "dns_failure" {
			t.Errorf("%s: got %s, %+v, want unchecked, dns_failure", id, h.Verdict, h.LastProbe)
		}
	}
}

// TestFlattenedNames checks that answers follow a name's addresses, that an endpoint without
// addresses is withdrawn, and that addresses survive a dead resolver.
func TestFlattenedNames(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	var address atomic.Value
	address.Store("")
	fake := newFakeDNS(t, func(_, rrtype string) dnstest.Answer {
		switch ip := address.Load().(string); {
		case ip == "":
			return dnstest.Answer{Rcode: "SERVFAIL"}
		case rrtype == "A":
			return dnstest.Answer{Answer: []string{"a.example.net. 1 IN A " + ip}}
		}
		return dnstest.Answer{}
	})
	n := newNodeDir(t, head+`
profiles:
  - name: shop
    trafficRoutingMethod: Priority
    flatten: true
    endpoints:
      - {name: a, target: a.example.net, alwaysServe: Enabled}
      - {name: b, target: 192.0.2.99, alwaysServe: Enabled}
`).start(t, func(o *node.Options) { o.Config.Resolver.Servers = []netip.AddrPort{fake.Addr()} })
	if got := addrs(t, n, "shop.gtm.test."); got != "192.0.2.99" {
		t.Errorf("name not resolved: got %s, want 192.0.2.99", got)
	}
	var p api.Profile
	get(t, n, "GET", "/v1/profiles/shop", &p)
	if e := p.Endpoints[0]; e.Tier != "off" || e.MonitorStatus != "Stopped" || e.Why != "no address is known for it" {
		t.Errorf("name not resolved: got %+v", e)
	}
	for _, ip := range []string{"192.0.2.1", "192.0.2.2"} {
		address.Store(ip)
		wait(t, "the answer is "+ip, func() bool {
			n.Observe.Names.Resolver().Refresh("a.example.net.")
			return addrs(t, n, "shop.gtm.test.") == ip
		})
	}
	address.Store("")
	wait(t, "the address is stale", func() bool {
		n.Observe.Names.Resolver().Refresh("a.example.net.")
		return n.State.Publisher.Load().Addresses["a.example.net."].Stale
	})
	if got := addrs(t, n, "shop.gtm.test."); got != "192.0.2.2" {
		t.Errorf("resolver dead: got %s, want 192.0.2.2, stale", got)
	}
}

// TestProbeNow checks that an on-demand probe returns its details and changes no answer.
func TestProbeNow(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Region", "a")
		w.WriteHeader(503)
		_, _ = w.Write([]byte("closed today"))
	}))
	defer s.Close()
	u := must[*url.URL](t)(url.Parse(s.URL))
	n := newNodeDir(t, head+`
profiles:
  - name: shop
    trafficRoutingMethod: Priority
    monitorConfig: {protocol: HTTP, port: `+u.Port()+`, path: /status, intervalInSeconds: 600, timeoutInSeconds: 5}
    endpoints: [{name: a, target: 127.0.0.1}]
`).start(t, nil)
	var r api.ProbeReport
	if code := get(t, n, "POST", "/v1/health/shop%2Fa/probe", &r); code != 200 {
		t.Fatalf("status: got %d", code)
	}
	if r.Result.OK || r.Result.Reason != "status" || r.Body != "closed today" || !strings.Contains(r.Request, "GET /status HTTP/1.1") ||
		!slices.Contains(r.Header, "X-Region: a") || r.Address != u.Host || r.Node != "a-1" || !strings.Contains(r.Text, "503") {
		t.Errorf("got %+v", r)
	}
	if code := get(t, n, "POST", "/v1/health/nobody/probe", nil); code != 404 {
		t.Errorf("nobody: got %d, want 404", code)
	}
}

// TestMismatches checks that status reports overrides that send clients to a failed target or keep
// them from a healthy one, with the author and the command to undo them.
func TestMismatches(t *testing.T) {
	t.Parallel()
	a, _ := twoTargets(t)
	n := newNodeDir(t, probed(a.port(), "")).start(t, nil)
	wait(t, "both are up", func() bool {
		return targetHealth(t, n, "shop/a").Verdict == "up" && targetHealth(t, n, "shop/b").Verdict == "up"
	})
	order := func(object string, p intent.Property, text string) {
		t.Helper()
		s := api.Switch{Object: object, Property: string(p), Text: text, Reset: text == ""}
		must[api.Change](t)(n.Declare.Overrides.Switch(t.Context(), []api.Switch{s}, operatorTerms()))
	}
	says := func(code, severity string, texts ...string) {
		t.Helper()
		wait(t, code+" in status", func() bool {
			s := status(t, n)
			for _, p := range s.Problems {
				if p.Code == code && p.Severity == severity && s.OK == (severity == "info") {
					return !containsNot(p.Text, texts)
				}
			}
			return false
		})
	}
	order("endpoint/shop/b", intent.EndpointStatus, "Disabled")
	says("switched_off", "info", "endpoint shop/b is disabled by alice", "meridian endpoint enable shop/b")
	order("endpoint/shop/b", intent.EndpointStatus, "")
	order("target/shop/a", intent.Verdict, "up")
	says("verdict_forced", "info", "shop/a is forced up by alice")
	a.down()
	says("verdict_forced", "critical", "its probes fail, but clients are still sent there", "meridian health force shop/a auto")
	order("target/shop/a", intent.Verdict, "")
	// Status shows probe results before the health status changes. Without this wait, "up" below
	// could be the old status, and the freeze would hold "down".
	wait(t, "a is out", func() bool { return addrs(t, n, "shop.gtm.test.") != "127.0.0.2" })
	a.up(t)
	wait(t, "a is up", func() bool {
		return targetHealth(t, n, "shop/a").Verdict == "up" && addrs(t, n, "shop.gtm.test.") == "127.0.0.2"
	})
	order(string(intent.ServiceObject), intent.Frozen, snapshot.True)
	a.down()
	says("down_unconfirmed", "critical", "shop/a is down, but clients are still sent there", "meridian freeze --off")
	order(string(intent.ServiceObject), intent.Frozen, "")
	a.up(t)
}

func containsNot(text string, parts []string) bool {
	for _, part := range parts {
		if !strings.Contains(text, part) {
			return true
		}
	}
	return false
}

// TestReleaseEverywhere checks that a release at one node restores a target, although a quorum
// decides its health.
func TestReleaseEverywhere(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	a := newTarget(t, "127.0.0.53")
	list := threeRegions()
	for _, r := range list {
		r.roles = "dns, probe"
	}
	c := startRegions(t, strings.Replace(threePlaces, "safety:", `  - name: shop
    trafficRoutingMethod: Priority
    monitorConfig: {protocol: TCP, port: `+a.port()+`, intervalInSeconds: 1, timeoutInSeconds: 1, toleratedNumberOfFailures: 0, failback: manual}
    endpoints: [{name: a, target: 127.0.0.53}]
safety:`, 1), list)
	everywhere := func(verdict string, waiting bool) {
		t.Helper()
		for _, r := range c.list {
			wait(t, verdict+" at "+r.name, func() bool {
				for _, h := range must[api.Health](t)(r.Node.API.Views.Health(t.Context())).Targets {
					if h.ID == "shop/a" {
						return h.Verdict == verdict && h.AwaitsRelease == waiting
					}
				}
				return false
			})
		}
	}
	everywhere("up", false)
	a.down()
	for _, r := range c.list { // each node's own probes must have seen it
		wait(t, "down for "+r.name, func() bool {
			return slices.ContainsFunc(r.Observe.Observer.Prober().Verdicts(), func(v healthprobe.Verdict) bool { return v.Target == "shop/a" && v.Health == routing.Down })
		})
	}
	a.up(t)
	everywhere("down", true)
	if got := must[api.Released](t)(c.list[1].Node.API.Views.Release(t.Context(), "shop/a")); got.Outcome != "up" {
		t.Errorf("release: got %+v, want up", got)
	}
	everywhere("up", false)
}

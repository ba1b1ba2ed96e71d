package integration

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/gateway"
	"meridian/internal/testing/dnstest"
	"meridian/internal/testing/kubetest"
	"meridian/internal/testing/longtest"
	"meridian/node"
)

// crash stops a node without telling the others.
func (r *member) crash(t *testing.T) {
	t.Helper()
	r.Base.Group.Cancel()
	r.Declare.Plans.Close(t.Context())
	if err := r.Base.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	r.Node = nil
}

func (r *member) awaitReady(t *testing.T) {
	t.Helper()
	if !poller.Poll(func() bool { return r.Base.Records.Complete() && r.API.Views.Ready().Ready }) {
		t.Fatalf("%s is not ready after %v (records complete: %t, reasons: %q). Its log:\n%s",
			r.name, patience, r.Base.Records.Complete(), r.API.Views.Ready().Reasons, r.files.log.String())
	}
	r.State.Reporter.Send()
}

func (r *member) statusPath(t *testing.T) int {
	t.Helper()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	res := must[*http.Response](t)(client.Get("http://" + r.Serve.Edge.GatewayAddrs()[0].String() + gateway.StatusPath))
	res.Body.Close()
	return res.StatusCode
}

func (r *member) refusesQueries(t *testing.T) bool {
	t.Helper()
	const rcodeRefused = 5
	reply := must[[]byte](t)(dnstest.TCP(r.DNSAddrs()[0], must[[]byte](t)(dnstest.Query("SOA gtm.test")), patience))
	return reply[3]&0xf == rcodeRefused
}

func (c *regionSet) awaitAside(t *testing.T, r *member, why string) {
	t.Helper()
	for _, at := range c.list {
		wait(t, at.name+" to report that "+why, func() bool {
			return strings.Contains(problem(must[api.Status](t)(at.API.Views.Status(t.Context())), "node_not_ready"), r.name+" stands aside because "+why)
		})
	}
	if r.API.Views.Ready().Ready {
		t.Errorf("%s is ready although %s", r.name, why)
	}
}

// A primary that is rebuilt from its first image never serves or commits that document.
func TestRebuiltPrimary(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, ownGateways, withGateways(threeRegions()))
	c.awaitReachable(t)
	us, eu := c.list[0], c.list[1]
	us.files.write(t, "service.yaml", ownGateways+`apis: [{name: a, path: /, serviceUrl: "http://127.0.0.1:9", subscriptionRequired: true}]`)
	for _, r := range c.list {
		wait(t, "the second plan", func() bool { return r.seq() == 2 })
		r.awaitReady(t)
	}
	want := eu.State.Publisher.Load().Version.Hash
	us.crash(t)
	os.RemoveAll(us.files.path("data"))
	us.files.write(t, "service.yaml", ownGateways)
	us.edit = func(o *node.Options) { o.Config.Cluster.Join = []string{eu.Base.Members.Cluster().GossipAddr()} }
	c.up(t, us)
	wait(t, "the rebuilt node to serve", func() bool {
		status, _, _ := us.visit(t, "contoso.gtm.test")
		if status < 400 || !us.refusesQueries(t) && us.seq() < 2 {
			t.Fatalf("got status %d or a DNS answer from the old document", status)
		}
		return status == 401 && us.API.Views.Ready().Ready
	})
	wait(t, "the rebuilt node to be the primary", func() bool { return eu.Declare.Plans.Role.Primary() == us.Base.Members.ID() && eu.term() == 2 })
	must[api.AnswerChanges](t)(us.Reload(t.Context()))
	if got := us.State.Publisher.Load().Version.Hash; got != want {
		t.Errorf("got plan %s, want the cluster's plan %s", got, want)
	}
	eu.awaitNoSuspects(t)
	must[api.Change](t)(eu.API.Views.ForgetNode(t.Context(), us.name, operatorTerms()))
	if dir := eu.Base.Members.Directory(); len(dir.Nodes()) != 3 || len(dir.Replaced(us.name)) != 0 {
		t.Errorf("got %v, want only the old identity to be forgotten", dir)
	}
}

// With cluster.existing, a rebuilt primary that is alone waits for the cluster's plan.
func TestRebuiltPrimaryAlone(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, ownGateways, withGateways(threeRegions()[:2]))
	us, eu := c.list[0], c.list[1]
	us.files.write(t, "service.yaml", ownGateways+`apis: [{name: a, path: /, serviceUrl: "http://127.0.0.1:9", subscriptionRequired: true}]`)
	c.awaitPlan(t, 2)
	c.down(t, eu, us)
	os.RemoveAll(us.files.path("data"))
	us.files.write(t, "service.yaml", ownGateways)
	us.edit = func(o *node.Options) { o.Config.Cluster.Existing = true }
	c.up(t, us)
	started := time.Now()
	wait(t, "the time after which a new cluster has its first plan", func() bool {
		if status, _, _ := us.visit(t, "contoso.gtm.test"); status != 503 || !us.refusesQueries(t) || us.term() != 0 {
			t.Fatalf("got status %d and term %d, want 503, refused queries and no committed plan", status, us.term())
		}
		return time.Since(started) > 5*time.Second
	})
	c.up(t, eu)
	wait(t, "the rebuilt node to serve", func() bool {
		status, _, _ := us.visit(t, "contoso.gtm.test")
		if status < 400 {
			t.Fatalf("got status %d from the old document", status)
		}
		return status == 401 && us.API.Views.Ready().Ready
	})
}

// A node that cannot apply the newest plan relays and refuses until it is the last one.
func TestOutdatedNode(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, ownGateways, withGateways(threeRegions()[:2]))
	us, eu := c.list[0], c.list[1]
	c.down(t, eu)
	must[api.Change](t)(us.Declare.Secrets.SetSecret(t.Context(), "partner", []byte("one"), operatorTerms()))
	us.files.write(t, "service.yaml", ownGateways+`namedValues: [{name: partner, secret: partner}]`)
	wait(t, "the second plan", func() bool { return us.seq() == 2 })
	eu.files.write(t, "secrets.key", randomKey())
	c.up(t, eu)
	c.awaitAside(t, eu, "it has plan 1.1")
	wait(t, "the withdrawal", func() bool { return us.State.Publisher.Load().Leaving(eu.name) })
	wait(t, "a relayed request", func() bool {
		_, body, _ := eu.visit(t, "contoso.gtm.test")
		if body == eu.name {
			t.Fatal("a request was served from the outdated plan")
		}
		return body == us.name
	})
	if status := eu.statusPath(t); status != 503 || !eu.refusesQueries(t) {
		t.Errorf("got status %d, want 503 and refused queries", status)
	}
	c.down(t, us)
	wait(t, "the last node to serve", func() bool { return eu.statusPath(t) == 200 && !eu.refusesQueries(t) })
}

func TestNotReadyWithoutSigningKey(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, threePlaces+dnssecOn, threeRegions()[:2])
	eu := c.list[1]
	c.down(t, eu)
	eu.files.write(t, "secrets.key", randomKey())
	c.up(t, eu)
	c.awaitAside(t, eu, "it cannot sign")
}

func TestNotReadyWithoutPods(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	k, list := kubetest.New(t), withGateways(threeRegions()[:2])
	k.Put("services", "shop", "web", `{"spec":{"ports":[{"port":80}]}}`)
	old, pod := list[0], list[1]
	pod.location, pod.display = old.location, old.display
	for _, r := range list {
		r.edit = func(o *node.Options) { o.Config.Gateway.Kubeconfig = k.Kubeconfig }
	}
	c := startRegions(t, ownGateways+`backends: [{name: web, url: "http://web.shop", resolve: kubernetes}]`, list)
	old.awaitReady(t)
	c.down(t, pod)
	k.Fail(http.StatusForbidden)
	c.up(t, pod)
	c.awaitAside(t, pod, "it has not listed the pods")
	if status := pod.statusPath(t); status != 503 || pod.refusesQueries(t) {
		t.Errorf("got status %d, want 503 and a working name server", status)
	}
	k.Fail(0)
	pod.awaitReady(t)
}

func TestDamagedIdentityRejoins(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, threePlaces, threeRegions()[:2])
	us, eu := c.list[0], c.list[1]
	c.down(t, eu)
	for _, path := range must[[]string](t)(filepath.Glob(eu.files.path("data/identity.*"))) {
		os.WriteFile(path, []byte("broken"), 0o600)
	}
	us.mustSetDisabled(t, "japaneast", true)
	c.up(t, eu)
	eu.awaitReady(t)
	wait(t, "the override", func() bool { return eu.State.Publisher.Load().Assess("japaneast").OutOfService() })
	id := eu.Base.Members.ID()
	c.down(t, eu)
	if c.up(t, eu); eu.Base.Members.ID() != id {
		t.Error("the new identity was not saved")
	}
}

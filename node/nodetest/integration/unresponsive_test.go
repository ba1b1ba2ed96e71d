package integration

import (
	"encoding/json"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/testing/longtest"
	"meridian/internal/testing/porttest"
	"meridian/node"
)

// TestUnresponsiveIsReported checks that a backend without a breaker that refuses all requests for
// 10 s is reported on other nodes, with its last error, until it recovers.
func TestUnresponsiveIsReported(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	addr := porttest.Reserve(t, "127.0.0.1").String()
	service := ownGateways + `
backends: [{name: Lone, url: "http://` + addr + `"}]
apis: [{name: lone, path: /page, backend: Lone}]
`
	list := withGateways(threeRegions())
	for _, r := range list {
		r.edit = func(o *node.Options) {
			o.Config.Gateway.AllowedBackends = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
		}
	}
	c := startRegions(t, service, list)
	c.awaitReachable(t)
	eu, jp := c.list[1], c.list[2]
	out := func(m *member) string {
		return problem(must[api.Status](t)(m.Node.API.Views.Status(t.Context())), "backends_out")
	}
	for range 2 {
		jp.visit(t, "contoso.gtm.test")
	}
	if got := out(jp); got != "" {
		t.Errorf("at once: got %q", got)
	}
	later := time.Now().Add(10 * time.Second)
	if got := jp.Serve.Inspector.Unresponsive(later); len(got["jp-1"]) != 1 || len(got["us-1"])+len(got["eu-1"]) != 0 {
		t.Errorf("10 s later: got %+v, want one at jp-1", got)
	}
	jp.State.Reporter.Sending.Lock() // the test writes the next report
	unlock := sync.OnceFunc(jp.State.Reporter.Sending.Unlock)
	t.Cleanup(unlock)
	r := jp.State.Reporter.Build()
	r.Unresponsive = jp.Serve.Inspector.OwnUnresponsive(later)
	if err := jp.Base.Reports.Any.CommitOwn(string(jp.Base.Members.ID()), must[[]byte](t)(json.Marshal(r))); err != nil {
		t.Fatal(err)
	}
	wait(t, "the word of jp-1", func() bool { return out(eu) != "" })
	want := "backend Lone is not responding at jp-1 (japaneast): Lone has not responded to any of 2 attempts since "
	if got := out(eu); !strings.HasPrefix(got, want) || !strings.Contains(got, " (last tried 1") || !strings.HasSuffix(got, "connection refused") || strings.Count(got, "connecting") != 1 {
		t.Errorf("eu-1 says %q", got)
	}
	unlock()
	alive := startBackendAt(t, addr, "alive", 200)
	t.Cleanup(alive.Close)
	jp.visit(t, "contoso.gtm.test")
	if got := jp.Serve.Inspector.OwnUnresponsive(later); got != nil {
		t.Errorf("after an answer: got %+v", got)
	}
	wait(t, "the all clear", func() bool { return out(eu) == "" })
}

package integration

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/testing/longtest"
	"meridian/node"
	"meridian/node/state/snapshot"
)

// openAt lists the backend, state and node of each breaker that is not closed. It also returns the
// state of the given node's report.
func (r *member) openAt(t *testing.T, of string) (open string, news api.BreakerNews) {
	t.Helper()
	all := must[api.Breakers](t)(r.Node.Serve.Inspector.Breakers(t.Context()))
	var words []string
	for _, b := range all.Breakers {
		words = append(words, fmt.Sprintf("%s/%s/%s/%v", b.Backend, b.Breaker.State, b.Node, b.Disabled))
	}
	for _, n := range all.Nodes {
		if n.Node == of {
			news = n
		}
	}
	return strings.Join(words, " "), news
}

// TestBreakersAreReported checks that all nodes learn of an open breaker within a second, with its
// cause and last error, and that only its gateway logs an event. It also covers stale reports and
// operator overrides.
func TestBreakersAreReported(t *testing.T) {
	longtest.MarkUnlessRace(t)
	bad := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }))
	t.Cleanup(bad.Close)
	service := ownGateways + `
backends:
  - name: bad
    url: "` + bad.URL + `"
    circuitBreaker: {rules: [{name: r, tripDuration: PT10M, failureCondition: {count: 2, interval: PT5M, statusCodeRanges: [{min: 500, max: 599}]}}]}
  - {name: other, url: "` + bad.URL + `"}
apis: [{name: bad, path: /page, backend: bad}]
`
	list := withGateways(threeRegions())
	for _, r := range list {
		r.edit = func(o *node.Options) {
			o.Config.Gateway.AllowedBackends = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
		}
	}
	c := startRegions(t, service, list)
	c.awaitReachable(t)
	us, eu, jp := c.list[0], c.list[1], c.list[2]
	for _, r := range c.list {
		if open, news := r.openAt(t, "jp-1"); open != "" || news.Location != "japaneast" {
			t.Errorf("%s: got %q, %+v, want nothing open and news of jp-1", r.name, open, news)
		}
	}
	known := func(want string) {
		t.Helper()
		for _, r := range []*member{us, eu} {
			wait(t, "open at "+r.name+": "+want, func() bool {
				open, _ := r.openAt(t, "jp-1")
				return open == want
			})
		}
	}
	promptly(t, "the others knew", func() time.Duration {
		sendFailingRequest(t, jp)
		start := time.Now()
		sendFailingRequest(t, jp)
		known("bad/open/jp-1/false")
		return time.Since(start)
	}, func() {
		reset := []api.Switch{{Object: "backend/bad", Property: "breaker", Text: "closed", For: 2 * time.Second}}
		must[api.Change](t)(us.Node.Declare.Overrides.Switch(t.Context(), reset, operatorTerms()))
		known("")
	})
	all := must[api.Breakers](t)(us.Node.Serve.Inspector.Breakers(t.Context()))
	if b := all.Breakers[0].Breaker; b.Cause != "2 failures in 5m0s" || b.LastError == nil || b.LastError.Status != 503 || b.Until == nil || b.Since == nil {
		t.Errorf("got %+v %+v, want cause, last error and times", b, b.LastError)
	}
	if !hasEvent(jp.Node, "breaker_open", "bad") || hasEvent(us.Node, "breaker_open", "bad") || hasEvent(eu.Node, "breaker_open", "bad") {
		t.Errorf("events: got %v, %v and %v, want one, at jp-1", kinds(jp.Node), kinds(us.Node), kinds(eu.Node))
	}
	must[api.Change](t)(us.Node.Declare.Overrides.Switch(t.Context(), []api.Switch{{Object: "backend/other", Property: "backendStatus", Text: snapshot.Disabled}}, operatorTerms()))
	wait(t, "what the operator said", func() bool {
		open, _ := eu.openAt(t, "jp-1")
		return open == "bad/open/jp-1/false other/closed/jp-1/true other/closed/eu-1/true other/closed/us-1/true"
	})
	jp.State.Reporter.Sending.Lock() // blocks further reports
	t.Cleanup(jp.State.Reporter.Sending.Unlock)
	wait(t, "the news of jp-1 to grow old", func() bool {
		open, news := us.openAt(t, "jp-1")
		if !strings.Contains(open, "bad/open/jp-1/false") || news.At == nil {
			t.Fatalf("got %q, %+v after jp-1 fell silent, want what it said last", open, news)
		}
		return news.AgeSeconds > 1.5
	})
}

// sendFailingRequest sends the node's gateway a request that its backend fails.
func sendFailingRequest(t *testing.T, r *member) {
	t.Helper()
	if status, body, header := r.visit(t, "contoso.gtm.test"); status != http.StatusServiceUnavailable || header.Get("Meridian-Reason") != "" {
		t.Fatalf("got %d %q %v, want the backend's 503", status, body, header)
	}
}

package pipeline

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"meridian/gateway/policy"
)

func TestRelayedRequestInvalidates(t *testing.T) {
	cacheSwitch, _ := policy.NewSwitch(policy.Literal{Name: "http-cache", Attributes: map[string]string{"default-ttl": "3600"}})
	testInvalidate(t, policy.Link((*policy.Tree)(nil).WithSwitches([]policy.Switch{cacheSwitch})))
	testInvalidate(t, program(t, `<policies><inbound><http-cache default-ttl="3600" /></inbound></policies>`))
}

func testInvalidate(t *testing.T, caching *policy.Program) {
	s := keyedStage(t)
	var calls atomic.Int32
	s.backend("items", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, calls.Add(1)) }, nil)
	s.config.APIs = append(s.config.APIs, API{
		Name: "items", Path: "/items", Backend: "items", SubscriptionRequired: true,
		Program: caching,
	})
	s.apply()
	const target = "http://api.test/items/1?a=b&subscription-key=all%2Bkey"
	s.ask("GET", target+"1", "")
	for _, tt := range []struct {
		method string
		status int
		calls  int32
	}{{"GET", 200, 1}, {"PUT", 403, 1}, {"PUT", 204, 2}} {
		s.Invalidate(httptest.NewRequest(tt.method, target+"2", nil), &http.Response{StatusCode: tt.status})
		if s.ask("GET", target+"1", ""); calls.Load() != tt.calls {
			t.Errorf("after %s with status %d: got %d backend requests; want %d", tt.method, tt.status, calls.Load(), tt.calls)
		}
	}
}

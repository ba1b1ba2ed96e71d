package pipeline

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"meridian/gateway/policy"
)

// TestPreflight: a browser that asks in advance is answered by <cors> where an
// operation takes what it asks about, and by whoever takes OPTIONS otherwise.
func TestPreflight(t *testing.T) {
	s := newStage(t)
	s.backend("b", says(204, ""), nil)
	shares := program(t, `<policies><inbound><cors><allowed-origins><origin>https://app.test</origin></allowed-origins><allowed-methods><method>PUT</method></allowed-methods></cors></inbound></policies>`)
	nested, problems := policy.Read(policy.Document{Text: []byte(`
		<set-variable name="fails" value="@(context.Request.Headers["Authorization"][0])"/>
		<set-variable name="open" value="@(context.Request.Url.Path.EndsWith("/open"))"/>
		<choose><when condition="@((bool)context.Variables["open"])">
			<return-response><set-status code="401"/></return-response><include-fragment fragment-id="cors"/>
		</when></choose>`)}, policy.ScopeAPI, policy.Options{Fragments: map[string]policy.Document{
		"cors": {Text: []byte(`<cors><allowed-origins><origin>https://app.test</origin></allowed-origins></cors>`)},
	}})
	if nested == nil {
		t.Fatal(problems)
	}
	unreached := program(t, `<choose><when condition="false"><cors><allowed-origins><origin>*</origin></allowed-origins></cors></when></choose>`)
	s.config.APIs = []API{
		{Name: "nested", Path: "/nested", Backend: "b", Program: policy.Link(nested)},
		{Name: "unreached", Path: "/unreached", Backend: "b", Program: unreached},
		{Name: "shop", Path: "/shop", Backend: "b", Program: shares, Operations: []Operation{
			{Name: "put", Method: "PUT", URLTemplate: "/{id}", Program: shares},
			{Name: "own", Method: "OPTIONS", URLTemplate: "/own", Program: shares},
			{Name: "silent", Method: "PUT", URLTemplate: "/a/b"},
		}},
		{Name: "whole", Path: "/whole", Backend: "b", Program: shares},
		{Name: "plain", Path: "/plain", Backend: "b"},
	}
	s.apply()
	for _, tt := range []struct {
		path, origin string
		status       int
		allowed      string
		calls        int
	}{
		{"/shop/7", "https://app.test", 200, "https://app.test", 0},
		{"/shop/7", "https://evil.test", 200, "", 0},
		{"/shop/own", "https://app.test", 204, "", 1},
		{"/shop/a/b", "https://app.test", 404, "", 0},
		{"/shop/a/b/c", "https://app.test", 404, "", 0},
		{"/whole/x", "https://app.test", 200, "https://app.test", 0},
		{"/nested/open", "https://app.test", 200, "https://app.test", 0},
		{"/nested/open", "https://evil.test", 200, "", 0},
		{"/unreached/x", "https://app.test", 204, "", 1},
		{"/plain/x", "https://app.test", 204, "", 1},
	} {
		r := httptest.NewRequest(http.MethodOptions, "http://x.test"+tt.path, http.NoBody)
		r.RequestURI = ""
		r.Header = http.Header{"Origin": {tt.origin}, "Access-Control-Request-Method": {"PUT"}}
		explained := s.Explain(t.Context(), r.Clone(t.Context()), s.o.Arrival(t.Context()))
		resp, err := s.RoundTrip(r)
		status, allowed := 404, ""
		if err == nil {
			status, allowed = resp.StatusCode, resp.Header.Get("Access-Control-Allow-Origin")
			_ = resp.Body.Close()
		}
		got := []any{status, allowed, len(s.asked()), len(explained.Forwards)}
		if diff := cmp.Diff([]any{tt.status, tt.allowed, tt.calls, tt.calls}, got); diff != "" {
			t.Errorf("%s of %s: status, origin allowed, calls, calls explained (-want +got)\n%s", tt.path, tt.origin, diff)
		}
	}
}

func TestForwardedPreflight(t *testing.T) {
	s := newStage(t)
	s.backend("b", says(204, ""), nil)
	withSwitch := func(l policy.Literal) *policy.Program {
		one, problems := policy.NewSwitch(l)
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		return policy.Link((*policy.Tree)(nil).WithSwitches([]policy.Switch{one}))
	}
	filter := func(action string) *policy.Program {
		return withSwitch(policy.Literal{
			Name: "ip-filter", Attributes: map[string]string{"action": action}, Children: []policy.Literal{{Name: "address", Text: "::2"}},
		})
	}
	cors := withSwitch(policy.Literal{Name: "cors", Children: []policy.Literal{
		{Name: "allowed-origins", Children: []policy.Literal{{Name: "origin", Text: "*"}}},
	}})
	onlyForPut := program(t, `<choose><when condition="@(context.Request.Method == &quot;PUT&quot;)">
		<return-response><set-status code="401"/></return-response></when></choose>`)
	put := func(name string, p *policy.Program) Operation {
		return Operation{Name: name, Method: "PUT", URLTemplate: "/" + name, Program: p}
	}
	operations := []Operation{
		put("open", nil), put("admitted", filter("forbid")), put("filtered", filter("allow")), put("cors", cors), put("policy", onlyForPut),
	}
	s.config.APIs = []API{
		{Name: "on", Path: "/on", Backend: "b", Operations: operations, ForwardsPreflights: true},
		{Name: "off", Path: "/off", Backend: "b", Operations: operations},
		{Name: "key", Path: "/key", Backend: "b", Operations: operations, ForwardsPreflights: true, SubscriptionRequired: true},
	}
	s.apply()
	for _, tt := range []struct {
		path, announced, body string
		status                int
	}{
		{"/on/open", "PUT", "", 204},
		{"/on/admitted", "PUT", "", 204},
		{"/on/cors", "PUT", "", 200},
		{"/on/open", "PUT", "a body", 404},
		{"/on/open", "DELETE", "", 404},
		{"/on/open", "", "", 404},
		{"/on/unlisted", "PUT", "", 404},
		{"/on/filtered", "PUT", "", 403},
		{"/on/policy", "PUT", "", 404},
		{"/off/open", "PUT", "", 404},
		{"/key/open", "PUT", "", 401},
	} {
		r := httptest.NewRequest(http.MethodOptions, "http://x.test"+tt.path, strings.NewReader(tt.body))
		r.RequestURI = ""
		r.Header = http.Header{"Origin": {"https://app.test"}, "Access-Control-Request-Method": {tt.announced}}
		explained := s.Explain(t.Context(), r.Clone(t.Context()), s.o.Arrival(t.Context()))
		var status, calls int
		resp, err := s.RoundTrip(r)
		if no, refused := errors.AsType[*refusal](err); refused {
			status = no.status
		} else if err == nil {
			status = resp.StatusCode
			_ = resp.Body.Close()
		}
		if tt.status == 204 {
			calls = 1
		}
		if diff := cmp.Diff([]int{tt.status, calls, calls}, []int{status, len(s.asked()), len(explained.Forwards)}); diff != "" {
			t.Errorf("%+v: status, calls, calls explained (-want +got)\n%s", tt, diff)
		}
	}
}

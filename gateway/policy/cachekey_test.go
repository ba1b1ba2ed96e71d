package policy

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"meridian/gateway/policy/cache"
	"meridian/gateway/policy/expr"
)

// runCached runs a request with a subscription, and reports whether it was a hit.
func runCached(t *testing.T, p *Program, c *cache.Cache, subscription string, user *expr.User) (*Exchange, bool) {
	t.Helper()
	key := "key-" + subscription
	request := httptest.NewRequest(http.MethodGet, "http://a.test/", nil)
	request.Header.Set("Ocp-Apim-Subscription-Key", key)
	x, host := TestOptions{Request: request}.exchange(), &offline{}
	x.Services, x.Subscription, x.User = &Services{Cache: c}, &expr.Subscription{ID: subscription, Key: key}, user
	if err := p.Run(t.Context(), x, host); err != nil || x.LastError != nil {
		t.Fatal(err, x.LastError)
	}
	x.Finish()
	return x, len(host.sent) == 0
}

func TestCacheSeparatesSubscriptions(t *testing.T) {
	staff := []expr.Group{{ID: "staff"}}
	owners := map[string]*expr.User{"a": {ID: "1", Groups: staff}, "b": {ID: "1", Groups: staff}, "c": {ID: "2", Groups: staff}}
	for inbound, want := range map[string]string{
		`<http-cache default-ttl="3600"/>`:                                          "abcde",
		`<cache-lookup vary-by-developer="true"/>`:                                  "acde",
		`<cache-lookup vary-by-developer="false" vary-by-developer-groups="true"/>`: "ad",
		`<cache-lookup vary-by-developer="false"/>`:                                 "a",

		`<cache-lookup vary-by-developer="false"/><authentication-basic username="@(context.Subscription.Id)" password="p"/>`: "abcde",
	} {
		c, _ := cache.New(cache.Options{})
		t.Cleanup(c.Close)
		p := Link(read(t, ScopeAPI, `<policies><inbound>`+inbound+`</inbound><outbound><cache-store duration="3600"/></outbound></policies>`))
		got := ""
		for _, name := range "abcdeabcde" {
			if _, hit := runCached(t, p, c, string(name), owners[string(name)]); !hit {
				got += string(name)
			}
		}
		if got != want {
			t.Errorf("%s: got misses for %s; want %s", inbound, got, want)
		}
	}
}

func TestCacheHitResumesInOuterScope(t *testing.T) {
	add := func(s string) string {
		return `<set-header name="X" exists-action="append"><value>` + s + `</value></set-header>`
	}
	c, _ := cache.New(cache.Options{})
	defer c.Close()
	p := Link(
		read(t, ScopeGlobal, `<policies><outbound>`+add("b")+`<cache-store duration="3600"/>`+add("c")+`</outbound></policies>`),
		read(t, ScopeAPI, `<policies><inbound><cache-lookup/></inbound><outbound>`+add("a")+`<choose><when condition="true"><base/></when></choose>`+add("d")+`</outbound></policies>`),
	)
	for _, want := range []bool{false, true} {
		if x, hit := runCached(t, p, c, "a", nil); hit != want || x.Response.HTTP.Header.Get("X") != "a,b,c,d" {
			t.Errorf("got hit %t and %q; want %t and a,b,c,d", hit, x.Response.HTTP.Header["X"], want)
		}
	}
}

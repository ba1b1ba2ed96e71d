package policy

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"meridian/gateway/policy/cache"
	"meridian/gateway/policy/expr"
)

// cachingAPI returns a function that sends requests through the given policies and one cache.
// The key is sent in a header, unless the target has a query.
func cachingAPI(t *testing.T, inbound string) func(method, target string, s *expr.Subscription) (response http.Header, hit bool) {
	t.Helper()
	c, _ := cache.New(cache.Options{})
	t.Cleanup(c.Close)
	p := Link(read(t, ScopeAPI, `<policies><inbound>`+inbound+`</inbound><outbound><cache-store duration="3600"/></outbound></policies>`))
	return func(method, target string, s *expr.Subscription) (http.Header, bool) {
		request := httptest.NewRequest(method, "http://a.test"+target, nil)
		if s != nil && request.URL.RawQuery == "" {
			request.Header.Set("Api-Key", s.Key)
		}
		x, host := TestOptions{Request: request}.exchange(), &offline{}
		x.Services, x.Subscription = &Services{Cache: c}, s
		if err := p.Run(t.Context(), x, host); err != nil || x.LastError != nil {
			t.Fatal(err, x.LastError)
		}
		x.Finish()
		return x.Response.HTTP.Header, len(host.sent) == 0
	}
}

func TestCacheDoesNotServeOtherConsumers(t *testing.T) {
	const shared = `<cache-lookup vary-by-developer="false"/>`
	first := &expr.Subscription{ID: "a", Key: "key-1", CreatedDate: time.Unix(1, 0)}
	recreated := &expr.Subscription{ID: "a", Key: "key-2", CreatedDate: time.Unix(2, 0)}
	other := &expr.Subscription{ID: "b", Key: "key-3"}
	for _, tt := range []struct {
		inbound string
		second  *expr.Subscription
	}{
		{`<http-cache default-ttl="3600"/>`, recreated},
		{`<cache-lookup vary-by-developer="true"/>`, recreated},
		{shared, nil},
		{shared + `<set-variable name="v" value="@(context?.Subscription?.Id)"/>`, other},
		{shared + `<set-variable name="v" value="@(context.Request.Headers.GetValueOrDefault("api-key"))"/>`, other},
		{shared + `<set-variable name="v" value="@(context.Request?.Headers.GetValueOrDefault ("api-key"))"/>`, other},
	} {
		send := cachingAPI(t, tt.inbound)
		for i, s := range []*expr.Subscription{first, first, tt.second} {
			if _, hit := send(http.MethodGet, "/", s); hit != (i == 1) {
				t.Errorf("%s: request %d: got hit %t; want %t", tt.inbound, i+1, hit, !hit)
			}
		}
	}
}

func TestCacheKeepsSubscribedResponsesPrivate(t *testing.T) {
	send := cachingAPI(t, `<cache-lookup vary-by-developer="false" downstream-caching-type="public"/>`)
	for want, s := range map[string]*expr.Subscription{"private": {ID: "a", Key: "key-1"}, "public": nil} {
		if h, _ := send(http.MethodGet, "/", s); !strings.HasPrefix(h.Get("Cache-Control"), want) {
			t.Errorf("got Cache-Control %q; want %s", h.Get("Cache-Control"), want)
		}
	}
}

func TestCacheInvalidatesDespiteKeyInQuery(t *testing.T) {
	send := cachingAPI(t, `<http-cache default-ttl="3600"/>`)
	for i, tt := range []struct {
		method, key string
		hit         bool
	}{{"GET", "a", false}, {"GET", "a", true}, {"GET", "b", false}, {"PUT", "b", false}, {"GET", "a", false}} {
		if _, hit := send(tt.method, "/?id=7&subscription-key="+tt.key, &expr.Subscription{ID: tt.key, Key: tt.key}); hit != tt.hit {
			t.Errorf("request %d: got hit %t; want %t", i+1, hit, tt.hit)
		}
	}
}

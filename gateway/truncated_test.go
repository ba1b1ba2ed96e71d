package gateway

import (
	"io"
	"net/http"
	"testing"

	"meridian/gateway/clientrules"
)

func TestTruncatedResponseKeepsItsStatus(t *testing.T) {
	t.Parallel()
	app := backend(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/plain")
		w.Header().Set("Content-Length", "40000")
		w.WriteHeader(http.StatusAccepted)
		_, _ = io.WriteString(w, r.URL.RawQuery)
		_ = http.NewResponseController(w).Flush()
		panic(http.ErrAbortHandler)
	}))
	rules := func(*http.Request) *clientrules.Rules { return &clientrules.Rules{Compress: true} }
	p := newRelayPair(t, app, app, func(off, on *Options) { off.RulesOf, on.RulesOf = rules, rules })
	direct := start(t, Options{Router: routeFunc(here), Local: app, RulesOf: rules})
	for route, base := range map[string]string{"direct": "http://" + direct.Addrs()[0].String(), "relayed": p.url()} {
		for protocol, client := range map[string]*http.Client{"HTTP/1.1": h1(t), "HTTP/2": h2c(t)} {
			for _, c := range []struct{ sent, encoding string }{{"", ""}, {"begin", ""}, {"", "gzip"}, {"begin", "gzip"}} {
				r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, base+"/?"+c.sent, nil)
				r.Header.Set("Accept-Encoding", c.encoding)
				res, err := client.Do(r)
				if err != nil {
					t.Errorf("%s, %s, %+v: got %v, want a status", route, protocol, c, err)
					continue
				}
				_, err = io.ReadAll(res.Body)
				if res.Body.Close(); res.StatusCode != http.StatusAccepted || err == nil {
					t.Errorf("%s, %s, %+v: got %d and %v, want 202 and an incomplete body", route, protocol, c, res.StatusCode, err)
				}
			}
		}
	}
}

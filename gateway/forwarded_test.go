package gateway

import (
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"meridian/gateway/headers"
)

// TestForwardingHeaders checks which peers are trusted, which address counts as the
// client, and which headers Local receives. The test's client is 127.0.0.1.
func TestForwardingHeaders(t *testing.T) {
	front := []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("fd00::/8")}
	listed := []string{"X-Forwarded-For", "X-Forwarded-Proto", "X-Forwarded-Host", "Forwarded"}
	type fields struct{ For, Proto, Host, Forwarded, Client string }
	plain := fields{For: "127.0.0.1", Proto: "http", Host: "api.contoso.com", Forwarded: `for="127.0.0.1";host="api.contoso.com";proto=http`, Client: "127.0.0.1"}
	for name, c := range map[string]struct {
		trusted []netip.Prefix
		sent    http.Header
		want    fields
	}{
		"nothing": {nil, nil, plain},
		"claims of an untrusted client are replaced": {
			nil,
			http.Header{"X-Forwarded-For": {"192.0.2.9"}, "X-Forwarded-Proto": {"https"}, "X-Forwarded-Host": {"evil"}, "Forwarded": {"for=1.2.3.4"}, "X-Forwarded-Port": {"1"}, "X_forwarded_for": {"1.2.3.4"}},
			plain,
		},
		"a trusted front end that says nothing": {front, nil, plain},
		"the rightmost hop that is not trusted": {
			front,
			http.Header{"X-Forwarded-For": {"203.0.113.7, 192.0.2.9", "10.0.0.1"}, "X-Forwarded-Proto": {"https"}},
			fields{"192.0.2.9, 10.0.0.1, 127.0.0.1", "https", "api.contoso.com", `for="192.0.2.9";host="api.contoso.com";proto=https, for="10.0.0.1", for="127.0.0.1"`, "192.0.2.9"},
		},
		"with ports and IPv6": {
			front,
			http.Header{"X-Forwarded-For": {"[2001:db8::9]:443, fd00::1"}, "X-Forwarded-Host": {"www.contoso.com"}},
			fields{"2001:db8::9, fd00::1, 127.0.0.1", "http", "www.contoso.com", `for="[2001:db8::9]";host="www.contoso.com";proto=http, for="[fd00::1]", for="127.0.0.1"`, "2001:db8::9"},
		},
		"everybody is trusted": {
			front,
			http.Header{"X-Forwarded-For": {"10.0.0.7, 10.0.0.8"}},
			fields{"10.0.0.7, 10.0.0.8, 127.0.0.1", "http", "api.contoso.com", `for="10.0.0.7";host="api.contoso.com";proto=http, for="10.0.0.8", for="127.0.0.1"`, "10.0.0.7"},
		},
		"what is no address ends the way": {
			front,
			http.Header{"X-Forwarded-For": {"192.0.2.9, unknown, 10.0.0.8"}},
			fields{"10.0.0.8, 127.0.0.1", "http", "api.contoso.com", `for="10.0.0.8";host="api.contoso.com";proto=http, for="127.0.0.1"`, "10.0.0.8"},
		},
		"a scheme for each hop": {
			front,
			http.Header{"X-Forwarded-For": {"192.0.2.9, 10.0.0.8"}, "X-Forwarded-Proto": {"https, http"}},
			fields{"192.0.2.9, 10.0.0.8, 127.0.0.1", "https", "api.contoso.com", `for="192.0.2.9";host="api.contoso.com";proto=https, for="10.0.0.8", for="127.0.0.1"`, "192.0.2.9"},
		},
		"a list without an end": {
			front,
			http.Header{"X-Forwarded-For": {strings.Repeat("10.0.0.1,", 5000)}},
			fields{strings.Repeat("10.0.0.1, ", headers.MaxForwardedHops) + "127.0.0.1", "http", "api.contoso.com", "", "10.0.0.1"},
		},
		"Forwarded where there is nothing else": {
			front,
			http.Header{"Forwarded": {`for="[2001:db8::9]:99";proto=https;host="www.contoso.com", For=10.0.0.1`}},
			fields{"2001:db8::9, 10.0.0.1, 127.0.0.1", "https", "www.contoso.com", `for="[2001:db8::9]";host="www.contoso.com";proto=https, for="10.0.0.1", for="127.0.0.1"`, "2001:db8::9"},
		},
		"Forwarded of a front end that does not know it": {
			front,
			http.Header{"X-Forwarded-For": {"192.0.2.9"}, "Forwarded": {"for=203.0.113.1"}},
			fields{"192.0.2.9, 127.0.0.1", "http", "api.contoso.com", `for="192.0.2.9";host="api.contoso.com";proto=http, for="127.0.0.1"`, "192.0.2.9"},
		},
		"Connection does not take them off": {
			front,
			http.Header{"X-Forwarded-For": {"192.0.2.9"}, "Connection": {"X-Forwarded-For, Forwarded, X-Request-Id, Cdn-Loop"}},
			fields{"192.0.2.9, 127.0.0.1", "http", "api.contoso.com", `for="192.0.2.9";host="api.contoso.com";proto=http, for="127.0.0.1"`, "192.0.2.9"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var asked string
			g := start(t, Options{Trusted: c.trusted, TrustedHeaders: listed, Local: mirror{}, Router: routeFunc(func(_ string, client netip.Addr) Route {
				asked = client.String()
				return Route{}
			})})
			req, err := http.NewRequest(http.MethodGet, "http://"+g.Addrs()[0].String(), nil)
			if err != nil {
				t.Fatal(err)
			}
			req.Host = "api.contoso.com"
			maps.Copy(req.Header, c.sent)
			_, text := do(t, h1(t), req)
			s := parseSeen(t, text)
			got := fields{s.Header.Get("X-Forwarded-For"), s.Header.Get("X-Forwarded-Proto"), s.Header.Get("X-Forwarded-Host"), s.Header.Get("Forwarded"), s.Arrival.Client.Addr().String()}
			if c.want.Forwarded == "" {
				got.Forwarded = ""
			}
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
			if asked != got.Client || s.Arrival.Scheme != got.Proto {
				t.Errorf("the Router was asked about %s and the arrival came by %s, want %s and %s", asked, s.Arrival.Scheme, got.Client, got.Proto)
			}
			tried := &http.Request{URL: &url.URL{Scheme: "http"}, Host: req.Host, Header: c.sent.Clone()}
			if tried.Header == nil {
				tried.Header = http.Header{}
			}
			from, scheme := headers.SetForwarded(tried, netip.MustParseAddr("127.0.0.1"), c.trusted, listed)
			if from.String() != got.Client || scheme != got.Proto {
				t.Errorf("tried out: got %s by %s, want %s by %s", from, scheme, got.Client, got.Proto)
			}
			for _, name := range []string{"X-Forwarded-For", "X-Forwarded-Proto", "X-Forwarded-Host", "Forwarded", "X-Forwarded-Port", "X_forwarded_for"} {
				if diff := cmp.Diff(s.Header[name], tried.Header[name]); diff != "" {
					t.Errorf("tried out: %s (-served +tried):\n%s", name, diff)
				}
			}
			for _, name := range []string{"X-Forwarded-Port", "X_forwarded_for"} {
				if s.Header[name] != nil {
					t.Errorf("%s came through", name)
				}
			}
			for _, name := range []string{"X-Request-Id", "Cdn-Loop"} {
				if len(s.Header[name]) != 1 {
					t.Errorf("got %s %q, want one", name, s.Header[name])
				}
			}
		})
	}
}

// TestRelayedClient checks that the client that a trusted proxy reports survives a
// relay.
func TestRelayedClient(t *testing.T) {
	p := newRelayPair(t, mirror{}, mirror{}, func(off, _ *Options) {
		off.Trusted, off.TrustedHeaders = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}, []string{"X-Forwarded-Proto"}
	})
	req, err := http.NewRequest(http.MethodGet, p.url(), nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("X-Forwarded-For", "192.0.2.9")
	req.Header.Set("X-Forwarded-Proto", "https")
	_, text := do(t, h1(t), req)
	s := parseSeen(t, text)
	if s.Arrival.Client.Addr().String() != "192.0.2.9" || s.Arrival.Scheme != "https" || s.Header.Get("X-Forwarded-For") != "192.0.2.9, 127.0.0.1" {
		t.Errorf("got %+v and X-Forwarded-For %q", s.Arrival, s.Header.Get("X-Forwarded-For"))
	}
	if got := s.Header["Cdn-Loop"]; len(got) != 1 {
		t.Errorf("got CDN-Loop %q, want only the first gateway", got)
	}
}

// TestProxyVouchesOnlyForListedHeaders has a trusted proxy pass on everything that a client has sent.
func TestProxyVouchesOnlyForListedHeaders(t *testing.T) {
	const forwarded = "for=192.0.2.8;host=b.example;proto=https"
	all := http.Header{
		"X-Forwarded-For": {"192.0.2.9"}, "X-Forwarded-Host": {"a.example"}, "X-Forwarded-Proto": {"https"},
		"X-Forwarded-Port": {"1"}, "Forwarded": {forwarded},
	}
	for _, c := range []struct {
		sent         http.Header
		listed, want string
	}{
		{all, "", "192.0.2.9 http://www.example:"},
		{all, "X-Forwarded-Proto X-Forwarded-Port", "192.0.2.9 https://www.example:1"},
		{all, "X-Forwarded-Host", "192.0.2.9 http://a.example:"},
		{all, "Forwarded", "192.0.2.8 https://b.example:"},
		{http.Header{"Forwarded": {forwarded}}, "", "192.0.2.8 http://www.example:"},
		{http.Header{"Forwarded": {forwarded}, "X-Forwarded-Proto": {"http"}}, "X-Forwarded-Proto", "192.0.2.8 http://www.example:"},
		{
			http.Header{"Forwarded": {"for=192.0.2.8;proto=http"}, "X-Forwarded-Proto": {"https"}},
			"X-Forwarded-Proto", "192.0.2.8 http://www.example:",
		},
	} {
		r := &http.Request{URL: &url.URL{Scheme: "http"}, Host: "www.example", Header: c.sent.Clone()}
		proxy := netip.MustParsePrefix("10.0.0.1/32")
		client, scheme := headers.SetForwarded(r, proxy.Addr(), []netip.Prefix{proxy}, strings.Fields(c.listed))
		got := fmt.Sprintf("%s %s://%s:%s", client, scheme, r.Header.Get("X-Forwarded-Host"), r.Header.Get("X-Forwarded-Port"))
		if got != c.want {
			t.Errorf("with %q listed: got %s, want %s", c.listed, got, c.want)
		}
	}
}

// TestListedHeadersAcrossRelays gives the two gateways of a relay different lists.
func TestListedHeadersAcrossRelays(t *testing.T) {
	proxy, listed := []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}, []string{"X-Forwarded-Host", "X-User"}
	for name, c := range map[string]struct {
		trusted       []netip.Prefix
		first, second []string
		want          string
	}{
		"listed by both":       {proxy, listed, listed, "alice"},
		"listed by the first":  {proxy, listed, nil, "alice"},
		"listed by the second": {proxy, nil, listed, ""},
		"not from the proxy":   {nil, listed, nil, ""},
	} {
		p := newRelayPair(t, mirror{}, mirror{}, func(off, on *Options) {
			off.Trusted, off.TrustedHeaders, on.TrustedHeaders = c.trusted, c.first, c.second
		})
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, p.url(), nil)
		req.Header = http.Header{"X-User": {"alice"}, "X_user": {"mallory"}}
		_, text := do(t, h1(t), req)
		h := parseSeen(t, text).Header
		if h.Get("X-User") != c.want || h["X_user"] != nil || h["X-Forwarded-Host"] == nil {
			t.Errorf("%s: got %v, want X-Forwarded-Host and only the user %q", name, h, c.want)
		}
	}
}

// TestLoop checks that a gateway that is its own backend responds with 508 after a few
// rounds.
func TestLoop(t *testing.T) {
	var addr string
	tr := &http.Transport{}
	t.Cleanup(tr.CloseIdleConnections)
	rounds := 0
	g := start(t, Options{Router: routeFunc(here), Local: roundTrip(func(r *http.Request) (*http.Response, error) {
		rounds++
		out := r.Clone(r.Context())
		out.URL.Scheme, out.URL.Host = "http", addr
		return tr.RoundTrip(out)
	})})
	addr = g.Addrs()[0].String()
	res, _ := get(t, h1(t), "http://"+addr)
	if res.StatusCode != http.StatusLoopDetected || res.Header.Get("Meridian-Reason") != "loop" || rounds != headers.MaxPasses {
		t.Errorf("got %d %q after %d rounds, want 508 loop after %d", res.StatusCode, res.Header.Get("Meridian-Reason"),
			rounds, headers.MaxPasses)
	}
	many := http.Header{"Via": {strings.Repeat("1.1 other, ", headers.MaxHops+1)}}
	if v := headers.NewLoopGuard("a", "b"); !v.IsLoop(many) || v.IsLoop(http.Header{"Via": {"1.1 other"}}) {
		t.Error("the number of hops is not what decides")
	}
}

// TestTraceContext checks that a gateway neither starts a trace nor repairs one.
func TestTraceContext(t *testing.T) {
	const good = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	g := start(t, Options{Router: routeFunc(here), Local: mirror{}})
	for name, sent := range map[string]struct{ Parent, State []string }{
		"none":                  {},
		"valid":                 {[]string{good}, []string{"a=1,b=2"}},
		"invalid parent":        {[]string{"00-1-2-3"}, []string{"a=1"}},
		"two parents":           {[]string{good, good}, nil},
		"invalid state":         {[]string{good}, []string{"a"}},
		"state without a trace": {nil, []string{"a=1"}},
	} {
		req, err := http.NewRequest(http.MethodGet, "http://"+g.Addrs()[0].String(), nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Header["Traceparent"], req.Header["Tracestate"] = sent.Parent, sent.State
		_, text := do(t, h1(t), req)
		h, got := parseSeen(t, text).Header, sent
		got.Parent, got.State = h["Traceparent"], h["Tracestate"]
		if diff := cmp.Diff(sent, got); diff != "" {
			t.Errorf("%s: (-sent +received):\n%s", name, diff)
		}
	}
}

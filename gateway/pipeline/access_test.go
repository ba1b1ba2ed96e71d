package pipeline

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"meridian/gateway/policy"
	"meridian/gateway/policy/subscription"
)

const keyHeader = subscription.DefaultHeader

// keyedStage has APIs with each kind of access. The keys of subscription NAME are
// NAME+key1 and NAME+key2.
func keyedStage(t *testing.T) *stage {
	t.Helper()
	s := newStage(t)
	s.backend("b", func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, strings.Join(r.Header["Seen"], ",")) }, nil)
	tree := func(scope policy.Scope, value, more string) *policy.Tree {
		text := `<policies><inbound><base /><set-header name="Seen" exists-action="append"><value>` + value + `</value></set-header>` + more + `</inbound></policies>`
		tree, problems := policy.Read(policy.Document{Text: []byte(text)}, scope, policy.Options{Subscriptions: true})
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		return tree
	}
	product := func(name string, required bool, more string) *Product {
		return &Product{ID: name, SubscriptionRequired: required, Policies: tree(policy.ScopeProduct, "@(context.Product.Id)", more)}
	}
	gold := product("Gold", true, `<cors><allowed-origins><origin>*</origin></allowed-origins></cors>`)
	trial := product("trial", true, `<rate-limit calls="2" renewal-period="300" />`)
	who := policy.Link(tree(policy.ScopeGlobal, "global", ""), tree(policy.ScopeAPI, `@(context.Subscription?.Id + "/" + context.User?.Groups[0].Name)`,
		`<set-variable name="keys" value="@(context.Subscription?.PrimaryKey + context.Subscription?.SecondaryKey + context.Request.Url.QueryString)" />`))
	onError := program(t, `<policies><on-error><set-status code="403" /><set-body>@(context.LastError.Source + " " + context.LastError.Reason)</set-body></on-error></policies>`)
	for name, a := range map[string]API{
		"keyed":    {Program: who, Access: Access{SubscriptionRequired: true, Products: []*Product{trial, gold}}},
		"plain":    {Access: Access{SubscriptionRequired: true, Products: []*Product{trial}}},
		"renamed":  {Program: who, Access: Access{SubscriptionRequired: true, KeyHeader: "x-my-key", KeyQuery: "k"}},
		"optional": {Program: who, Access: Access{Products: []*Product{gold}}},
		"free":     {Program: who, Access: Access{SubscriptionRequired: true, Products: []*Product{gold, product("free", false, "")}}},
		"open":     {Program: who},
		"handled":  {Program: onError, Access: Access{SubscriptionRequired: true}},
	} {
		a.Name, a.Path, a.Backend = name, "/"+name, "b"
		s.config.APIs = append(s.config.APIs, a)
	}
	var all []*subscription.Subscription
	add := func(name string, scope subscription.Scope) *subscription.Subscription {
		one := &subscription.Subscription{Name: name, State: subscription.Active}
		one.Scope.Value, one.Primary.Value, one.Secondary.Value = scope, subscription.HashOf(name+"+key1"), subscription.HashOf(name+"+key2")
		all = append(all, one)
		return one
	}
	add("gold", "/products/gold").Details.Value.Owner = subscription.Owner{ID: "u", Groups: []string{"partners"}}
	add("one", "/apis/keyed")
	add("all", "/apis").Expires = time.Now().Add(time.Hour)
	add("old", "/apis").Expires = time.Now()
	add("off", "/apis").State = subscription.Suspended
	add("t1", "/products/trial")
	add("t2", "/products/trial")
	index := subscription.NewIndex(all)
	s.o.Subscriptions = func() *subscription.Index { return index }
	s.apply()
	return s
}

// TestAccess sends each request, and checks that its trace agrees and shows no key.
func TestAccess(t *testing.T) {
	s := keyedStage(t)
	const missing, invalid = `401 {"statusCode":401,"message":"Access denied due to missing`, `401 {"statusCode":401,"message":"Access denied due to invalid`
	preflight := []string{"Origin", "https://app.test", "Access-Control-Request-Method", "GET"}
	key := func(key string) []string { return []string{keyHeader, key} }
	for _, tt := range []struct {
		request string
		header  []string
		want    string
	}{
		{"GET /keyed", nil, missing},
		{"GET /keyed", key("gold+key1"), "200 global,Gold,gold/partners"},
		{"GET /keyed", key("one+key2"), "200 global,one/"},
		{"GET /keyed", key("all+key1"), "200 global,all/"},
		{"GET /keyed", key("old+key1"), invalid},
		{"GET /keyed", key("off+key1"), invalid},
		{"GET /keyed", append(key("all+key1"), key("one+key1")...), invalid},
		{"GET /keyed?a=%zz&subscription-key=all%2bkey1", nil, "200 global,all/"},
		{"GET /keyed?subscription-key=all+key1", key("unknown"), invalid},
		{"GET /plain?Subscription-Key=all+key1", nil, "200"},
		{"GET /plain", key("gold+key1"), invalid},
		{"GET /plain", key("one+key1"), invalid},
		{"GET /renamed", key("all+key1"), missing},
		{"GET /renamed", []string{"X-My-Key", "all+key1"}, "200 global,all/"},
		{"GET /renamed?k=all+key2", nil, "200 global,all/"},
		{"GET /optional", key("gold+key1"), "200 global,Gold,gold/partners"},
		{"GET /optional", key("off+key1"), "200 global,/"},
		{"GET /free", nil, "200 global,free,/"},
		{"GET /free", key("one+key1"), "200 global,free,/"},
		{"GET /free", key("gold+key1"), "200 global,Gold,gold/partners"},
		{"GET /open", key("all+key1"), "200 global,/"},
		{"GET /handled", nil, "403 authorization SubscriptionKeyNotFound"},
		{"GET /handled", key("unknown"), "403 authorization SubscriptionKeyInvalid"},
		{"OPTIONS /keyed", preflight, "200"},
		{"OPTIONS /plain", preflight, missing},
		{"GET /keyed", preflight, missing},
		// A product's rate limit covers both keys and all APIs, for each subscription.
		{"GET /keyed", key("t1+key1"), "200"},
		{"GET /plain", key("t1+key2"), "200 trial"},
		{"GET /plain", key("t1+key1"), "429"},
		{"GET /plain", key("t2+key1"), "200"},
	} {
		method, path, _ := strings.Cut(tt.request, " ")
		r := httptest.NewRequest(method, "http://x.test"+path, http.NoBody)
		r.RequestURI = ""
		for i := 0; i < len(tt.header); i += 2 {
			r.Header.Add(tt.header[i], tt.header[i+1])
		}
		trace := s.Explain(t.Context(), r.Clone(t.Context()), s.o.Arrival(t.Context()))
		resp, err := s.RoundTrip(r)
		if err != nil {
			t.Fatalf("%s: %v", tt.request, err)
		}
		body, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		if got := fmt.Sprintf("%d %s", resp.StatusCode, body); !strings.HasPrefix(got, tt.want) || max(trace.Status, 200) != resp.StatusCode {
			t.Errorf("%s %q: got %s, traced as %d, want %s", tt.request, tt.header, got, trace.Status, tt.want)
		}
		if got, want := len(s.asked()) > 0, method == "GET" && resp.StatusCode == 200; got != want {
			t.Errorf("%s %q: backend called: got %t, want %t", tt.request, tt.header, got, want)
		}
		if shown := fmt.Sprint(trace, s.MaskKeys(path)); strings.Contains(shown, "key1") || strings.Contains(shown, "key2") {
			t.Errorf("%s %q: the trace shows a key: %s", tt.request, tt.header, shown)
		}
	}
	got := s.ask("GET", "http://x.test/renamed/7", "").header
	if want := `AzureApiManagementKey realm="https://x.test/renamed",name="x-my-key",type="header"`; got.Get("WWW-Authenticate") != want || got.Get(headerReason) != ReasonKeyMissing {
		t.Errorf("got headers %v, want the challenge %s and a reason", got, want)
	}
}

func TestConsumerCountsAreBounded(t *testing.T) {
	c := newConsumerCounts()
	first := c.of("first", "")
	for i := range 2 * maxConsumers {
		c.of(fmt.Sprint(i), "gold")
	}
	if len(c.byName) != maxConsumers+1 || c.of("first", "") != first || c.of("late", "") != c.of(otherConsumers, "") {
		t.Errorf("got %d consumers, want the first %d and one for the rest", len(c.byName), maxConsumers)
	}
}

func TestIncompleteSubscriptions(t *testing.T) {
	s := keyedStage(t)
	s.o.Incomplete = func() bool { return true }
	for key, want := range map[string]int{"": 401, "off+key1": 401, "all+key1": 200, "unknown": 503} {
		r := httptest.NewRequest(http.MethodGet, "http://x.test/plain", http.NoBody)
		r.RequestURI = ""
		r.Header.Set(keyHeader, key)
		trace := s.Explain(t.Context(), r.Clone(t.Context()), s.o.Arrival(t.Context()))
		resp, err := s.RoundTrip(r)
		if err == nil {
			resp.Body.Close()
		}
		if max(trace.Status, 200) != want || (err != nil) != (want == 503) {
			t.Errorf("key %q: got %d and error %v, want %d", key, trace.Status, err, want)
		}
	}
}

func TestBackendGetsNoKey(t *testing.T) {
	const key = `<value>@(context.Subscription.Key)</value>`
	for inbound, want := range map[string]string{
		"": "b=%2f&&a ,",
		`<set-header name="Seen"><value>@(context.Request.Headers["` + keyHeader + `"][0])</value></set-header>`: "b=%2f&&a ,all+key1",
		`<set-header name="` + keyHeader + `">` + key + `</set-header>`:                                          "b=%2f&&a all+key1,",
		`<set-query-parameter name="subscription-key">` + key + `</set-query-parameter>`:                         "b=%2f&subscription-key=all%2Bkey1&a ,",
		`<rewrite-uri template="/?subscription-key=own" copy-unmatched-params="false"/>`:                         "subscription-key=own ,",
		`<http-cache/>`: "b=%2f&&a ,",
	} {
		s := keyedStage(t)
		s.backend("echo", func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprintf(w, "%s %s,%s", r.URL.RawQuery, r.Header.Get(keyHeader), r.Header.Get("Seen"))
		}, nil)
		s.config.APIs = []API{{Name: "a", Backend: "echo", SubscriptionRequired: true}}
		if inbound != "" {
			s.config.APIs[0].Program = program(t, "<inbound>"+inbound+"</inbound>")
		}
		s.apply()
		const query = "b=%2f&Subscription-Key=one%2Bkey2&&a"
		r := httptest.NewRequest(http.MethodGet, "/?"+query, http.NoBody)
		r.Header.Set(keyHeader, "all+key1")
		resp, err := s.RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		got, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		if string(got) != want {
			t.Errorf("%s: got %q, want %q", inbound, got, want)
		}
		if r.URL.RawQuery != query || r.Header.Get(keyHeader) == "" {
			t.Errorf("%s: the client's request lost the key that a relay needs", inbound)
		}
	}
}

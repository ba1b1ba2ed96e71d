package pipeline

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"meridian/gateway/backend"
	"meridian/gateway/record"
)

// cachedAPI serves an API whose backend numbers its responses, and copies the query
// parameters into their headers.
func cachedAPI(t *testing.T, inbound, outbound string) *stage {
	t.Helper()
	s := newStage(t)
	var calls atomic.Int32
	s.backend("b", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "public, max-age=3600")
		maps.Copy(w.Header(), r.URL.Query())
		if r.URL.Query().Has("missing") {
			w.WriteHeader(http.StatusNotFound)
		}
		fmt.Fprint(w, calls.Add(1))
	}, nil)
	s.config.APIs = []API{{Name: "a", Backend: "b", Program: program(t, "<policies><inbound>"+inbound+"</inbound><outbound>"+outbound+"</outbound></policies>")}}
	s.apply()
	return s
}

// getAs sends a GET request with one credential: a header, "certificate" or "pinned".
func (s *stage) getAs(target, credential, value string) string {
	s.t.Helper()
	r, h := httptest.NewRequest(http.MethodGet, target, http.NoBody), &held{}
	r.RequestURI, r.ContentLength = "", 0
	switch {
	case value == "":
	case credential == "certificate":
		r.TLS = &tls.ConnectionState{PeerCertificates: []*x509.Certificate{{Raw: []byte(value)}}}
	case credential == "pinned":
		h.r.Pinned = true
	case credential == "query":
		r.URL.RawQuery += "&access_token=" + value
	default:
		r.Header.Set(credential, value)
	}
	resp, err := s.RoundTrip(r.WithContext(record.With(r.Context(), h)))
	if err != nil {
		s.t.Fatal(err)
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	return string(body)
}

func TestCacheSeparatesUsers(t *testing.T) {
	const (
		separate = "1 2 3 1 2 3"
		remove   = `<set-header name="Authorization" exists-action="delete"/>`
		replace  = `<authentication-basic username="gateway" password="p"/>`
		add      = `<set-header name="Authorization"><value>@(context.Request.Headers.GetValueOrDefault("X-Who", "nobody"))</value></set-header>`
		computed = `<set-header name="X-For"><value>@{ var h = context.Request.Headers; return h.GetValueOrDefault("X-Who", "nobody"); }</value></set-header>`
	)
	for _, element := range []string{
		`<http-cache/>`,
		`<cache-lookup vary-by-developer="false" allow-private-response-caching="true"><vary-by-query-parameter>v</vary-by-query-parameter></cache-lookup>`,
	} {
		for _, c := range []struct{ name, before, after, query, credential, prefix, want string }{
			{name: "no credential", credential: "X-Who", want: "1 1 1 1 1 1"},
			{name: "Authorization", credential: "Authorization", want: separate},
			{name: "removed before", before: remove, credential: "Authorization", want: separate},
			{name: "removed after", after: remove, credential: "Authorization", want: separate},
			{name: "replaced", before: replace, credential: "Authorization", want: separate},
			{name: "added before", before: add, credential: "X-Who", want: separate},
			{name: "added after", after: add, credential: "X-Who", want: separate},
			{name: "computed header", before: computed, credential: "X-Who", want: separate},
			{name: "cookie", credential: "Cookie", prefix: "id=", want: separate},
			{name: "key", credential: "Ocp-Apim-Subscription-Key", want: separate},
			{name: "JWT", credential: "X-Who", prefix: "eyJhbGciOiJIUzI1NiJ9.e30.", want: separate},
			{name: "query", credential: "query", want: separate},
			{name: "certificate", credential: "certificate", want: separate},
			{name: "Vary", query: "Vary=x-who", credential: "X-Who", want: separate},
			{name: "NTLM", credential: "Authorization", prefix: "NTLM ", want: "1 2 3 4 5 3"},
			{name: "pinned", credential: "pinned", want: "1 2 3 4 5 3"},
			{name: "Set-Cookie", query: "Set-Cookie=a", credential: "X-Who", want: "1 2 3 4 5 6"},
			{name: "private", query: "Cache-Control=private,max-age=60", credential: "X-Who", want: "1 2 3 4 5 6"},
		} {
			s := cachedAPI(t, c.before+element+c.after, `<cache-store duration="3600"/>`)
			var bodies []string
			for range 2 {
				for _, user := range []string{c.prefix + "one", c.prefix + "two", ""} {
					bodies = append(bodies, s.getAs("/?"+c.query, c.credential, user))
				}
			}
			if got := strings.Join(bodies, " "); got != c.want {
				t.Errorf("%.13s, %s: got responses %s; want %s", element, c.name, got, c.want)
			}
		}
	}
}

func TestCacheHitFollowsAuthentication(t *testing.T) {
	s := cachedAPI(t, `<http-cache/><rate-limit-by-key calls="2" renewal-period="300" counter-key="k"/>`, "")
	for _, want := range []string{"1", "1", `{"statusCode":429`} {
		if got := s.getAs("/", "", ""); !strings.HasPrefix(got, want) {
			t.Errorf("got %s; want %s", got, want)
		}
	}
}

func TestCacheLookup(t *testing.T) {
	const lookup, store = `<cache-lookup/>`, `<cache-store duration="3600"/>`
	add := func(s string) string {
		return `<set-body>@(context.Response.Body.As<string>() + "` + s + `")</set-body>`
	}
	for _, c := range []struct{ name, inbound, outbound, header, targets, want string }{
		{"whole query", lookup, store, "X", "/?a=1 /?a=2 /?a=1", "1 2 1"},
		{"parameters", `<cache-lookup><vary-by-query-parameter>a;b</vary-by-query-parameter></cache-lookup>`, store, "X", "/?a=1 /?a=1&c=1 /?a=1&B=1 /?a=1&c=1;b=2", "1 1 2 3"},
		{"header", `<cache-lookup><vary-by-header>x</vary-by-header></cache-lookup>`, store, "X", "/ / /", "1 2 1"},
		{"Authorization", lookup, store, "Authorization", "/ / /", "1 2 3"},
		{"only 200", lookup, store, "X", "/?missing /?missing", "1 2"},
		{"any status", lookup, `<cache-store duration="3600" cache-response="true"/>`, "X", "/?missing /?missing", "1 1"},
		{"a hit ends inbound", lookup + `<rate-limit-by-key calls="1" renewal-period="300" counter-key="k"/>`, store, "X", "/ /", "1 1"},
		{
			"outbound resumes", lookup + `<set-variable name="miss" value="1"/>`,
			add("a") + `<choose><when condition="@(context.Variables.ContainsKey("miss"))">` + add("b") + store + add("c") + `</when><otherwise>` + add("x") + `</otherwise></choose>` + add("d"),
			"X", "/ /", "1abcd 1abcd",
		},
	} {
		s := cachedAPI(t, c.inbound, c.outbound)
		var bodies []string
		for i, target := range strings.Fields(c.targets) {
			bodies = append(bodies, s.getAs(target, c.header, fmt.Sprint(i%2)))
		}
		if got := strings.Join(bodies, " "); got != c.want {
			t.Errorf("%s: got responses %s; want %s", c.name, got, c.want)
		}
	}
}

func TestCacheRevalidatesInBackground(t *testing.T) {
	s := cachedAPI(t, `<http-cache/>`, "")
	const target = "/?Cache-Control=max-age=0,stale-while-revalidate=3600"
	if got := s.getAs(target, "", "") + s.getAs(target, "", ""); got != "11" {
		t.Fatalf("got responses %s; want 11", got)
	}
	for range 1_000_000 {
		if s.getAs(target, "", "") != "1" {
			return
		}
	}
	t.Error("the stale response was never replaced")
}

func TestCachedValuesKeepTheirTypes(t *testing.T) {
	for _, c := range []struct{ value, use, want string }{
		{`"7"`, `(string)V + 1`, "71"},
		{`7`, `(int)V + 1`, "8"},
		{`1.5`, `(double)V * 3`, "4.5"},
		{`true`, `!(bool)V`, "False"},
		{`(string)null`, `V == null`, "True"},
		{`new DateTime(2020, 1, 2)`, `((DateTime)V).Day`, "2"},
		{`Guid.Empty`, `(Guid)V == Guid.Empty`, "True"},
		{`new Uri("https://a.test/b")`, `((Uri)V).Host`, "a.test"},
		{`Convert.FromBase64String("/wA=")`, `((byte[])V)[0]`, "255"},
		{`"a,b".Split(',')`, `((string[])V)[1]`, "b"},
		{`new List<int> {1, 2}`, `((List<int>)V).Sum()`, "3"},
		{`"a,bb".Split(',').ToDictionary(s => s, s => s.Length)`, `((Dictionary<string,int>)V)["bb"]`, "2"},
		{`JObject.Parse("{a:[1,2]}")`, `((JObject)V).Remove("a")`, "True"}, // each request gets its own copy
		{`new JProperty("a", 1)`, `((JProperty)V).Name`, "a"},
		{`new JValue(3)`, `(int)(JValue)V`, "3"},
		{`"e30.eyJzdWIiOiJhIn0.".AsJwt()`, `((Jwt)V).Subject`, "a"},
		{`context.Response`, `((IResponse)V).Body.As<string>()`, "1"},
	} {
		use := strings.Replace(strings.Replace(c.use, ")V", `)context.Variables["v"]`, 1), "V ==", `context.Variables["v"] ==`, 1)
		s := cachedAPI(t, `<cache-lookup-value key="k" variable-name="v"/>`, `<choose>
			<when condition="@(context.Variables.ContainsKey("v"))"><set-body>@((`+use+`).ToString())</set-body></when>
			<otherwise><cache-store-value key="k" value="@(`+c.value+`)" duration="3600"/></otherwise></choose>`)
		for _, want := range []string{"1", c.want, c.want} {
			if got := s.getAs("/", "", ""); got != want {
				t.Errorf("%s: got %s; want %s", c.value, got, want)
			}
		}
	}
}

func TestCachedResponsesDoNotOutlastTheirServer(t *testing.T) {
	const element = `<http-cache default-ttl="60"/>`
	for own, inbound := range map[string]string{"Pool": element, "b": `<set-backend-service backend-id="Pool"/>` + element} {
		s := cachedAPI(t, "", "")
		s.backend("wrong", says(http.StatusOK, "wrong"), nil)
		s.config.APIs = []API{{Name: "a", Backend: own, Program: program(t, "<policies><inbound>"+inbound+"</inbound></policies>")}}
		for _, step := range []struct{ member, path, want string }{
			{"b", "/old", "1"}, {"wrong", "/new", "wrong"}, {"b", "/new", "2"}, {"b", "/old", "1"},
		} {
			s.config.Backends.Pools = []backend.Pool{{Name: "Pool", Members: []backend.Member{{Backend: step.member}}}}
			s.apply()
			if got := s.getAs(step.path, "", ""); got != step.want {
				t.Errorf("%s: %s from %s is %q, want %q", inbound, step.path, step.member, got, step.want)
			}
		}
	}
}

package pipeline

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"meridian/gateway/backend"
	"meridian/gateway/policy"
)

func inboundProgram(t *testing.T, elements string) *policy.Program {
	return program(t, "<policies><inbound>"+elements+"</inbound></policies>")
}

func TestHostHeader(t *testing.T) {
	s := newStage(t)
	echo := func(w http.ResponseWriter, r *http.Request) {
		if port, ok := r.URL.Query()["redirect"]; ok {
			http.Redirect(w, r, "https://shop.test"+port[0]+"/base/next", http.StatusFound)
			return
		}
		says(200, r.Host)(w, r)
	}
	s.backend("own", echo, nil)
	s.backend("keeps", echo, func(b *backend.Backend) { b.HostHeader = backend.HostByScheme })
	s.backend("credential", echo, func(b *backend.Backend) {
		b.HostHeader, b.Credentials.Header = backend.HostOfClient, http.Header{"Host": {"credential.test"}}
	})
	s.backend("proxied", echo, func(b *backend.Backend) {
		b.HostHeader, b.Proxy = backend.HostOfClient, &url.URL{Scheme: "http", Host: b.URL.Host}
		b.URL.Host = "origin.test"
	})
	s.backend("broken", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		func(b *backend.Backend) { b.HostHeader = backend.HostOfClient })
	s.config.Backends.Pools = []backend.Pool{
		{Name: "pool", Members: []backend.Member{{Backend: "broken", Priority: 1}, {Backend: "own", Priority: 2}}},
	}
	s.backend("node", echo, nil)
	s.config.Default = "node"
	const client = "Shop.test:8443"
	own := s.config.Backends.Backends[0].URL
	root := &url.URL{Scheme: "http", Host: own.Host}
	follow := program(t, `<policies><backend><forward-request follow-redirects="true" /></backend></policies>`)
	setHost := inboundProgram(t, `<set-header name="Host"><value>policy.test</value></set-header>`)
	setURL := inboundProgram(t, `<set-backend-service base-url="`+root.String()+`" />`)
	send := inboundProgram(t, `<send-request mode="copy" response-variable-name="r"><set-url>`+root.String()+
		`</set-url></send-request><return-response response-variable-name="r" />`)
	for name, tt := range map[string]struct {
		api         API
		query, want string
	}{
		"default":                 {API{Backend: "own", HostHeader: backend.HostOfClient}, "", own.Host},
		"node file":               {API{Backend: "node"}, "", s.config.Backends.Backends[5].URL.Host},
		"node file, kept":         {API{Backend: "node", HostHeader: backend.HostOfClient}, "", client},
		"kept":                    {API{Backend: "keeps"}, "", client},
		"credential":              {API{Backend: "credential"}, "", "credential.test"},
		"forward proxy":           {API{Backend: "proxied"}, "", "origin.test"},
		"retry":                   {API{Backend: "pool"}, "", own.Host},
		"policy":                  {API{Backend: "keeps", Program: setHost}, "", "policy.test"},
		"send-request":            {API{Backend: "keeps", Program: send}, "", own.Host},
		"URL":                     {API{URL: root, HostHeader: backend.HostByScheme}, "", client},
		"URL of gateways":         {API{URL: root, HostHeader: backend.HostByScheme}, "", own.Host},
		"URL of a backend":        {API{URL: own, HostHeader: backend.HostByScheme}, "", own.Host},
		"URL with a setting":      {API{URL: own, HostHeader: backend.HostOfClient}, "", client},
		"URL from a policy":       {API{Program: setURL, HostHeader: backend.HostByScheme}, "", client},
		"redirect":                {API{Backend: "keeps", Program: follow}, "?redirect=:8443", client},
		"redirect to other ports": {API{Backend: "keeps", Program: follow}, "?redirect=:1", "<a href"},
	} {
		tt.api.Name = "api"
		s.config.APIs, s.config.LeadsToGateways = []API{tt.api}, func(string) bool { return name == "URL of gateways" }
		s.apply()
		if got := s.ask("GET", "http://"+client+"/"+tt.query, ""); !strings.HasPrefix(got.body, tt.want) {
			t.Errorf("%s: got %d %q, want %q", name, got.status, got.body, tt.want)
		}
		r, _ := http.NewRequest(http.MethodGet, "http://"+client, http.NoBody)
		if e := s.Explain(t.Context(), r, Arrival{}); tt.want == client && e.Forwards[0].Host != client {
			t.Errorf("%s: got Host %q in the trace, want %q", name, e.Forwards[0].Host, client)
		}
	}
}

func TestTransparentPaths(t *testing.T) {
	s := newStage(t)
	s.backend("b", says(200, ""), nil)
	var operations []Operation
	for _, template := range []string{"/files", "/files/{name}", "/all/*", "/all/secret/*", "/p/{a}/y", "/p/*"} {
		operations = append(operations, Operation{Name: template, Method: "GET", URLTemplate: template})
	}
	variable := func(value string) *policy.Program {
		return inboundProgram(t, `<set-variable name="v" value="@(context.Request.`+value+`)" />`)
	}
	s.config.Default = "b"
	s.config.APIs = []API{
		{Name: "only", Hosts: []string{"only"}},
		{Name: "wild", Hosts: []string{"*.wild"}, Path: "/a/secret"},
		{Name: "a", Path: "/a"},
		{Name: "admin", Path: "/a/b/admin"},
		{Name: "ops", Path: "/ops", Operations: operations},
		{Name: "method", Path: "/method", Program: variable("Method")},
		{Name: "reads", Path: "/reads", Program: variable("OriginalUrl.Path")},
		{Name: "rewrites", Path: "/rewrites", Program: inboundProgram(t, `<rewrite-uri template="/x" />`)},
	}
	for i := range s.config.APIs {
		s.config.APIs[i].Backend = "b"
	}
	s.apply()
	for want, targets := range map[int]string{
		http.StatusOK: `only/%0A only/a%0D%09b only/.%2Fa only/a/../b only/a/b%2F..%2Fc x/other/%0A x/a/c/%0A
			x/a/c/d/../e x/a/b/admin/./x x/ops/files/a%0Ab x/ops/all/a/.%2Fb x/method/./%0A`,
		http.StatusBadRequest: `only/.. only/a/../.. only/a%2Fb/../.. only//../a only/.%0A./a only/..%09/a only/a%00
			only/%252e%252e only/a/..;x/..%5Cb only/./../a only/%0A/../a only/%252%0Ae./a only/a/%2525252525252561
			x/a%0A x/./a x/other/../a x/a/../a/c x/a/b/admin%0A x/a/b/ad%09min x/a/b/./admin x/a/c/../b/admin
			x/a/b/admin/../x y.wild/a/c/../secret x/ops/files/%0A x/ops/files/. x/ops/files/a%0A%2Fb x/ops/none/%0A
			x/ops/all/secret%0A x/ops/all/a/../secret x/ops/p/x/y%0A x/reads/./a x/reads/a%0A x/rewrites/a%0A`,
	} {
		for target := range strings.FieldsSeq(targets) {
			if got := s.ask("GET", "http://"+target, ""); got.status != want {
				t.Errorf("%s: got %d, want %d", target, got.status, want)
			}
			r, _ := http.NewRequest(http.MethodGet, "http://"+target, http.NoBody)
			if e := s.Explain(t.Context(), r, Arrival{}); (e.Reason == ReasonBadPath) != (want != http.StatusOK) {
				t.Errorf("%s: got reason %q in the trace, want status %d", target, e.Reason, want)
			}
		}
	}
}

func TestMalformedHostsSelectTheirOwnAPI(t *testing.T) {
	for host, want := range map[string]string{
		"A.test..": "a.test", "a.test:80:80": "a.test", "a.test.:]": "a.test", "[::1]:80": "[::1]", "[::1]": "[::1]",
	} {
		if got := hostOf(host); got != want {
			t.Errorf("%s: got %s, want %s", host, got, want)
		}
	}
}

func TestUnpublishedHost(t *testing.T) {
	s := newStage(t)
	s.backend("b", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.Host, r.Header, r.URL)
	}, func(b *backend.Backend) {
		b.HostHeader = backend.HostOfClient
	})
	s.config.Default, s.config.Publishes = "b", func(host string) bool { return host == "www.test" }
	header := program(t, `<set-header name="A"><value>1</value></set-header>`)
	s.config.APIs = []API{
		{Name: "plain", Path: "/plain", Backend: "b", HostHeader: backend.HostOfClient},
		{Name: "policy", Path: "/policy", Backend: "b", HostHeader: backend.HostOfClient, Program: header},
		{Name: "any", Path: "/any", Backend: "b", HostHeader: backend.HostOfClient, ForwardsAnyHost: true},
	}
	s.apply()
	for _, path := range []string{"/plain/a%2Fb?c", "/policy/a%2Fb?c", "/any/a%2Fb?c", "/a%2Fb?c"} {
		for host, kept := range map[string]bool{"WWW.test:8443": true, "grafana.internal": strings.HasPrefix(path, "/any")} {
			r := httptest.NewRequest(http.MethodGet, "http://"+host+path, nil)
			r.Header = http.Header{"X-Forwarded-Host": {host}, "Forwarded": {`for="192.0.2.1";host="` + host + `";proto=http`}}
			res, err := s.RoundTrip(r)
			if err != nil {
				t.Fatal(err)
			}
			got, _ := io.ReadAll(res.Body)
			mentions := map[bool]int{true: 3}[kept]
			if res.Body.Close(); strings.Count(string(got), host) != mentions || !strings.HasSuffix(string(got), "/a%2Fb?c") {
				t.Errorf("%s%s: the backend got %s, want the client's Host: %t", host, path, got, kept)
			}
		}
	}
}

package pipeline

import (
	"context"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"

	"meridian/gateway/backend"
	"meridian/gateway/membudget"
	"meridian/gateway/mtls"
	"meridian/gateway/policy"
	"meridian/internal/testing/certtest"
)

// externalStage serves an API whose backend echoes the body. In the policy, SERVER stands
// for the URL of another server, which has credentials that must not be sent.
func externalStage(t *testing.T, text string, serve http.HandlerFunc) *stage {
	t.Helper()
	s := newStage(t)
	s.o.Memory = membudget.New(32 << 20)
	s.sender.memory = s.o.Memory
	s.backend("api", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintf(w, "backend %s %.10s", r.Method, body)
	}, nil)
	s.backend("other", serve, func(b *backend.Backend) { b.Credentials.Header = http.Header{"Authorization": {"backend key"}} })
	s.config.APIs = []API{{Name: "a", Backend: "api", Program: program(t, strings.ReplaceAll(text, "SERVER", s.config.Backends.Backends[1].URL.String()))}}
	s.apply()
	t.Cleanup(func() {
		s.sender.shutdown(t.Context())
		if used := s.o.Memory.Stats().Used; used != 0 {
			t.Errorf("got %d bytes still reserved; want 0", used)
		}
	})
	return s
}

func sendTo(variable, path, attributes, children string) string {
	return fmt.Sprintf(`<send-request response-variable-name="%s" %s><set-url>SERVER%s</set-url>%s</send-request>`, variable, attributes, path, children)
}

func returnText(expression string) string {
	return `<return-response><set-body>@(` + expression + `)</set-body></return-response>`
}

const returnVariable = `<return-response response-variable-name="v"/>`

// TestExternalCalls runs each policy at a gateway and offline.
func TestExternalCalls(t *testing.T) {
	large := strings.Repeat("x", 4<<20+1)
	simulated := []policy.SimulatedResponse{
		{URL: "http://other.test/base/stall", Status: "timeout"},
		{URL: "http://other.test/base/broken", Status: "refused"},
		{URL: "http://other.test/base/moved", Status: "302"},
		{URL: "http://other.test/base/large", Status: "200", Body: large},
		{URL: "http://other.test/base/meet", Status: "200", Body: large[:100_000]},
		{Status: "403", Body: `{"n":7}`},
	}
	const keys = `string.Join(",", context.Variables.Keys)`
	for _, c := range []struct{ name, inbound, want, request string }{
		{"new", sendTo("v", "/a%2Fb?q=a eq 1", "", "") + returnVariable, `403 {"n":7}`, "GET /base/a%2Fb?q=a%20eq%201   "},
		{"copy", sendTo("v", "/", `mode="copy"`, "") + returnText(`context.Request.Body.As<string>()`), "200 hello", "POST /base/   hello"},
		{
			"children", sendTo("v", "/", "", `<set-method>PUT</set-method><header name="X-A"><value>@(context.Request.Method)</value></header><set-body>new</set-body><authentication-basic username="a" password="b"/>`) +
				returnText(`context.Request.Method + context.Request.Headers.ContainsKey("Authorization") + ((IResponse)context.Variables["v"]).Body.As<JObject>()["n"]`),
			"200 POSTFalse7", "PUT /base/ POST Basic YTpi new",
		},
		{
			"template", `<set-body>{"a":5}</set-body><set-header name="Content-Type"><value>application/json</value></set-header>` +
				sendTo("v", "/", `mode="copy"`, `<set-body template="liquid">a={{ body.a }}</set-body>`) + returnVariable,
			`403 {"n":7}`, "POST /base/   a=5",
		},
		{"no variable", sendTo("", "/", "", "") + returnText(`"" + context.Response.StatusCode`), "200 403", ""},
		{"redirect", sendTo("v", "/moved", "", "") + returnVariable, "302 ", ""},
		{"stalled body", sendTo("v", "/stall", `timeout="1"`, ""), "500 send-request Timeout", ""},
		{"broken", sendTo("v", "/broken", "", ""), "500 send-request BackendConnectionFailure", ""},
		{"ignored", sendTo("v", "/broken", `ignore-error="true"`, "") + returnText(`"" + (context.Variables["v"] == null)`), "200 True", ""},
		{"too large", sendTo("v", "/large", "", ""), "500 send-request PolicyEvaluationFailure", ""},
		{"traversal", `<send-request ignore-error="true"><set-url>@("SERVER/" + "%2e%2e/x")</set-url></send-request>`, "500 set-url PolicyEvaluationFailure", ""},
		{
			"wait for all", `<wait>` + sendTo("a", "/meet", "", "") + `<choose><when condition="true"><wait>` + sendTo("b", "/meet", "", "") + `</wait>` + sendTo("c", "/", "", "") + `</when></choose></wait>` + returnText(keys),
			"200 a,b,c", "",
		},
		{"wait for any", `<wait for="any">` + sendTo("a", "/", "", "") + sendTo("b", "/stall", `ignore-error="true"`, "") + `</wait>` + returnText(keys), "200 a", ""},
		{"wait fails", `<wait>` + sendTo("a", "/broken", "", "") + `<choose><when condition="true"><wait>` + sendTo("b", "/stall", "", "") + `</wait></when></choose></wait>`, "500 send-request BackendConnectionFailure", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			text := `<policies><inbound>` + c.inbound + `</inbound><on-error><set-body>@(context.LastError.Source + " " + context.LastError.Reason)</set-body></on-error></policies>`
			checkRequest := func(method, uri string, h http.Header, body string) {
				if got := strings.Join([]string{method, uri, h.Get("X-A"), h.Get("Authorization"), body}, " "); c.request != "" && got != c.request {
					t.Errorf("got the request %q; want %q", got, c.request)
				}
			}
			meet := make(chan bool)
			s := externalStage(t, text, func(w http.ResponseWriter, r *http.Request) {
				body, _ := io.ReadAll(r.Body)
				checkRequest(r.Method, r.RequestURI, r.Header, string(body))
				switch r.URL.Path {
				case "/base/stall":
					w.(http.Flusher).Flush()
					<-r.Context().Done()
				case "/base/broken":
					panic(http.ErrAbortHandler)
				case "/base/moved":
					w.Header().Set("Location", "/")
					w.WriteHeader(http.StatusFound)
				case "/base/large":
					io.WriteString(w, large)
				case "/base/meet": // responds only to two concurrent requests
					select {
					case meet <- true:
					case <-meet:
					case <-r.Context().Done():
					}
					io.WriteString(w, large[:100_000])
				default:
					says(403, `{"n":7}`)(w, r)
				}
			})
			request := func() *http.Request { return httptest.NewRequest("POST", "http://x.test/", strings.NewReader("hello")) }
			if s.Explain(t.Context(), request(), Arrival{}); len(s.asked()) > 0 {
				t.Error("a trace has sent a request")
			}
			if got := s.ask("POST", "http://x.test/", "hello"); fmt.Sprint(got.status, " ", got.body) != c.want {
				t.Errorf("got %d %s; want %s", got.status, got.body, c.want)
			}
			document := policy.Document{Text: []byte(strings.ReplaceAll(text, "SERVER", "http://other.test/base"))}
			result, problems, err := policy.Test(t.Context(), policy.TestOptions{Document: document, Scope: policy.ScopeAPI, Request: request(), External: simulated})
			if result == nil {
				t.Fatal(problems, err)
			}
			if got := result.Response.Status[:4] + result.Response.Body; got != c.want {
				t.Errorf("offline: got %s; want %s", got, c.want)
			}
			for _, m := range result.External {
				checkRequest(m.Method, strings.TrimPrefix(m.URL, "http://other.test"), m.Header, m.Body)
			}
		})
	}
}

func TestCopyGoesToTheBackend(t *testing.T) {
	s := externalStage(t, `<send-request mode="copy" response-variable-name="v"/>`+returnVariable, nil)
	got := s.ask("PUT", "http://x.test/a?b", "hello")
	if calls := fmt.Sprint(s.asked()); got.body != "backend PUT hello" || calls != "[api PUT /base/a?b Host=127.0.0.1]" {
		t.Errorf("got %q from %s; want the response of the backend", got.body, calls)
	}
}

func TestOneWayRequestsAreBounded(t *testing.T) {
	var received sync.WaitGroup
	s := externalStage(t, `<send-one-way-request mode="copy"><set-url>SERVER</set-url></send-one-way-request>`, func(_ http.ResponseWriter, r *http.Request) {
		if n, _ := io.Copy(io.Discard, r.Body); n != 3<<20 {
			t.Errorf("got %d bytes; want the whole body", n)
		}
		received.Done()
		<-r.Context().Done()
	})
	received.Add(2) // a quarter of the budget holds two bodies
	for _, size := range []int{policy.MaxBuffered + 1, 3 << 20, 3 << 20, 3 << 20} {
		if got := s.ask("POST", "http://x.test/", strings.Repeat("x", size)); got.body != "backend POST xxxxxxxxxx" {
			t.Fatalf("got %d %s; want the response of the backend", got.status, got.body)
		}
	}
	received.Wait()
	admitted := 0
	for admitted <= maxOneWay && s.sender.admit(new(http.Request), context.CancelFunc(sync.OnceFunc(s.sender.running.Done))) == nil {
		admitted++
	}
	if admitted != maxOneWay-2 {
		t.Errorf("got room for %d more requests; want %d", admitted, maxOneWay-2)
	}
}

func TestExternalCallThroughProxy(t *testing.T) {
	s := externalStage(t, `<send-request response-variable-name="v"><set-url>http://far.test/a</set-url><proxy url="SERVER" username="a" password="b"/></send-request>`+returnVariable,
		func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprint(w, r.RequestURI, " ", r.Header.Get("Proxy-Authorization"))
		})
	if got, want := s.ask("GET", "http://x.test/", "").body, "http://far.test/a Basic YTpi"; got != want {
		t.Errorf("got %q; want %q", got, want)
	}
}

func TestExternalCallWithPrivateCA(t *testing.T) {
	server := httptest.NewUnstartedServer(says(200, "trusted"))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	s := externalStage(t, strings.ReplaceAll(sendTo("v", "/a", "", ""), "SERVER", server.URL)+returnVariable, nil)
	if got := s.ask("GET", "http://x.test/", ""); got.status != 500 {
		t.Errorf("without the CA: got %d; want 500", got.status)
	}
	u, _ := url.Parse(server.URL)
	roots := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	s.config.Backends.Backends = append(s.config.Backends.Backends, backend.Backend{Name: "private", URL: u, TLS: backend.TLS{Roots: roots}})
	s.apply()
	if got := s.ask("GET", "http://x.test/", ""); got.body != "trusted" {
		t.Errorf("with the CA: got %d %s; want the response", got.status, got.body)
	}
}

func TestExternalCallPresentsItsOwnCertificate(t *testing.T) {
	ca := certtest.NewCA(t, "CA")
	cert, err := mtls.Parse(ca.Issue("caller").Bundle(), "")
	if err != nil {
		t.Fatal(err)
	}
	cert.Name = "a"
	server, _ := mutualBackend(t, ca, true)
	u, _ := url.Parse(server.URL)
	s := newStage(t)
	s.config.Deployment.MutualTLS = &mtls.Config{Certificates: []*mtls.Certificate{cert}}
	s.config.Backends.Backends = []backend.Backend{{Name: "b", URL: u, TLS: backend.TLS{Roots: ca.PEM()}}}
	s.config.APIs = []API{{Name: "a", Backend: "b", Program: program(t, `<policies>
<inbound><send-request mode="copy" response-variable-name="v"><authentication-certificate certificate-id="a"/></send-request></inbound>
<outbound><set-header name="X-Seen"><value>@(((IResponse)context.Variables["v"]).Body.As<string>())</value></set-header></outbound>
</policies>`)}}
	s.apply()
	if got := s.ask("GET", "http://x.test/", ""); got.header.Get("X-Seen") != "caller" || got.body != "" {
		t.Errorf("got %v and %q; want the certificate only in the external call", got.header, got.body)
	}
}

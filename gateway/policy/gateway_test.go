package policy_test

import (
	"cmp"
	"context"
	"crypto/tls"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"golang.org/x/sync/errgroup"

	"meridian/gateway"
	"meridian/gateway/backend"
	"meridian/gateway/membudget"
	"meridian/gateway/mtls"
	"meridian/gateway/pipeline"
	"meridian/gateway/policy"
	"meridian/gateway/policy/limit"
	"meridian/gateway/policy/subscription"
)

// TestGatewayAgrees sends the request of every case to a gateway over HTTP. The backend,
// other servers and the client must receive what the offline run predicts.
func TestGatewayAgrees(t *testing.T) {
	var cases errgroup.Group // unlike t.Parallel, this lets retry delays overlap
	defer cases.Wait()
	// With all cases running together, a TLS handshake can exceed the connect timeout on a busy machine.
	cases.SetLimit(12)
	for _, folder := range []string{"run", "published"} {
		paths, err := filepath.Glob("testdata/" + folder + "/*.txtar")
		if err != nil || len(paths) == 0 {
			t.Fatalf("no cases in %s: %v", folder, err)
		}
		for _, path := range paths {
			cases.Go(func() error {
				t.Run(folder+"_"+strings.TrimSuffix(filepath.Base(path), ".txtar"), func(t *testing.T) { compareRuns(t, path) })
				return nil
			})
		}
	}
}

func compareRuns(t *testing.T, path string) {
	want, problems, err := policy.Test(t.Context(), readCase(t, path))
	if want == nil || err != nil {
		t.Fatal(problems, err)
	}
	o := readCase(t, path) // the first run has changed the request
	servers := startServers(t, o, want)
	response := sendRequest(t, startGateway(t, o, want, servers), o)
	compare(t, "backend requests", atServer(want.Sent), servers.received())
	compare(t, "external requests", byURL(atServer(want.External)), byURL(servers.awaitExternal(len(want.External))))
	if diff := gocmp.Diff(predictedEvents(want), servers.loggedEvents()); diff != "" {
		t.Errorf("events (-offline +gateway)\n%s", diff)
	}
	want.Response.Status = want.Response.Status[:3] // custom reasons are not sent
	compare(t, "response", []policy.TestMessage{want.Response}, []policy.TestMessage{response})
}

// byURL sorts requests that may be sent concurrently.
func byURL(list []policy.TestMessage) []policy.TestMessage {
	slices.SortStableFunc(list, func(a, b policy.TestMessage) int { return cmp.Compare(a.URL, b.URL) })
	return list
}

func predictedEvents(result *policy.TestResult) (messages []string) {
	for _, e := range result.Trace {
		for _, v := range e.Values {
			if e.Element == "log-to-eventhub" && v.Name == "message" {
				messages = append(messages, v.Value)
			}
		}
	}
	return messages
}

func readCase(t *testing.T, path string) policy.TestOptions {
	o := policy.ReadCase(t, path)
	o.Options.Secret = nil // compare the values instead of their masks
	return o
}

// compare ignores the headers that the gateway adds outside of policies.
func compare(t *testing.T, what string, offline, live []policy.TestMessage) {
	t.Helper()
	for _, m := range slices.Concat(offline, live) {
		for name := range strings.FieldsSeq("Cdn-Loop Content-Length Date Forwarded Meridian-Reason X-Forwarded-For X-Forwarded-Host X-Forwarded-Proto X-Request-Id") {
			m.Header.Del(name)
		}
	}
	if diff := gocmp.Diff(offline, live, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("%s (-offline +gateway)\n%s", what, diff)
	}
}

// backendURL gives the API's own backend the gateway's host name, as an offline run does.
func backendURL(name string) *url.URL {
	if name == "" || name == "default" {
		return &url.URL{Scheme: "http", Host: "gateway.example.com"}
	}
	return &url.URL{Scheme: "http", Host: name + ".backend.test"}
}

// atServer converts predicted requests to the form in which a server sees them.
func atServer(predicted []policy.TestMessage) []policy.TestMessage {
	var out []policy.TestMessage
	for _, m := range predicted {
		if m.Status == "refused" {
			out = append(out, policy.TestMessage{Status: m.Status})
			continue
		}
		u, _ := backendURL(m.Backend).Parse(m.URL)
		u.Host = cmp.Or(m.Host, u.Host)
		m.URL, m.Host, m.Backend = u.String(), "", ""
		m.Certificate, _, _ = strings.Cut(m.Certificate, " ")
		out = append(out, m)
	}
	return out
}

func pipelineConfig(t *testing.T, o policy.TestOptions, predicted *policy.TestResult) pipeline.Config {
	o.Options.Subscriptions = o.Consumer.Subscription != nil
	tree, problems := policy.Read(o.Document, o.Scope, o.Options)
	if tree == nil {
		t.Fatal(problems)
	}
	program := policy.Link(tree)
	operation := pipeline.Operation{Name: "test", Method: cmp.Or(policy.Asked(o.Request), o.Request.Method), URLTemplate: cmp.Or(o.Template, "/*"), Program: program}
	if o.Unmatched {
		operation.URLTemplate = "/other"
	}
	c := pipeline.Config{APIs: []pipeline.API{{Name: "test", Revision: "1", Backend: "default", Program: program, Operations: []pipeline.Operation{operation}}}}
	c.APIs[0].SubscriptionRequired = o.Consumer.Subscription != nil
	if o.Unmatched && o.Scope < policy.ScopeAPI {
		c.APIs, c.Program = nil, program
	}
	c.Deployment.Region, c.Deployment.ServiceName, c.Deployment.MutualTLS = o.Region, "test", o.Options.MutualTLS
	names := map[string]bool{"default": true}
	for _, m := range predicted.Sent {
		names[cmp.Or(m.Backend, "default")] = true
	}
	for name := range names {
		b := backend.Backend{Name: name, URL: backendURL(name)}
		if slices.Contains(o.Answers, "timeout") {
			b.Timeouts.Header = 4 * time.Second
		}
		c.Backends.Backends = append(c.Backends.Backends, b)
	}
	return c
}

// fixedToken provides the access token that an offline run assumes.
type fixedToken struct{}

func (fixedToken) Check(_, _ string) error { return nil }

func (fixedToken) Token(context.Context, string, string) (string, error) {
	return "simulated-token", nil
}

type localRouter struct{}

func (localRouter) Arrive(string, netip.Addr) gateway.Route { return gateway.Route{} }

// startGateway returns the address of a gateway that can connect only to servers.
func startGateway(t *testing.T, o policy.TestOptions, predicted *policy.TestResult, servers *servers) string {
	arrival := pipeline.Arrival{ID: policy.TestID, Client: o.Client, Scheme: o.Request.URL.Scheme}
	p, err := pipeline.New(pipeline.Options{
		Backends: backend.Options{Names: servers, Dial: servers.dial},
		Limiter:  limit.New(limit.Options{}), Memory: membudget.New(32 << 20),
		Services: policy.Services{AccessTokens: fixedToken{}, LogEvent: servers.logEvent, Counters: policy.NewCounters()},
		Subscriptions: func() *subscription.Index {
			return subscription.NewIndex([]*subscription.Subscription{o.Consumer.Subscription})
		},
		Arrival: func(context.Context) pipeline.Arrival { return arrival },
	})
	require(t, err)
	t.Cleanup(func() { require(t, p.Shutdown(context.Background())) })
	require(t, p.Apply(pipelineConfig(t, o, predicted)))
	g, err := gateway.New(gateway.Options{
		Listen: []gateway.Listener{{Address: "127.0.0.1:0", TLS: o.Request.TLS != nil}}, Local: p, Router: localRouter{},
		Issued: serverCertificate, MutualTLS: func() *mtls.Config { return o.Options.MutualTLS },
	})
	require(t, err)
	require(t, g.Start())
	t.Cleanup(func() { require(t, g.Shutdown(context.Background())) })
	return g.Addrs()[0].String()
}

func sendRequest(t *testing.T, address string, o policy.TestOptions) policy.TestMessage {
	r := o.Request
	r.URL.Scheme, r.URL.Host = "http", address
	r.Header.Set("User-Agent", r.UserAgent()) // suppresses Go's default
	transport := &http.Transport{DisableCompression: true}
	if r.TLS != nil {
		r.URL.Scheme = "https"
		transport.TLSClientConfig = &tls.Config{ServerName: r.Host, Certificates: []tls.Certificate{*o.Options.MutualTLS.Certificates[0].TLS}}
	}
	defer transport.CloseIdleConnections()
	resp, err := transport.RoundTrip(r)
	require(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	require(t, err)
	return policy.TestMessage{Status: resp.Status[:3], Header: resp.Header, Body: string(body)}
}

func require(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

package integration

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/testing/longtest"
	"meridian/internal/testing/porttest"
	"meridian/node"
)

// regionalApp responds with its name, the X-Pass headers and the request body.
type regionalApp struct {
	*httptest.Server
	hung    atomic.Bool
	resume  chan struct{} // closed to end the hang
	dropped atomic.Int32  // requests for /drop, whose connection it closes
}

func newRegionalApp(t *testing.T, name string) *regionalApp {
	a := &regionalApp{resume: make(chan struct{})}
	a.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		switch {
		case a.hung.Load():
			select {
			case <-r.Context().Done():
			case <-a.resume:
				fmt.Fprint(w, "resumed")
			}
		case r.URL.Path == "/drop":
			a.dropped.Add(1)
			panic(http.ErrAbortHandler)
		case r.Header.Get("Upgrade") != "":
			echo(w, r)
		default:
			fmt.Fprintf(w, "%s %v %s", name, r.Header["X-Pass"], body)
		}
	}))
	a.Listener.Close()
	a.Listener = must[net.Listener](t)(net.Listen("tcp", porttest.Reserve(t, "127.0.0.1").String()))
	a.Start()
	t.Cleanup(a.Close)
	return a
}

// TestDeadApplication stops the applications of three regions one after the other. Each
// gateway uses only the application of its own region.
func TestDeadApplication(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	usApp, euApp, jpApp := newRegionalApp(t, "us"), newRegionalApp(t, "eu"), newRegionalApp(t, "jp")
	plan := strings.Replace(ownGateways, "Performance", "Priority", 1) + fmt.Sprintf(`
backends:
  - {name: westus2, url: %q, azureRegion: West US 2, probe: {path: /}}
  - {name: westeurope, url: %q, azureRegion: West Europe, probe: {path: /}}
  - {name: japaneast, url: %q, azureRegion: Japan East, probe: {path: /}}
apis:
  - {name: app, path: /, policies: {file: app.xml}}
`, usApp.URL, euApp.URL, jpApp.URL)
	list := withGateways(threeRegions())
	for _, r := range list {
		r.edit = func(o *node.Options) {
			r.files.write(t, "app.xml", `<policies><inbound>
<set-backend-service backend-id="@(context.Deployment.GatewayId)"/>
<set-header name="X-Pass" exists-action="append"><value>1</value></set-header>
<choose>
  <when condition="@(context.Request.Method == "PUT")"><set-body>@(context.Request.Body.As<string>() + "!")</set-body></when>
  <when condition="@(context.Request.Method == "DELETE")">
    <rate-limit-by-key calls="2" renewal-period="300" counter-key="k"/>
    <quota-by-key calls="3" renewal-period="0" counter-key="k"/>
  </when>
  <when condition="@(context.Request.Method == "PATCH" && context.Deployment.GatewayId == "westeurope")">
    <rate-limit-by-key calls="1" renewal-period="300" counter-key="@(context.Request.Url.Path)"/>
    <quota-by-key calls="1" renewal-period="0" counter-key="eu"/>
  </when>
</choose></inbound>
<on-error><set-body>@("error in " + context.Deployment.GatewayId)</set-body></on-error></policies>`)
			o.Config.Gateway.AllowedBackends = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
		}
	}
	c := startRegions(t, plan, list)
	c.awaitGateways(t)
	us, eu := c.list[0], c.list[1]
	wait(t, "all backends", func() bool {
		return !slices.ContainsFunc(c.list, func(r *member) bool { return len(r.Serve.Inspector.UnusableBackends(time.Now())) > 0 })
	})
	send := func(at *member, method, path, body string) string {
		r := must[*http.Request](t)(http.NewRequestWithContext(t.Context(), method, "http://"+at.Serve.Edge.GatewayAddrs()[0].String()+path, strings.NewReader(body)))
		client := at.asGateway().client
		client.Timeout = time.Minute
		res := must[*http.Response](t)(client.Do(r))
		defer res.Body.Close()
		return fmt.Sprintf("%d %s", res.StatusCode, must[[]byte](t)(io.ReadAll(res.Body)))
	}
	check := func(at *member, method, path, body, want string) {
		t.Helper()
		if got := send(at, method, path, body); got != want {
			t.Errorf("%s %s at %s: got %.60q, want %.60q", method, path, at.name, got, want)
		}
	}

	check(us, "POST", "/drop", "a", "502 error in westus2")
	if n := euApp.dropped.Load() + jpApp.dropped.Load(); n != 0 {
		t.Errorf("a request that a backend had received was sent again %d times", n)
	}

	usApp.Close()
	check(us, "POST", "/", "a", "200 eu [1] a")
	check(us, "PUT", "/", "a", "200 eu [1] a!")
	us.asGateway().dial(t).Close()
	check(us, "DELETE", "/", "", "200 eu [1] ")
	check(us, "DELETE", "/", "", "200 eu [1] ")
	check(us, "DELETE", "/", "", "429 error in westus2")
	check(us, "PATCH", "/a", "", "200 eu [1] ")
	check(us, "PATCH", "/a", "", "429 error in westeurope")
	check(us, "PATCH", "/b", "", "403 error in westeurope")
	if status, _, _ := us.visit(t, "contoso-westus2-01.direct.gtm.test"); status != http.StatusBadGateway {
		t.Errorf("got status %d for the direct name, want 502", status)
	}
	wait(t, "a trace that explains the relay", func() bool {
		got, _ := us.Serve.Inspector.Request(t.Context(), api.RequestQuery{URL: "http://contoso.gtm.test/"})
		return got.Relay != nil && got.Relay.To == "westeurope" && strings.Contains(got.Relay.Why, "no usable backend")
	})
	check(eu, "DELETE", "/", "", "200 eu [1] ") // the relayed calls were counted only once
	large := strings.Repeat("a", 100_000)
	check(us, "PUT", "/", large, "200 eu [1] "+large+"!")

	euApp.hung.Store(true)
	waiting := make(chan string, 1)
	go func() {
		defer close(waiting)
		waiting <- send(us, "POST", "/", "a")
	}()
	wait(t, "a trace that avoids the hung application", func() bool {
		got, _ := us.Serve.Inspector.Request(t.Context(), api.RequestQuery{URL: "http://contoso.gtm.test/"})
		return got.Relay != nil && got.Relay.To == "japaneast"
	})
	wait(t, "relaying past the second dead application", func() bool { return send(us, "POST", "/", "a") == "200 jp [1] a" })
	us.mustSetDisabled(t, "westus2", true)
	check(us, "POST", "/", "late", "200 jp [1] late")
	us.mustSetDisabled(t, "westus2", false)

	close(euApp.resume)
	if got := <-waiting; got != "200 resumed" {
		t.Errorf("got %q for the request that waited for a busy application, want its response", got)
	}

	euApp.Close()
	jpApp.Close()
	wait(t, "the local on-error policy", func() bool { return send(us, "POST", "/", "a") == "502 error in westus2" })
}

package simulation

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/configs/nodefile"
	"meridian/internal/catalogue"
	"meridian/internal/filewatch"
	"meridian/internal/testing/certtest"
	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/longtest"
	"meridian/internal/testing/seedtest"
	"meridian/internal/testing/simnet"
	"meridian/node"
	"meridian/node/base"
)

const failingDocument = `name: www
zone: gtm.test
nameServers: [{name: ns1.gtm.test, addresses: [10.0.0.1]}]
locations: [{name: westus2}]
profiles:
  - {name: other, ttl: 30, endpoints: [{name: a, target: 192.0.2.1, endpointLocation: westus2, alwaysServe: Enabled}]}
backends:
  - {name: app, url: 'http://10.0.0.2:9000', region: westus2, probe: {path: /status}}
  - {name: nearest, type: Pool, pool: {services: [{id: app}]}}
apis: [{name: default, path: /, backend: nearest}]
notifications:
  - {name: a, type: Slack, url: 'https://chat.test/in', events: [problems]}
`

const failingNodeFile = `node: {name: us, location: westus2, roles: [gateway], dataDir: data}
resolver: {servers: ["127.0.0.1:9"]}
service: service.yaml
gateway:
  listen: [{address: "10.0.0.1:443", tls: true, certificate: tls.pem, key: tls.pem}]
  advertise: [10.0.0.1]
`

// failingRig is a standalone gateway with its application, a client and the receivers of its alerts.
type failingRig struct {
	t      *testing.T
	dir    string
	host   *simnet.Host
	ca     *certtest.Cert
	node   *node.Node
	status atomic.Int32 // of the application's responses, except to probes
	alerts syncedBuffer
}

func (r *failingRig) DialContext(ctx context.Context, _, address string) (net.Conn, error) {
	return r.host.Dial(ctx, address)
}

func (r *failingRig) RoundTrip(req *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(req.Body)
	fmt.Fprintf(&r.alerts, "%s %s\n", req.URL.Path, body)
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, err
}

func (r *failingRig) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	if req.URL.Path != "/status" {
		w.WriteHeader(int(r.status.Load()))
	}
}

func (r *failingRig) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *failingRig) edit(pairs ...string) {
	text := strings.NewReplacer(pairs...).Replace(failingDocument)
	r.check(os.WriteFile(filepath.Join(r.dir, "service.yaml"), []byte(text), 0o600))
}

// force is like edit, for a change that the probes would hold.
func (r *failingRig) force(pairs ...string) {
	r.edit(pairs...)
	bundle := api.Bundle{Document: strings.NewReplacer(pairs...).Replace(failingDocument)}
	options := api.ChangeOptions{By: "alice", Reason: "test", Bypass: []string{catalogue.CheckProbes}}
	_, err := r.node.Declare.Plans.Editor.PutPlan(r.t.Context(), bundle, "", options)
	r.check(err)
}

func (r *failingRig) certify(ca *certtest.Cert) {
	const name = "www.gtm.test"
	cert := ca.Issue(name, func(c *x509.Certificate) {
		c.DNSNames, c.ExtKeyUsage, c.NotAfter = []string{name}, nil, time.Now().AddDate(1, 0, 0)
	})
	r.check(os.WriteFile(filepath.Join(r.dir, "tls.pem"), cert.Bundle(), 0o600))
}

func (r *failingRig) repair() {
	r.edit()
	r.certify(r.ca)
	r.status.Store(http.StatusOK)
}

// request sends five requests a second.
func (r *failingRig) request(seconds int) {
	client := http.Client{Transport: &http.Transport{
		DialContext: r.DialContext, TLSClientConfig: &tls.Config{
			RootCAs: r.ca.Pool(), ServerName: "www.gtm.test", CurvePreferences: []tls.CurveID{tls.X25519},
		},
	}}
	defer client.CloseIdleConnections()
	req := must[*http.Request](r.t)(http.NewRequestWithContext(r.t.Context(), http.MethodGet, "https://10.0.0.1", nil))
	req.Host = "www.gtm.test"
	for i := range 5 * seconds {
		next := time.After(200 * time.Millisecond)
		if res, err := client.Do(req); err == nil {
			_, _ = io.Copy(io.Discard, res.Body)
			res.Body.Close()
		}
		if <-next; i == 30 {
			client.CloseIdleConnections() // a changed certificate has been loaded by now
		}
	}
}

func startFailingRig(t *testing.T, dir string) *failingRig {
	network := simnet.New(1)
	r := &failingRig{t: t, dir: dir, host: network.Host("10.0.0.1"), ca: certtest.NewCA(t, "ca")}
	r.repair()
	app := &http.Server{Handler: r, ReadHeaderTimeout: time.Minute}
	listener := must[net.Listener](t)(network.Host("10.0.0.2").Listen(":9000"))
	t.Cleanup(func() { app.Close() })
	go func() { _ = app.Serve(listener) }()
	config, err := nodefile.Parse(filepath.Join(dir, "node.yaml"), []byte(failingNodeFile), os.LookupEnv)
	r.check(err)
	r.node = must[*node.Node](t)(node.New(node.Options{
		Config: config, Version: "test",
		Test: node.TestOptions{
			Atlas: smallAtlas,
			System: &base.System{
				ProbeDialer: r, BackendDialer: r, ListenGateway: r.host.Listen, Transport: r, WatchFiles: filewatch.New,
				Root: dir, Random: seedtest.Sources(1, ""),
			},
		},
	}))
	t.Cleanup(func() {
		_ = r.node.Shutdown(context.Background())
		time.Sleep(time.Minute)
	})
	r.check(r.node.Start())
	return r
}

func TestFailingServiceRaisesOneAlert(t *testing.T) {
	respond := func(status int32) func(*failingRig) { return func(r *failingRig) { r.status.Store(status) } }
	for name, tt := range map[string]struct {
		fault  func(*failingRig)
		change string
	}{
		"401": {fault: respond(401)},
		"429": {fault: respond(429)},
		"403 after a change of another service": {fault: func(r *failingRig) {
			r.edit("ttl: 30", "ttl: 20")
			r.request(3)
			r.status.Store(403)
		}},
		"500 and an attempted fix": {fault: func(r *failingRig) {
			r.status.Store(500)
			r.request(8)
			r.edit("name: default", "name: all")
		}},
		"port":        {func(r *failingRig) { r.force(":9000", ":9001") }, "run: meridian plan undo plan-1."},
		"certificate": {func(r *failingRig) { r.certify(certtest.NewCA(r.t, "other")) }, "tls.pem was replaced on us"},
	} {
		t.Run(name, func(t *testing.T) {
			if tt.change == "" {
				longtest.Mark(t)
			}
			dir := memoryDir(t)
			clocktest.Bubble(t, func(t *testing.T) { startFailingRig(t, dir).testOutage(tt.fault, tt.change) })
		})
	}
}

func (r *failingRig) testOutage(fault func(*failingRig), change string) {
	r.request(20)
	if got := r.alerts.String(); got != "" {
		r.t.Fatalf("got %s before the fault, want no alert", got)
	}
	start := time.Now()
	fault(r)
	r.request(30 - int(time.Since(start).Seconds()))
	causes := must[api.Status](r.t)(r.node.API.Views.Status(r.t.Context())).Causes
	causes = slices.DeleteFunc(causes, func(c api.Cause) bool {
		return c.Severity == catalogue.Info || c.Code == catalogue.CheckNeverPassed // its advice stays visible
	})
	if len(causes) != 1 || causes[0].Code != catalogue.ServiceFailing {
		r.t.Fatalf("got the causes %+v, want only a failing service", causes)
	}
	text := causes[0].Text
	if !strings.Contains(text, change) || change == "" && strings.Contains(text, api.AfterChange) {
		r.t.Errorf("got %q, want the change %q", text, change)
	}
	if got := r.alerts.String(); strings.Count(got, text) != 1 {
		r.t.Errorf("got the alerts\n%swant %q once", got, text)
	}
	r.repair()
	r.request(35)
	if got := r.alerts.String(); strings.Count(got, "\n") != 2 || strings.Count(got, "🟢") != 1 {
		r.t.Errorf("got\n%swant one alert and one resolution", got)
	}
}

package healthprobe

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"testing"
	"time"

	"meridian/internal/testing/certtest"
	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/simnet"
)

const busyHosts = 100

// noPacket stands for the failures that do not show whether this node's network works.
const noPacket Reason = "no packet"

// busyGateway serves the checks of many hosts, which have one wildcard certificate at first.
type busyGateway struct {
	*testing.T
	ca       *certtest.Cert
	listener net.Listener
	network  *simnet.Network
	client   *simnet.Host
	verify   Verify
	prober   *NetProber

	mu         sync.Mutex
	certs      map[string]*tls.Certificate // by host; "" is for the others
	handshakes int
	respond    func(http.ResponseWriter, *http.Request) (done bool)
}

func (g *busyGateway) DialContext(ctx context.Context, _, address string) (net.Conn, error) {
	return g.client.Dial(ctx, address)
}

func newBusyGateway(t *testing.T) *busyGateway {
	t.Helper()
	network := simnet.New(1)
	listener, err := network.Host("10.0.0.1").Listen("10.0.0.1:443")
	if err != nil {
		t.Fatal(err)
	}
	g := &busyGateway{
		T: t, ca: certtest.NewCA(t, "ca"), listener: listener, network: network, client: network.Host("10.0.0.2"),
		certs: map[string]*tls.Certificate{}, respond: func(http.ResponseWriter, *http.Request) bool { return false },
	}
	g.present("", "*.example.com")
	g.prober = NewNetProber(ProberOptions{Roots: g.ca.Pool(), Dialer: g})
	server := &http.Server{Handler: g, ReadHeaderTimeout: time.Minute, ErrorLog: quietLog()}
	config := &tls.Config{GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.handshakes++
		return g.certificate(hello.ServerName), nil
	}}
	go func() { _ = server.Serve(tls.NewListener(listener, config)) }()
	t.Cleanup(func() {
		time.Sleep(2 * keptLifetime)
		_ = server.Close()
		time.Sleep(time.Minute)
	})
	return g
}

func quietLog() *log.Logger { return slog.NewLogLogger(slog.DiscardHandler, slog.LevelError) }

func (g *busyGateway) certificate(host string) *tls.Certificate {
	if c := g.certs[host]; c != nil {
		return c
	}
	return g.certs[""]
}

func (g *busyGateway) present(host, name string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.certs[host] = new(g.ca.Issue(name, func(c *x509.Certificate) { c.DNSNames = []string{name} }).TLS())
}

func (g *busyGateway) intercept(f func(http.ResponseWriter, *http.Request) bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.respond = f
}

func (g *busyGateway) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	g.mu.Lock()
	respond, misdirected := g.respond, g.certificate(r.Host) != g.certificate(r.TLS.ServerName)
	g.mu.Unlock()
	if !respond(w, r) && misdirected {
		w.WriteHeader(http.StatusMisdirectedRequest)
	}
}

// round probes each host once after a pause, checks the failures, and returns the number of handshakes.
func (g *busyGateway) round(want map[int]Reason) int {
	g.Helper()
	time.Sleep(10 * time.Second)
	failed := map[int]Reason{}
	for i := range busyHosts {
		host := fmt.Sprintf("s%d.example.com", i)
		check := Check{Protocol: HTTPS, Port: 443, Path: "/", Host: host, Gateway: true, Timeout: time.Second / 2}
		check.Verify, check.Ranges = g.verify, []StatusRange{{200, 299}, {421, 421}}
		start := time.Now()
		r := g.prober.Probe(g.Context(), Target{ID: TargetID(host), Addr: netip.MustParseAddr("10.0.0.1"), Check: check})
		if !r.OK() {
			failed[i] = r.Reason
		}
		if r.unanswered() {
			failed[i] = noPacket
		}
		if took := time.Since(start); took > check.Timeout || r.OK() && r.certificates[0].VerifyHostname(host) != nil {
			g.Errorf("%s: got %+v after %v", host, r, took)
		}
	}
	if !maps.Equal(failed, want) {
		g.Errorf("got the failures %v, want %v", failed, want)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	defer func() { g.handshakes = 0 }()
	return g.handshakes
}

func allHosts(reason Reason) map[int]Reason {
	out := map[int]Reason{}
	for i := range busyHosts {
		out[i] = reason
	}
	return out
}

// TestChecksShareConnections expects the results that new connections would give.
func TestChecksShareConnections(t *testing.T) {
	const host = "s50.example.com"
	forHost := func(h http.HandlerFunc) func(http.ResponseWriter, *http.Request) bool {
		return func(w http.ResponseWriter, r *http.Request) bool {
			if r.Host == host {
				h(w, r)
			}
			return r.Host == host
		}
	}
	for name, fault := range map[string]func(*busyGateway) map[int]Reason{
		"a wrong certificate for one host": func(g *busyGateway) map[int]Reason {
			g.present(host, "other.example.net")
			return map[int]Reason{50: ReasonTLSNameMismatch}
		},
		"a certificate that covers only one host": func(g *busyGateway) map[int]Reason {
			g.present("", host)
			want := allHosts(ReasonTLSNameMismatch)
			delete(want, 50)
			return want
		},
		"a valid certificate for one host": func(g *busyGateway) map[int]Reason {
			g.present(host, host)
			return nil
		},
		"a failing service": func(g *busyGateway) map[int]Reason {
			g.intercept(forHost(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "down", http.StatusBadGateway) }))
			return map[int]Reason{50: ReasonStatus}
		},
		"a service that fails slowly": func(g *busyGateway) map[int]Reason {
			g.intercept(forHost(func(w http.ResponseWriter, _ *http.Request) {
				time.Sleep(300 * time.Millisecond)
				w.WriteHeader(http.StatusBadGateway)
			}))
			return map[int]Reason{50: ReasonStatus}
		},
		"dropped packets": func(g *busyGateway) map[int]Reason {
			g.intercept(forHost(func(http.ResponseWriter, *http.Request) {
				g.network.Split([]string{"10.0.0.1"}, []string{"10.0.0.2"})
			}))
			want := allHosts(noPacket)
			maps.DeleteFunc(want, func(i int, _ Reason) bool { return i < 50 })
			g.round(want)
			return allHosts(noPacket)
		},
		"a hanging service": func(g *busyGateway) map[int]Reason {
			g.intercept(forHost(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
			g.round(map[int]Reason{50: noPacket})
			return map[int]Reason{50: ReasonTimeoutHeaders}
		},
		"a body that is not read to its end": func(g *busyGateway) map[int]Reason {
			g.intercept(forHost(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(make([]byte, 2*MaxBody)) }))
			return nil
		},
		"a proxy that refuses other names": func(g *busyGateway) map[int]Reason {
			g.intercept(func(w http.ResponseWriter, r *http.Request) bool {
				if r.Host != r.TLS.ServerName {
					w.WriteHeader(http.StatusForbidden)
				}
				return true
			})
			return nil
		},
		"no new connections": func(g *busyGateway) map[int]Reason {
			_ = g.listener.Close()
			return allHosts(ReasonRefused)
		},
	} {
		t.Run(name, func(t *testing.T) {
			clocktest.Bubble(t, func(t *testing.T) {
				g := newBusyGateway(t)
				if first, later := g.round(nil), g.round(nil); first > busyHosts/2 || later > busyHosts/2 {
					t.Errorf("got %d and %d handshakes for %d checks, want less than half as many", first, later, busyHosts)
				}
				want := fault(g)
				g.round(want)
				g.round(want)
			})
		})
	}
}

func TestNewCheckOfHostWithoutCertificate(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		g := newBusyGateway(t)
		g.verify = VerifyNone
		for i := range busyHosts {
			g.present(fmt.Sprintf("s%d.example.com", i), fmt.Sprintf("s%d.example.com", i))
		}
		g.mu.Lock()
		g.certs[""], g.certs["s50.example.com"] = nil, nil
		g.mu.Unlock()
		g.intercept(func(http.ResponseWriter, *http.Request) bool { return true })
		g.round(map[int]Reason{50: ReasonTLSAlert})
	})
}

// TestEachCheckGetsItsOwnHandshake uses a proxy that has its own certificates, and never responds with 421.
func TestEachCheckGetsItsOwnHandshake(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		g := newBusyGateway(t)
		g.intercept(func(http.ResponseWriter, *http.Request) bool { return true })
		g.round(nil)
		g.round(nil)
		g.present("s50.example.com", "other.example.net")
		time.Sleep(recheckHost)
		g.round(map[int]Reason{50: ReasonTLSNameMismatch})
		if n := g.round(map[int]Reason{50: ReasonTLSNameMismatch}); n > busyHosts/10 {
			t.Errorf("got %d handshakes for %d checks, want few", n, busyHosts)
		}
	})
}

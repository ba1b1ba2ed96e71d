package integration

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/internal/testing/geotest"
	"meridian/internal/testing/porttest"
	"meridian/internal/testing/waittest"
	"meridian/node"
	"meridian/node/state/journal"
	"meridian/node/state/snapshot"
	"meridian/routing/geo"
)

// patience is the timeout for conditions that should hold soon.
const patience = 15 * time.Second

// nodeDir holds a node's configuration files and output.
type nodeDir struct {
	dir string
	log syncedBuffer
}

// syncedBuffer is a buffer that is safe for concurrent use.
type syncedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (s *syncedBuffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}

func (s *syncedBuffer) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String()
}

// head is the beginning of every service document of the tests.
const head = `name: contoso
zone: gtm.test
nameServers: [{name: ns1.gtm.test, addresses: [127.0.0.1]}]
`

// plain is a document with one profile that is not probed, answering address.
func plain(address string) string {
	return head + `
profiles:
  - name: shop
    trafficRoutingMethod: Priority
    ttl: 30
    endpoints:
      - {name: a, target: ` + address + `, alwaysServe: Enabled}
`
}

func newNodeDir(t *testing.T, service string) *nodeDir {
	t.Helper()
	w := &nodeDir{dir: t.TempDir()}
	w.write(t, "service.yaml", service)
	return w
}

func (w *nodeDir) path(name string) string { return filepath.Join(w.dir, name) }

// write replaces a file atomically, so that a watching node never reads part of it.
func (w *nodeDir) write(t *testing.T, name, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(w.path(name)), 0o755); err != nil {
		t.Fatal(err)
	}
	whole := w.path(name) + ".whole"
	if err := os.WriteFile(whole, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(whole, w.path(name)); err != nil {
		t.Fatal(err)
	}
}

// config returns a node configuration with free ports and an unreachable resolver.
func (w *nodeDir) config(t *testing.T) *nodefile.Node {
	t.Helper()
	text := `
node: {name: a-1, location: West US 2, roles: [dns, probe, admin], dataDir: data}
dns: {listen: ["127.0.0.1:0"]}
resolver: {servers: ["127.0.0.1:9"]}
admin: {listen: "127.0.0.1:0", auth: auto}
service: service.yaml
`
	c, err := nodefile.Parse(w.path("node.yaml"), []byte(text), func(string) (string, bool) { return "", false })
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func (w *nodeDir) options(t *testing.T) node.Options {
	return node.Options{
		Config: w.config(t), Version: "test", Logger: slog.New(slog.NewTextHandler(&w.log, nil)),
		Test: node.TestOptions{Atlas: smallAtlas},
	}
}

// start runs a node until the test ends.
func (w *nodeDir) start(t *testing.T, edit func(*node.Options)) *node.Node {
	t.Helper()
	o := w.options(t)
	if edit != nil {
		edit(&o)
	}
	n, err := node.New(o)
	if err != nil {
		t.Fatalf("new: %v", err)
	}
	t.Cleanup(func() { stop(t, n) })
	if err := n.Start(); err != nil {
		t.Fatalf("start: %v", err)
	}
	return n
}

func stop(t *testing.T, n *node.Node) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := n.Shutdown(ctx); err != nil {
		t.Errorf("shutdown: %v", err)
	}
}

// ask asks a node's DNS server.
func ask(t *testing.T, n *node.Node, name string, rrtype uint16) *resolver.Reply {
	t.Helper()
	m, err := exchange(n.DNSAddrs()[0], name, rrtype)
	if err != nil {
		t.Fatalf("asking for %s: %v", name, err)
	}
	return m
}

func exchange(to netip.AddrPort, name string, rrtype uint16) (*resolver.Reply, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	return resolver.Client{}.Query(ctx, to, "udp", dnswire.Name(name), rrtype, resolver.QueryOptions{})
}

// addrs returns the addresses of a name, or a response code such as "NXDOMAIN" if there are none.
func addrs(t *testing.T, n *node.Node, name string) string {
	t.Helper()
	return formatReply(ask(t, n, name, dnswire.TypeA))
}

func formatReply(m *resolver.Reply) string {
	var out []string
	for _, rr := range m.Answer {
		out = append(out, rr.Data)
	}
	if len(out) == 0 {
		return m.RcodeName
	}
	slices.Sort(out)
	return strings.Join(out, " ")
}

// serial is the SOA serial served.
func serial(t *testing.T, n *node.Node) uint32 {
	t.Helper()
	m := ask(t, n, "gtm.test.", dnswire.TypeSOA)
	if len(m.Answer) != 1 {
		t.Fatalf("SOA: got %v", m)
	}
	return m.Answer[0].Serial
}

var wait = poller.Until

var poller = waittest.Poller{Timeout: patience, Interval: 10 * time.Millisecond}

// get calls the admin API and returns the status code. It decodes the response into out unless that
// is nil.
func get(t *testing.T, n *node.Node, method, path string, out any) int {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, "http://"+n.AdminAddr()+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	c := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := c.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	if out != nil {
		if err := json.Unmarshal(data, out); err != nil {
			t.Fatalf("%s %s: status %d: %v: %s", method, path, resp.StatusCode, err, data)
		}
	}
	return resp.StatusCode
}

// target is a TCP listener that can be taken away and brought back.
type target struct {
	addr string
	l    net.Listener
	done sync.WaitGroup
}

func newTarget(t *testing.T, ip string) *target {
	x := &target{addr: porttest.Reserve(t, ip).String()}
	x.up(t)
	t.Cleanup(x.down)
	return x
}

func (x *target) up(t *testing.T) {
	t.Helper()
	l, err := net.Listen("tcp", x.addr)
	if err != nil {
		t.Fatal(err)
	}
	x.l = l
	x.done.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_ = c.Close()
		}
	})
}

func (x *target) down() {
	_ = x.l.Close()
	x.done.Wait()
}

func (x *target) port() string {
	_, port, _ := net.SplitHostPort(x.addr)
	return port
}

// kinds are the kinds of a node's events, oldest first.
func kinds(n *node.Node) []string {
	var out []string
	events, _ := n.State.Journal.Since("", journal.MaxEvents)
	for _, e := range events {
		out = append(out, e.Kind)
	}
	return out
}

// hasEvent reports whether an event of a kind has a text.
func hasEvent(n *node.Node, kind, text string) bool {
	n.State.Publisher.Flush() // answers change first, and the journal follows
	events, _ := n.State.Journal.Since("", journal.MaxEvents)
	for _, e := range events {
		if e.Kind == kind && strings.Contains(e.Text, text) {
			return true
		}
	}
	return false
}

func must[T any](t *testing.T) func(T, error) T {
	return func(v T, err error) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// free returns an error if any of the addresses is still bound.
func free(addrs ...string) error {
	for _, a := range addrs {
		l, err := net.Listen("tcp", a)
		if err != nil {
			return fmt.Errorf("%s is still bound: %w", a, err)
		}
		_ = l.Close()
	}
	return nil
}

func smallAtlas(geo.Options) (snapshot.Atlas, error) { return geotest.Atlas{}, nil }

// compilePlan compiles a document without a node.
func compilePlan(t *testing.T, text string) *snapshot.Generation {
	t.Helper()
	b := must[*configs.Bundle](t)(configs.NewBundle("service.yaml", []byte(text), nil))
	return must[*snapshot.Generation](t)((&snapshot.Compiler{Atlas: smallAtlas, Log: slog.New(slog.DiscardHandler)}).Compile(b, "service.yaml", intent.PlanVersion{Term: 1, Seq: 1}, nil))
}

//go:build linux

package harness

import (
	"context"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/internal/testing/hosttest"
)

// Node is a running meridian with its documents in a folder: node.yaml,
// service.yaml, the admin socket admin.sock and the data directory state.
type Node struct {
	*hosttest.Process
	Dir string
	NS  hosttest.Namespace
	API *client.Client
}

// NewNode writes the documents of a node; it is started by start.
func NewNode(t *testing.T, ns hosttest.Namespace, nodeFile, service string) *Node {
	t.Helper()
	n := &Node{Dir: hosttest.Folder(t), NS: ns}
	hosttest.Write(t, n.Dir, "node.yaml", nodeFile, "service.yaml", service)
	c, err := client.New(client.Options{Servers: []string{n.Server()}, Timeout: StartTime / 2})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	n.API = c
	return n
}

// Serve writes the documents of a node, starts it and waits until it is ready.
func Serve(t *testing.T, ns hosttest.Namespace, nodeFile, service string) *Node {
	t.Helper()
	n := NewNode(t, ns, nodeFile, service)
	n.Start(t)
	n.Ready(t)
	return n
}

// ExcessStartTime returns how far took exceeds three times the duration of compiling the node's documents
// with the CLI. This compensates for a busy machine.
func (n *Node) ExcessStartTime(t *testing.T, took time.Duration) time.Duration {
	t.Helper()
	begin := time.Now()
	hosttest.Run(t, "meridian", "check", n.Path("node.yaml"))
	busy := time.Since(begin)
	t.Logf("a start took %v, to check its documents %v", took, busy)
	return took - 3*busy
}

// Server is the node's admin server, as --server takes it.
func (n *Node) Server() string { return "unix://" + n.Dir + "/admin.sock" }

func (n *Node) Path(name string) string { return n.Dir + "/" + name }

// Start starts the node, again if it has ended.
func (n *Node) Start(t *testing.T, prefix ...string) {
	t.Helper()
	n.Process = hosttest.Start(t, nil, n.NS.Command(append(prefix, "meridian", "serve", "-c", n.Path("node.yaml"))...)...)
}

func (n *Node) Ready(t *testing.T) {
	t.Helper()
	hosttest.Eventually(t, StartTime, "node being ready", func() (bool, string) {
		if !n.Alive() {
			t.Fatalf("the node ended: %v\n%s", n.Err, n.Log.String())
		}
		r, err := n.API.Ready(context.Background())
		return err == nil && r.Ready, hosttest.Tail(n.Log.String())
	})
}

func (n *Node) Status(t *testing.T) api.Status {
	t.Helper()
	s, err := n.API.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// Problem returns the problem of the status with a code.
func (n *Node) Problem(t *testing.T, code string) (api.Problem, bool) {
	t.Helper()
	all := n.Status(t).Problems
	i := slices.IndexFunc(all, func(p api.Problem) bool { return p.Code == code })
	if i < 0 {
		return api.Problem{}, false
	}
	return all[i], true
}

// Event waits for an event of a kind and returns the newest one.
func (n *Node) Event(t *testing.T, kind string) api.Event {
	t.Helper()
	var found api.Event
	hosttest.Eventually(t, ConvergeTime, "event "+kind, func() (bool, string) {
		all, err := n.API.Events(t.Context(), "", 0)
		if err != nil {
			return false, err.Error()
		}
		seen := ""
		for _, e := range all.Events {
			seen += e.Kind + ": " + e.Text + "\n"
			if e.Kind == kind {
				found = e
			}
		}
		return found.Kind != "", seen
	})
	return found
}

// DNS returns the first address that the node's name server is bound to.
func (n *Node) DNS(t *testing.T) netip.AddrPort {
	t.Helper()
	for _, l := range n.Status(t).Listeners {
		if a, ok := strings.CutPrefix(l, "dns udp "); ok {
			return netip.MustParseAddrPort(a)
		}
	}
	t.Fatal("the node lists no DNS listener")
	return netip.AddrPort{}
}

// TargetHealth returns the health of every target by ID.
func (n *Node) TargetHealth(t *testing.T) map[string]api.TargetHealth {
	t.Helper()
	h, err := n.API.Health(t.Context(), client.HealthFilter{})
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]api.TargetHealth{}
	for _, target := range h.Targets {
		out[target.ID] = target
	}
	return out
}

// Metric waits for a line of /metrics.
func (n *Node) Metric(t *testing.T, pattern string) {
	t.Helper()
	line := regexp.MustCompile(`(?m)^` + pattern)
	hosttest.Eventually(t, ConvergeTime, "metric "+pattern, func() (bool, string) {
		all, err := n.API.Metrics(t.Context())
		if err != nil {
			return false, err.Error()
		}
		name, _, _ := strings.Cut(pattern, `\`)
		var seen []string
		for l := range strings.Lines(all) {
			if strings.HasPrefix(l, name) {
				seen = append(seen, l)
			}
		}
		return line.MatchString(all), strings.Join(seen, "")
	})
}

package history

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/cluster"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
)

// testNode implements Peers. It reaches the nodes in its network.
type testNode struct {
	otherMethods
	rpc.Mux
	*Replicator
	network map[cluster.NodeID]*testNode
}

func (n *testNode) NameOf(id cluster.NodeID) string { return string(id) }

func (n *testNode) Reachable() (out []members.Registration) {
	for id, other := range n.network {
		if other != n {
			out = append(out, members.Registration{ID: id})
		}
	}
	return out
}

func (n *testNode) CallAlive(ctx context.Context, to cluster.NodeID, method string, body []byte) ([]byte, error) {
	if n.network[to] == nil {
		return nil, errors.New("unreachable")
	}
	return n.network[to].Mux[method](ctx, cluster.NodeID(n.store.opts.Node), body)
}

func newNode(name, dir string) *testNode {
	s := New(Options{
		Node: name, Dir: dir, MaxBytes: 1 << 20, AuditBytes: 1 << 20, Retention: 72 * time.Hour,
		Clustered: true, Logger: slog.New(slog.DiscardHandler),
	})
	s.Start()
	n := &testNode{Mux: rpc.Mux{}}
	n.Replicator = NewReplicator(s, n)
	return n
}

// exchange connects the nodes to each other only, and lets them replicate.
func exchange(t *testing.T, nodes ...*testNode) {
	network := map[cluster.NodeID]*testNode{}
	for _, n := range nodes {
		n.network, network[cluster.NodeID(n.store.opts.Node)] = network, n
	}
	for _, n := range slices.Repeat(nodes, len(nodes)) {
		n.send(t.Context(), false)
		n.sending.Wait()
		n.catchUp(t.Context())
	}
}

// add appends a text, with an asterisk if it begins a segment.
func (n *testNode) add(t *testing.T, at time.Time, text string) {
	n.store.Append(Events, at, func(first bool) any {
		if first {
			return "*" + text
		}
		return text
	})
	n.store.Flush(t.Context())
}

func (n *testNode) texts() (out []string) {
	log := n.store.Log(Events)
	for _, s := range log.Segments(time.Time{}, time.Time{}) {
		if records, err := log.Read(s.ID); err == nil {
			for _, data := range records {
				out = append(out, strings.Trim(string(data), `"`))
			}
		}
	}
	return out
}

func (n *testNode) want(t *testing.T, want string) {
	t.Helper()
	if got := strings.Join(n.texts(), " "); got != want {
		t.Errorf("node %s has %q, want %q", n.store.opts.Node, got, want)
	}
}

// damage rewrites the only file that matches a pattern.
func (n *testNode) damage(t *testing.T, pattern string, change func([]byte) []byte) {
	t.Helper()
	names, _ := filepath.Glob(filepath.Join(n.store.opts.Dir, string(Events), pattern))
	if len(names) != 1 {
		t.Fatalf("%s matches %v, want one file", pattern, names)
	}
	data, _ := os.ReadFile(names[0])
	os.WriteFile(names[0], change(data), 0o600)
}

func TestRecordsOutliveTheirAuthor(t *testing.T) {
	a, b, c := newNode("a", t.TempDir()), newNode("b", t.TempDir()), newNode("c", t.TempDir())
	a.add(t, time.Now(), "a1")
	exchange(t, a, b, c)
	a.add(t, time.Now(), "a2")
	c.add(t, time.Now(), "c1")
	exchange(t, a, b)
	exchange(t, c)
	c.want(t, "*a1 *c1")
	exchange(t, b, c)
	rebuilt := newNode("a", t.TempDir())
	rebuilt.add(t, time.Now(), "a3")
	exchange(t, rebuilt, b, c)
	for _, n := range []*testNode{rebuilt, b, c} {
		n.want(t, "*a1 a2 *c1 *a3")
	}
}

func TestDamagedFilesAreRepaired(t *testing.T) {
	a, b := newNode("a", t.TempDir()), newNode("b", t.TempDir())
	a.add(t, time.Now().Add(-48*time.Hour), "old")
	a.add(t, time.Now(), "1")
	a.add(t, time.Now(), "2")
	exchange(t, a, b)
	a.damage(t, "*.log", func(data []byte) []byte { return append(data[:len(data)-3], make([]byte, 100)...) })
	a.damage(t, "*.gz", func(data []byte) []byte { data[len(data)/2]++; return data })
	a = newNode("a", a.store.opts.Dir)
	a.want(t, "*1")
	exchange(t, a, b)
	newNode("a", a.store.opts.Dir).want(t, "*old *1 2")
}

func TestDamageWithinRecordDoesNotSpread(t *testing.T) {
	a, b, c := newNode("a", t.TempDir()), newNode("b", t.TempDir()), newNode("c", t.TempDir())
	a.add(t, time.Now(), "1")
	a.add(t, time.Now(), "2")
	exchange(t, a, b)
	a.damage(t, "*.log", func(data []byte) []byte { data[len(data)-3] = 0xff; return data })
	exchange(t, a, c)
	a = newNode("a", a.store.opts.Dir)
	exchange(t, a, b, c)
	a.want(t, "*1 2")
	c.want(t, "*1 2")
}

func TestDeletedFilesAreFetchedAgain(t *testing.T) {
	a, b := newNode("a", t.TempDir()), newNode("b", t.TempDir())
	a.add(t, time.Now(), "1")
	exchange(t, a, b)
	os.RemoveAll(a.store.opts.Dir)
	a.maintain()
	exchange(t, a, b)
	os.RemoveAll(b.store.opts.Dir)
	b.Refresh(t.Context(), Events, time.Time{}, time.Time{})
	a.want(t, "*1")
	b.want(t, "*1")
}

func TestRefreshNoticesStalledPeer(t *testing.T) {
	a, b := newNode("a", t.TempDir()), newNode("b", t.TempDir())
	exchange(t, a, b)
	for range maxDiskCalls {
		b.diskCalls <- struct{}{}
	}
	if _, complete := a.Refresh(t.Context(), Events, time.Time{}, time.Time{}); complete {
		t.Error("the records are reported as complete")
	}
}

func TestStalledTaskDoesNotBlockShutdown(t *testing.T) {
	a, stalled := newNode("a", t.TempDir()), make(chan struct{})
	g := lifecycle.New(a.store.opts.Logger)
	g.OnStop("history", a.Stop)
	a.every(g, "task", time.Millisecond, func() {
		close(stalled)
		<-t.Context().Done()
	})
	<-stalled
	if err := g.Stop(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestSegmentStaysOpenAfterClockCorrection(t *testing.T) {
	a := newNode("a", t.TempDir())
	a.add(t, time.Now().Add(24*time.Hour), "ahead")
	a.add(t, time.Now(), "1")
	if a.store.Log(Events).Segments(time.Time{}, time.Time{})[0].Compressed {
		t.Error("the current segment was compressed")
	}
}

func TestIdleSegmentContinues(t *testing.T) {
	a := newNode("a", t.TempDir())
	a.add(t, time.Now().Add(-2*time.Hour), "1")
	a.store.Maintain(time.Now())
	a.damage(t, "*.gz", slices.Clone)
	a.add(t, time.Now(), "2")
	a.add(t, time.Now().Add(-time.Hour), "clock")
	newNode("a", a.store.opts.Dir).want(t, "*1 2 *clock")
}

func TestUnwritableDisk(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "history")
	os.WriteFile(dir, nil, 0o600)
	a, b := newNode("a", dir), newNode("b", t.TempDir())
	a.add(t, time.Now(), "1")
	a.add(t, time.Now(), "2")
	exchange(t, a, b)
	b.want(t, "*1 2")
	if len(a.store.Problems()) != 1 {
		t.Error("the failure is not reported")
	}
	os.Remove(dir)
	a.add(t, time.Now(), "3")
	if _, complete := a.Refresh(t.Context(), Events, time.Time{}, time.Time{}); !complete || a.store.Problems() != nil {
		t.Errorf("after the repair: complete is %t, with problems %v", complete, a.store.Problems())
	}
	a.want(t, "*1 2 *3")
}

func TestDroppedRecordEndsSegment(t *testing.T) {
	a, stalled := newNode("a", t.TempDir()), make(chan struct{})
	a.add(t, time.Now(), "1")
	for range streams(Options{})[Events].queue + 2 {
		a.store.Append(Events, time.Now(), func(bool) any { <-stalled; return nil })
	}
	a.store.Append(Events, time.Now(), func(bool) any { return nil })
	close(stalled)
	a.store.Flush(t.Context())
	a.add(t, time.Now(), "2")
	a.want(t, "*1 *2")
}

func TestLimits(t *testing.T) {
	a, b, last := newNode("a", t.TempDir()), newNode("b", t.TempDir()), ""
	a.store.Append(Routing, time.Now(), func(bool) any { return 1 })
	for range 200 {
		for last = ""; len(last) < 4000; {
			last += rand.Text()
		}
		a.add(t, time.Now(), last)
	}
	exchange(t, a, b)
	for _, n := range []*testNode{a, b} {
		n.store.Maintain(time.Now())
		size, texts := n.store.Log(Events).Size(), n.texts()
		if size > 1<<20/5 || len(texts) < 30 || !strings.HasSuffix(texts[len(texts)-1], last) || n.store.Log(Routing).Size() == 0 {
			t.Errorf("got %d records in %d bytes, want the newest within the stream's share, and the other stream intact", len(texts), size)
		}
	}
	b.store.Maintain(time.Now().Add(73 * time.Hour))
	b.Refresh(t.Context(), Events, time.Time{}, time.Time{})
	b.want(t, "")
}

func TestInvalidChunksAreRefused(t *testing.T) {
	a := newNode("a", t.TempDir())
	a.add(t, time.Now(), "1")
	for name, change := range map[string]func(*streamChunk){
		"path":       func(c *streamChunk) { c.Author = "../a" },
		"incomplete": func(c *streamChunk) { c.Data = c.Data[:len(c.Data)-1] },
		"gap":        func(c *streamChunk) { c.Length += 100 },
		"not gzip":   func(c *streamChunk) { c.Compressed = true },
	} {
		c := a.store.unsent.Chunks[0]
		if change(&c); a.store.Log(Routing).Write(c.Chunk) == nil {
			t.Errorf("%s: the chunk was accepted", name)
		}
	}
}

// otherMethods completes the fake with the methods that the tests do not call.
type otherMethods struct{ members.Peers }

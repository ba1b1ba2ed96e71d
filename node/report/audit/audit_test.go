package audit

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"meridian/admin"
	"meridian/admin/api"
	"meridian/node/base/history"
	"meridian/node/base/lifecycle"
)

// testNode is a node without peers. It implements Replicator.
type testNode struct {
	*Copies
	t   *testing.T
	dir string
}

func (*testNode) DeliverAudit(context.Context) {}

func (n *testNode) Pull(ctx context.Context, _ history.Stream, _, _ time.Time) []string {
	n.opts.Store.Flush(ctx)
	return nil
}

func newNode(t *testing.T) *testNode {
	n := &testNode{t: t, dir: t.TempDir()}
	n.restart("first")
	return n
}

func (n *testNode) restart(identity string) {
	if n.Copies != nil {
		n.opts.Store.Stop(n.t.Context())
	}
	logger := slog.New(slog.DiscardHandler)
	log, err := admin.OpenAudit(admin.AuditOptions{Dir: filepath.Dir(n.file()), Node: "a"})
	if err != nil {
		n.t.Fatal(err)
	}
	store := history.New(history.Options{Node: "a", Dir: filepath.Join(n.dir, "history"), AuditBytes: 128 << 20, Logger: logger})
	store.Start()
	n.t.Cleanup(func() { log.Close(); store.Stop(context.Background()) })
	n.Copies = New(Options{
		Node: "a", Chain: identity, Log: log, Store: store, Replicator: n, Group: lifecycle.New(logger), Logger: logger,
		States: func() map[string]string { return map[string]string{"b": api.AuditNodeUnreachable} },
	})
}

func (n *testNode) file() string {
	return filepath.Join(n.dir, "audit", "audit-00000000000000000001.jsonl")
}

func (n *testNode) write(reasons ...string) {
	for _, reason := range reasons {
		n.opts.Log.Append(api.AuditEntry{At: time.Now(), Reason: reason})
	}
}

func (n *testNode) writeUncopied(reasons ...string) {
	n.opts.Log.CopyTo(nil)
	n.write(reasons...)
	n.opts.Log.CopyTo(n.Copies)
}

// truncate keeps the first entries of the log, and removes the local evidence of the others.
func (n *testNode) truncate(keep int) {
	data, _ := os.ReadFile(n.file())
	os.WriteFile(n.file(), slices.Concat(slices.Collect(bytes.Lines(data))[:keep]...), 0o600)
	os.Remove(filepath.Join(n.dir, "audit", "audit.head"))
}

func edit(pattern string) {
	names, _ := filepath.Glob(pattern)
	data, _ := os.ReadFile(names[0])
	os.WriteFile(names[0], bytes.Replace(data, []byte("two"), []byte("owt"), 1), 0o600)
}

func (n *testNode) list(q api.AuditQuery) api.ClusterAudit {
	out, err := n.Query(n.t.Context(), q)
	if err != nil {
		n.t.Fatal(err)
	}
	return out
}

// view returns the reasons, with an exclamation mark for conflicts, and the result of each chain.
func (n *testNode) view() string {
	var words []string
	out := n.list(api.AuditQuery{Limit: 100})
	for _, e := range out.Entries {
		words = append(words, e.Reason+map[bool]string{true: "!"}[e.Conflict])
	}
	for _, c := range out.Nodes[0].Chains {
		if c.Verified {
			words = append(words, fmt.Sprintf("[%d-%d]", c.First, c.Head.Seq))
		} else {
			words = append(words, fmt.Sprintf("[%s %d]", c.Fault.What, c.Fault.Seq))
		}
	}
	return strings.Join(words, " ")
}

func TestChains(t *testing.T) {
	for name, tt := range map[string]struct {
		change        func(*testNode)
		before, after string // the comparison with the files
	}{
		"gap": {
			func(n *testNode) { n.writeUncopied("x"); n.restart("first"); n.write("y") },
			"one two y [missing 3]", "one two x y [1-4]",
		},
		"not written": {
			func(n *testNode) { n.opts.Log.Close(); n.write("x"); n.restart("first"); n.write("y") },
			"one two x y [1-3]", "one two x y [1-3]",
		},
		"copied twice": {
			func(n *testNode) { n.backfill(n.t.Context(), &chain{}, 2) },
			"one two [1-2]", "one two [1-2]",
		},
		"upgraded": {
			func(n *testNode) { os.RemoveAll(filepath.Join(n.dir, "history")); n.restart("first"); n.write("x") },
			"x [3-3]", "one two x [1-3]",
		},
		"rebuilt": {
			func(n *testNode) { n.truncate(0); n.restart("second"); n.write("x") },
			"one two x [1-2] [1-1]", "one two x [1-2] [1-1]",
		},
		"new identity": {
			func(n *testNode) { n.restart("second"); n.write("x") },
			"one two x [1-2] [3-3]", "one two x [1-2] [1-3]",
		},
		"edited": {func(n *testNode) { edit(n.file()) }, "one two [1-2]", "one two [edited 2]"},
		"truncated": {
			func(n *testNode) { n.truncate(1); n.restart("first") },
			"one two [1-2]", "one two [truncated 2]",
		},
		"rewritten": {
			func(n *testNode) { n.truncate(0); n.restart("first"); n.writeUncopied("x", "y"); n.write("z") },
			"one two z [edited 3]", "one two x! y! z [edited 1]",
		},
		"edited copy": {
			func(n *testNode) { edit(filepath.Join(n.dir, "history", "audit", "*.log")) },
			"one [unreadable 2]", "one two [unreadable 2]",
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			n.write("one", "two")
			n.view()
			tt.change(n)
			if got := n.view(); got != tt.before {
				t.Errorf("before the comparison: got %q, want %q", got, tt.before)
			}
			var stored [2]string
			for i := range stored {
				if err := n.compare(t.Context()); err != nil || n.view() != tt.after {
					t.Errorf("after the comparison: got %q and %v, want %q", n.view(), err, tt.after)
				}
				stored[i] = fmt.Sprint(n.index.log.Segments(time.Time{}, time.Time{}))
			}
			if stored[0] != stored[1] {
				t.Errorf("got segments %q, want no records from the second comparison", stored)
			}
		})
	}
}

func TestUnknownFieldsVerify(t *testing.T) {
	n := newNode(t)
	covered := fmt.Appendf(nil, `{"seq":1, "future":"<é>","reason":"x","prev":"%064d"`, 0)
	n.Copy(fmt.Appendf(nil, `%s,"hash":"%x"}`, covered, sha256.Sum256(covered)))
	if got := n.view(); got != "x [1-1]" {
		t.Errorf("got %q, want a verified entry", got)
	}
}

func TestComparisonDuringWrites(t *testing.T) {
	n := newNode(t)
	var writer sync.WaitGroup
	writer.Go(func() { n.write(make([]string, 100)...) })
	for n.opts.Log.Head().Seq < 100 {
		n.compare(t.Context())
	}
	writer.Wait()
	if got := strings.TrimSpace(n.view()); got != "[1-100]" {
		t.Errorf("got %q, want a verified chain", got)
	}
}

// TestPages compares paging with a naive filter. The times are unordered and repeat.
func TestPages(t *testing.T) {
	n, random, start := newNode(t), rand.New(rand.NewPCG(1, 2)), time.Now()
	at := func(seconds int) time.Time { return start.Add(time.Duration(seconds) * time.Second) }
	for i := range 60 {
		if i%10 == 0 {
			n.restart("first")
		}
		n.opts.Log.Append(api.AuditEntry{At: at(i/5 + random.IntN(4)), Subject: fmt.Sprint(random.IntN(3))})
	}
	own, _ := n.opts.Log.List(0, 100)
	slices.SortStableFunc(own.Entries, func(a, b api.AuditEntry) int { return a.At.Compare(b.At) })
	for _, q := range []api.AuditQuery{{}, {Caller: "1"}, {Since: at(4), Until: at(9)}, {Node: "b"}} {
		var got, want []uint64
		for _, e := range slices.Backward(own.Entries) {
			inPeriod := q.Since.IsZero() || !e.At.Before(q.Since) && !e.At.After(q.Until)
			if inPeriod && q.Node == "" && (q.Caller == "" || q.Caller == e.Subject) {
				want = append(want, e.Seq)
			}
		}
		q.Limit = 7
		for more := true; more; more = q.Before != "" {
			page := n.list(q)
			for _, e := range slices.Backward(page.Entries) {
				got = append(got, e.Seq)
			}
			q.Before = page.Older
		}
		if !slices.Equal(got, want) {
			t.Errorf("%+v: got %v, want %v", q, got, want)
		}
	}
	for _, q := range []api.AuditQuery{{Before: "x"}, {Since: at(2), Until: at(1)}} {
		if _, err := n.Query(t.Context(), q); err == nil {
			t.Errorf("%+v: got no error", q)
		}
	}
	oldest := n.index.log.Segments(time.Time{}, time.Time{})[0].ID
	cached := n.index.cached[oldest]
	page := n.list(api.AuditQuery{Limit: 3})
	if n.index.cached[oldest] != cached {
		t.Error("the oldest segment was read for the newest page")
	}
	if page.Nodes[0].State != api.AuditNodeGone || !strings.Contains(fmt.Sprint(page.Notes), "b is unreachable") {
		t.Errorf("got %+v and %q, want a node that is gone and an unreachable one", page.Nodes, page.Notes)
	}
}

// TestFloodSize checks the space that a day of rejected unauthenticated requests uses.
func TestFloodSize(t *testing.T) {
	n, random := newNode(t), rand.New(rand.NewPCG(1, 2))
	var writers sync.WaitGroup
	for range 24 * 60 {
		text := make([]byte, 2000)
		for i := range text {
			text[i] = byte('!' + random.IntN(94))
		}
		e := api.AuditEntry{At: time.Now(), Method: string(text[:1000]), Path: string(text[1000:]), Outcome: "refused"}
		writers.Go(func() { n.opts.Log.Append(e) })
	}
	writers.Wait()
	n.opts.Store.Flush(t.Context())
	n.opts.Store.Maintain(time.Now().Add(24 * time.Hour))
	if got := n.index.log.Size(); got == 0 || got > 300<<10 {
		t.Errorf("got %d bytes, want between 1 byte and 300 KiB", got)
	}
}

func TestChainWithoutEntriesIsNotVerified(t *testing.T) {
	n := newNode(t)
	n.opts.Log.Close()
	if n.write("x"); n.view() != "x [missing 0]" {
		t.Errorf("got %q, want the entry and a missing chain", n.view())
	}
}

// TestFilters also checks that no filter hides the number of skipped requests.
func TestFilters(t *testing.T) {
	n := newNode(t)
	for _, e := range []api.AuditEntry{
		{Principal: "token:ci", Operation: "putPlan", Reason: "1"},
		{Principal: "token:ci-2", Operation: "freeze", Reason: "2"},
		{Principal: "user:ci", Operation: "freeze", Reason: "3"},
	} {
		e.At = time.Now()
		n.opts.Log.Append(e)
		n.opts.Log.Skip()
	}
	for q, want := range map[api.AuditQuery]string{
		{Caller: "ci"}: "13", {Caller: "token:ci"}: "1", {Caller: "token"}: "",
		{Operation: "putplan"}: "1", {Operation: "freeze", Caller: "ci"}: "3", {Operation: "thaw"}: "",
	} {
		q.Limit = 10
		page, got := n.list(q), ""
		for _, e := range page.Entries {
			got += e.Reason
		}
		const note = "node a skipped 3 rejected requests in this period because of rate limiting"
		if got != want || !slices.Contains(page.Notes, note) {
			t.Errorf("%+v: got %q and %q, want %q and %q", q, got, page.Notes, want, note)
		}
	}
}

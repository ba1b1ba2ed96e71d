package replica

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"meridian/cluster"
	"meridian/node/base/lifecycle"
	"meridian/node/base/problems"
	"meridian/node/base/statefile"
)

// testNode is a Set with one table of texts, of which the greater wins.
type testNode struct {
	*Set
	texts    *Table[string]
	problems problems.List
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func open(t testing.TB, dir string, pinned bool, policy Policy) *testNode {
	n, log, event := &testNode{}, slog.New(slog.DiscardHandler), func(string, string, string, ...any) {}
	state := must(statefile.Open(statefile.Options{Path: dir, Logger: log, Problems: &n.problems, Event: event}))
	n.Set = must(New(Options{Name: "a", Label: "test", Pinned: pinned, Group: lifecycle.New(log), State: state, Logger: log}))
	n.texts = Declare(n.Set, Spec[string]{Policy: policy, Records: cluster.RecordType[string]{
		Kind: "text", MaxKeys: 2, Displaces: func(a, b string) bool { return a > b },
		Parse: func(r cluster.Record) (string, error) {
			if len(r.Body) == 0 {
				return "", errors.New("empty")
			}
			return string(r.Body), nil
		},
	}})
	t.Cleanup(n.stop)
	return n
}

func (n *testNode) stop() {
	n.o.Group.Stop(context.Background())
	n.o.State.Close()
}

func draft(key, text string) cluster.Draft { return cluster.Draft{Key: key, Body: []byte(text)} }

// put commits a text and returns it as a message.
func (n *testNode) put(key, text string) []byte {
	must(n.texts.Any.Commit(context.Background(), Batch{Drafts: []cluster.Draft{draft(key, text)}}))
	return n.texts.Any.Messages(key)[0]
}

func (n *testNode) want(t *testing.T, step, want string) {
	t.Helper()
	got := ""
	for _, e := range n.texts.Entries() {
		got += e.Record.Key + e.Value
	}
	if got != want {
		t.Errorf("%s: got records %q, want %q", step, got, want)
	}
}

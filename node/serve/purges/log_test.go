package purges

import (
	"slices"
	"strings"
	"testing"

	"meridian/gateway/policy/cache"
	"meridian/node/nodetest"
)

func TestTakeMissed(t *testing.T) {
	l := New(nodetest.New(t).Records)
	longest := strings.Repeat("/", 2048)
	add := func() cache.Purge {
		p := cache.NewPurge(cache.Selection{API: longest, Path: longest})
		if err := l.Append(t.Context(), p); err != nil {
			t.Fatal(err)
		}
		return p
	}
	for range 2 * maxPurges {
		l.MarkApplied(add())
		want := []cache.Purge{add()}
		if got := l.TakeMissed(); !slices.Equal(got, want) {
			t.Fatalf("got %.40v; want %.40v", got, want)
		}
	}
	for range maxPurges + 1 {
		add()
	}
	if got := l.TakeMissed(); len(got) != maxPurges || got[0].Pattern != cache.NewPurge(cache.Selection{}).Pattern {
		t.Errorf("got %.40v after an overflow; want a complete purge first", got)
	}
}

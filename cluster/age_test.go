package cluster

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"meridian/internal/testing/clocktest"
)

func ageOf(t fatal, l *typedLedger[note], key string) time.Duration {
	t.Helper()
	es := l.Of(key)
	if len(es) != 1 {
		t.Fatalf("got %d records of %q, want 1", len(es), key)
	}
	return es[0].Record.Age
}

// A record keeps its true age regardless of its route or delay.
func TestAgeIsReplicated(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		a, b, c := newTypedLedger("test", latest()), newTypedLedger("test", latest()), newTypedLedger("test", latest())
		first := write(t, a, testIdentity(t, 1), "k", 1)
		time.Sleep(7 * time.Second)
		merge(t, b, a.Delta(nil, 1<<20)...)
		time.Sleep(5 * time.Second)
		merge(t, c, b.Delta(nil, 1<<20)...)
		for name, l := range map[string]*typedLedger[note]{"a": a, "b": b, "c": c} {
			if got := ageOf(t, l, "k"); got != 12*time.Second {
				t.Errorf("age at %s: got %v, want 12s", name, got)
			}
		}
		if merge(t, c, first) || ageOf(t, c, "k") != 12*time.Second {
			t.Errorf("a late duplicate that claims to be new: got %v, want 12s still", ageOf(t, c, "k"))
		}
		_, raw, err := cutMessage(first)
		if err != nil {
			t.Fatal(err)
		}
		if merge(t, c, appendMessage(nil, 12*time.Second+500*time.Millisecond, raw)) || ageOf(t, c, "k") != 12500*time.Millisecond {
			t.Errorf("a duplicate that is little older: got %v, want 12.5s and no news", ageOf(t, c, "k"))
		}
		if !merge(t, c, appendMessage(nil, time.Hour, raw)) || ageOf(t, c, "k") != time.Hour {
			t.Errorf("a duplicate that is much older: got %v, want 1h, and news", ageOf(t, c, "k"))
		}
	})
}

// A restart adds the downtime to a record's age. Setting the clock back never reduces it.
func TestAgeSurvivesRestart(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		a := newTypedLedger("test", latest())
		write(t, a, testIdentity(t, 1), "k", 1)
		time.Sleep(10 * time.Second)
		data := a.Export()
		for since, want := range map[time.Duration]time.Duration{
			0: 10 * time.Second, time.Minute: 70 * time.Second, -time.Hour: 10 * time.Second, 1<<63 - 1: maxAge,
		} {
			l := newTypedLedger("test", latest())
			if err := l.Import(data, since); err != nil {
				t.Fatal(err)
			}
			if got := ageOf(t, l, "k"); got != want {
				t.Errorf("%v later: got %v, want %v", since, got, want)
			}
		}
	})
}

// A record moves randomly among nodes that sleep and restart. Its age never decreases on a node,
// and is at most 1 ms too high per restart and 1 ms too low per hop.
func TestAgeNeverShrinks(t *testing.T) {
	id := testIdentity(t, 1)
	rapid.Check(t, func(r *rapid.T) {
		walk := rapid.SliceOfN(rapid.Custom(drawAgeStep), 1, 30).Draw(r, "walk")
		var problem string
		clocktest.Bubble(t, func(t *testing.T) { problem = walkAges(t, id, walk) })
		if problem != "" {
			r.Fatalf("%s", problem)
		}
	})
}

// ageStep lets time pass, and then either transfers the record or restarts a node.
type ageStep struct {
	Time       time.Duration
	Node, From int
	Restart    bool
}

func drawAgeStep(t *rapid.T) ageStep {
	return ageStep{
		Time: time.Duration(rapid.IntRange(0, 5_000_000_000).Draw(t, "ns")),
		Node: rapid.IntRange(0, 2).Draw(t, "node"), From: rapid.IntRange(0, 2).Draw(t, "from"), Restart: rapid.Bool().Draw(t, "restart"),
	}
}

func walkAges(t *testing.T, id *Identity, walk []ageStep) (problem string) {
	nodes := []*typedLedger[note]{
		newTypedLedger("test", latest()), newTypedLedger("test", latest()), newTypedLedger("test", latest()),
	}
	write(t, nodes[0], id, "k", 1)
	born, restarts, hops := time.Now(), 0, 0
	last := make([]time.Duration, len(nodes))
	for _, d := range walk {
		data := nodes[d.Node].Export()
		time.Sleep(d.Time)
		if d.Restart {
			restarts++
			nodes[d.Node] = newTypedLedger("test", latest())
			if err := nodes[d.Node].Import(data, d.Time); err != nil {
				return err.Error()
			}
		} else {
			hops++
			merge(t, nodes[d.Node], nodes[d.From].Delta(nil, 1<<20)...)
		}
		for i, l := range nodes {
			if len(l.Entries()) == 0 {
				continue
			}
			got, truth := ageOf(t, l, "k"), time.Since(born)
			if got < last[i] || got > truth+time.Duration(restarts)*time.Millisecond || got < truth-time.Duration(hops)*time.Millisecond {
				return fmt.Sprintf("age on node %d: got %v after %v, truth %v, %d restarts, %d hops", i, got, last[i], truth, restarts, hops)
			}
			last[i] = got
		}
	}
	return ""
}

// Import restores a whole export. From a damaged one, it restores the valid records and reports the
// rest.
func TestImport(t *testing.T) {
	id := testIdentity(t, 1)
	l := newTypedLedger("test", latest())
	for _, key := range []string{"a", "b", "c"} {
		write(t, l, id, key, 1)
	}
	data := l.Export()
	back := newTypedLedger("test", latest())
	if err := back.Import(data, 0); err != nil || !slices.Equal(heldIn(back), heldIn(l)) || !slices.Equal(back.Digest(), l.Digest()) {
		t.Errorf("got %q, %v, want %q", heldIn(back), err, heldIn(l))
	}
	if err := newTypedLedger("test", latest()).Import(newTypedLedger("test", latest()).Export(), 0); err != nil {
		t.Errorf("nothing: got %v", err)
	}
	cut := newTypedLedger("test", latest())
	if err := cut.Import(data[:len(data)-1], 0); !errors.Is(err, ErrMalformed) || len(cut.Entries()) != 2 {
		t.Errorf("cut off: got %d records, %v, want 2 and %v", len(cut.Entries()), err, ErrMalformed)
	}
	flipped := slices.Clone(data)
	flipped[len(data)/2] ^= 1
	torn := newTypedLedger("test", latest())
	if err := torn.Import(flipped, 0); err == nil || len(torn.Entries()) != 2 {
		t.Errorf("a bit flipped: got %d records, %v, want 2 and an error", len(torn.Entries()), err)
	}
	other := newTypedLedger("other", latest())
	if err := other.Import(data, 0); !errors.Is(err, ErrBadSignature) {
		t.Errorf("of another cluster: got %v, want %v", err, ErrBadSignature)
	}
	for _, data := range [][]byte{nil, {9}, {exportFormat, 0xff}} {
		if err := newTypedLedger("test", latest()).Import(data, 0); !errors.Is(err, ErrMalformed) {
			t.Errorf("%q: got %v, want %v", data, err, ErrMalformed)
		}
	}
}

// All nodes restart after a minute, one of them with its clock nine hours ahead.
func TestEstimatedAges(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		timed := latest()
		timed.Timed = true
		first := newTypedLedger("test", timed)
		write(t, first, testIdentity(t, 1), "k", 1)
		restart := func(ahead time.Duration) *typedLedger[note] {
			l := newTypedLedger("test", timed)
			if err := l.Import(first.Export(), time.Minute+ahead); err != nil {
				t.Fatal(err)
			}
			return l
		}
		right, wrong, alone := restart(0), restart(9*time.Hour), restart(9*time.Hour)
		merge(t, right, wrong.Delta(nil, 1<<20)...)
		merge(t, wrong, right.Delta(nil, 1<<20)...)
		wrong.ShortenDowntime(9 * time.Hour)
		alone.ShortenDowntime(9 * time.Hour)
		for name, l := range map[string]*typedLedger[note]{"right": right, "wrong": wrong, "alone": alone} {
			if got := ageOf(t, l, "k"); got != time.Minute {
				t.Errorf("%s: got age %v, want 1m", name, got)
			}
		}
	})
}

package cluster

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
)

// expiring is like the latest record type, but notes with At >= 100 expire after an hour.
func expiring() RecordType[note] {
	t := latest()
	t.Lifetime = func(n note) time.Duration {
		if n.At < 100 {
			return 0
		}
		return time.Hour
	}
	return t
}

// A record is removed at the end of its lifetime, and a younger copy from another node cannot
// restore it.
func TestExpire(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		recordType := expiring()
		recordType.MaxKeys = 2
		id := testIdentity(t, 1)
		l, late := newTypedLedger("test", recordType), newTypedLedger("test", recordType)
		write(t, l, id, "stays", 1)
		only := l.Digest()
		brief := write(t, l, id, "goes", 100)
		time.Sleep(time.Second)
		merge(t, late, brief) // one second in transit
		time.Sleep(time.Hour - time.Second - time.Nanosecond)
		if l.Expire() || len(l.Entries()) != 2 {
			t.Errorf("just before: got %q, want both", heldIn(l))
		}
		time.Sleep(time.Nanosecond)
		if !l.Expire() || l.Expire() || len(l.Of("goes")) != 0 || !slices.Equal(l.Digest(), only) {
			t.Errorf("after an hour: got %q, want the one without a lifetime, and news once", heldIn(l))
		}
		younger := late.Delta(l.Digest(), 1<<20)
		if len(younger) != 1 || merge(t, l, younger...) || len(l.Entries()) != 1 {
			t.Errorf("from a node where it is younger: got %q of %d messages, want no change", heldIn(l), len(younger))
		}
		write(t, l, id, "next", 101)
		time.Sleep(2 * time.Hour)
		if !l.Expire() || !late.Expire() || len(l.expired) != 1 {
			t.Errorf("two hours later: got %d remembered, want the last alone", len(l.expired))
		}
	})
}

// An expired record is discarded without an error, even if only a duplicate reveals its age.
func TestExpiredIsNotAccepted(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		id, old := testIdentity(t, 1), newTypedLedger("test", latest())
		l, young := newTypedLedger("test", expiring()), newTypedLedger("test", expiring())
		write(t, old, id, "k", 100)
		write(t, old, id, "j", 1)
		disk := old.Export()
		time.Sleep(time.Hour)
		if merge(t, l, old.Delta(nil, 1<<20)...); len(l.Entries()) != 1 || len(l.Of("j")) != 1 {
			t.Errorf("from an older version: got %q, want the one without a lifetime", heldIn(l))
		}
		if err := young.Import(disk, 0); err != nil || young.Expire() {
			t.Errorf("from disk, by a clock that was set back: got %q, %v, want both", heldIn(young), err)
		}
		if merge(t, young, old.Delta(nil, 1<<20)...); !young.Expire() || len(young.Entries()) != 1 {
			t.Errorf("after learning how old it is: got %q, want the one without a lifetime", heldIn(young))
		}
	})
}

// Stored records do not expire right after startup, so that nodes find each other after a long
// outage.
func TestExpiryAfterStart(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		before := newTypedLedger("test", expiring())
		write(t, before, testIdentity(t, 1), "k", 100)
		l := newTypedLedger("test", expiring())
		if err := l.Import(before.Export(), 72*time.Hour); err != nil || l.Expire() || len(l.Entries()) != 1 {
			t.Errorf("at the start: got %q, %v, want the record", heldIn(l), err)
		}
		time.Sleep(6 * time.Minute)
		if !l.Expire() || len(l.Entries()) != 0 {
			t.Errorf("a tenth of its lifetime later: got %q, want nothing", heldIn(l))
		}
	})
}

// A full ledger accepts new keys once records have expired.
func TestExpiryMakesRoom(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		recordType := expiring()
		recordType.MaxKeys = 50
		id, l := testIdentity(t, 1), newTypedLedger("test", recordType)
		for round := range 3 {
			for i := range 50 {
				write(t, l, id, fmt.Sprint(round, "-", i), uint64(100+i))
			}
			if _, _, err := l.Write(id, "more", Version{}, []byte(`{}`)); !errors.Is(err, ErrFull) {
				t.Fatalf("round %d: got %v, want %v", round, err, ErrFull)
			}
			time.Sleep(time.Hour)
			l.Expire()
		}
	})
}

// An expired record is removed from all nodes and disks. A node whose clock was set back keeps it
// longer, but does not spread it again.
func TestExpiresEverywhere(t *testing.T) {
	inBubble(t, 1, 5, func(t *testing.T, w *testCluster) {
		w.startAll()
		w.within(10*time.Second, "whole", w.whole)
		first, behind := w.nodes[0], w.nodes[4]
		first.write("stays", 20)
		first.write(briefKey, 20)
		w.within(time.Second, "equal", w.equal)
		behind.kill()
		pass(briefLife / 2)
		behind.diskAt = time.Now()
		behind.start()
		w.within(briefLife/2+2*time.Second, "without it", func() bool { return w.holding(briefKey) == 1 })
		for behind.top(briefKey) != (stamp{}) {
			if got := w.holding(briefKey); got > 1 {
				t.Fatalf("one node has it longer: got %d that hold it, want no other%s", got, w.summary())
			}
			pass(50 * time.Millisecond)
		}
		w.within(time.Second, "without it on disk", func() bool { return behind.stored(briefKey) == stamp{} })
		for _, n := range w.nodes {
			if n.top("stays") == (stamp{}) || n.stored("stays") == (stamp{}) || n.stored(briefKey) != (stamp{}) {
				t.Errorf("node %s: got %v on disk, want the record without a lifetime alone", n.host.IP(), n.kept)
			}
		}
	})
}

// holding counts the running nodes that hold a record whose key begins with a
// prefix.
func (w *testCluster) holding(prefix string) (count int) {
	for _, n := range w.nodes {
		if n.runs() && slices.ContainsFunc(n.ledger.Entries(), func(e Entry[stamp]) bool { return strings.HasPrefix(e.Record.Key, prefix) }) {
			count++
		}
	}
	return count
}

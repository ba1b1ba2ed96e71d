package history

import (
	"context"
	"crypto/rand"
	"testing"
	"time"

	"meridian/cluster"
	"meridian/internal/storage/segmentlog"
	"meridian/internal/testing/clocktest"
)

// deliver appends an audit record, and returns how long its delivery took.
func (n *testNode) deliver(t *testing.T) time.Duration {
	began := time.Now()
	n.store.Append(Audit, began, func(bool) any { return "entry" })
	n.DeliverAudit(t.Context())
	return time.Since(began)
}

func TestDeliverAudit(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		a, b := newNode("a", t.TempDir()), newNode("b", t.TempDir())
		a.deliver(t)
		exchange(t, a) // b misses the first record
		a.network["b"], b.network = b, a.network
		var delay time.Duration
		put := b.Mux[string(callPut)]
		b.Mux[string(callPut)] = func(ctx context.Context, from cluster.NodeID, body []byte) ([]byte, error) {
			time.Sleep(delay)
			return put(ctx, from, body)
		}
		check := func(step string, wantWait time.Duration, wantStored bool) {
			t.Helper()
			wait := a.deliver(t)
			_, lacks := b.store.Log(Audit).Lacks(a.store.streams[Audit].latest)
			if wait != wantWait || lacks == wantStored {
				t.Errorf("%s: got wait %v and stored %v, want %v and %v", step, wait, !lacks, wantWait, wantStored)
			}
		}
		delay = 100 * time.Millisecond
		check("after a gap", delay, true)
		a.add(t, time.Now(), "event")
		a.send(t.Context(), false)
		check("behind another call", 2*delay, true)
		delay = 3 * time.Second
		check("slow node", deliverTimeout, false)
		check("slow node again", 0, false)
		a.sending.Wait()
		delay = 0
		check("recovered", 0, true)
	})
}

func TestAuditCopyIsNotReplaced(t *testing.T) {
	a, b := newNode("a", t.TempDir()), newNode("b", t.TempDir())
	at := time.Now().Add(-100 * time.Hour) // beyond the retention of the other streams
	segment := segmentlog.Segment{Author: "a", Start: at.UnixMicro()}
	a.store.Log(Audit).Write(segment.Append(at, []byte(`"rewritten and longer"`)))
	b.store.Log(Audit).Write(segment.Append(at, []byte(`"original"`)))
	a.store.Maintain(time.Now())
	exchange(t, a, b)
	records, err := b.store.Log(Audit).Read(segment.ID)
	if err != nil {
		t.Fatal(err)
	}
	for _, data := range records {
		if string(data) != `"original"` {
			t.Errorf("got %s, want the original record", data)
		}
	}
}

func TestAuditCopiesHaveTheirOwnSpace(t *testing.T) {
	s := newNode("a", t.TempDir()).store
	for i := range 200 {
		for _, name := range []Stream{Events, Audit} {
			noise := make([]byte, 8<<10)
			rand.Read(noise)
			s.Append(name, time.Now().Add(time.Duration(i-200)*time.Second), func(bool) any { return noise })
		}
	}
	s.Flush(t.Context())
	s.Maintain(time.Now())
	events, audit, limit := s.Log(Events).Size(), s.Log(Audit).Size(), s.opts.AuditBytes
	if events < s.opts.MaxBytes/8 || audit < limit*3/4 || audit > limit {
		t.Errorf("got %d bytes of events and %d of copies, want up to %d of copies, and the events kept", events, audit, limit)
	}
}

package eventlog

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
)

func TestStalledLoggerDelaysNothing(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		var got []Event
		l, _ := New(Options{Logger: slog.New(slog.DiscardHandler), Sinks: map[string]Sink{
			"stalled": func(ctx context.Context, _ [][]byte) error {
				<-ctx.Done()
				return ctx.Err()
			},
			"slow": func(_ context.Context, events [][]byte) error {
				time.Sleep(time.Second)
				for _, line := range events {
					got = append(got, Event{})
					json.Unmarshal(line, &got[len(got)-1])
				}
				return nil
			},
		}})
		began, long := time.Now(), strings.Repeat("x", maxMessage-1)+"é"
		for i := range 50 {
			l.Log(Event{Logger: "stalled", Message: long})
			l.Log(Event{Logger: "unknown"})
			l.Log(Event{Logger: "Slow", Message: strconv.Itoa(i)})
		}
		l.Log(Event{Logger: "slow", Message: long})
		if n, lost := l.queues["stalled"].bytes.Load(), l.Losses(); n > maxQueuedBytes || len(lost) != 1 || !errors.Is(lost["stalled"], errFull) {
			t.Errorf("got %d bytes and %v; want a full queue within its limit", n, lost)
		}
		l.Shutdown(t.Context())
		if took := time.Since(began); took != flushTimeout || len(got) != 51 {
			t.Fatalf("got %d events after %v; want 51 after %v", len(got), took, flushTimeout)
		}
		for i, e := range got[:50] {
			if e.Message != strconv.Itoa(i) {
				t.Errorf("got %q; want %d", e.Message, i)
			}
		}
		if e := got[50]; !e.Truncated || len(e.Message) != maxMessage-1 {
			t.Errorf("got %d bytes; want a message that is cut between characters", len(e.Message))
		}
	})
}

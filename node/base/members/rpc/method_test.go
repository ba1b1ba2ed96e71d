package rpc

import (
	"context"
	"testing"

	"meridian/cluster"
)

// loopback calls its own handler, and records the request.
type loopback struct {
	handler cluster.Handler
	sent    string
}

func (l *loopback) Handle(_ string, h cluster.Handler) { l.handler = h }

func (l *loopback) send(ctx context.Context, _ cluster.NodeID, _ string, body []byte) ([]byte, error) {
	l.sent = string(body)
	return l.handler(ctx, "a", body)
}

func checkEcho[T any](t *testing.T, value T, wantSent string) T {
	t.Helper()
	l, method := &loopback{}, Method[T, T]("echo")
	method.Handle(l, func(_ context.Context, _ cluster.NodeID, request T) (T, error) { return request, nil })
	got, err := method.Call(t.Context(), l.send, "b", value)
	if err != nil || l.sent != wantSent {
		t.Errorf("%T: sent %q with error %v, want %q", value, l.sent, err, wantSent)
	}
	return got
}

func TestEncodings(t *testing.T) {
	checkEcho(t, None{}, "")
	if raw, text := checkEcho(t, []byte("a"), "a"), checkEcho(t, "a", `"a"`); string(raw) != "a" || text != "a" {
		t.Errorf("got responses %q and %q, want a", raw, text)
	}
}

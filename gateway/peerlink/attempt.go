package peerlink

import (
	"context"
	"io"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"

	"meridian/internal/await"
	"meridian/internal/network/rawio"
)

// attempt is the context of a request to one node. It notes when the request gets a connection.
type attempt struct {
	context.Context                 //nolint:containedctx // the parent
	traced          context.Context //nolint:containedctx // holds only trace, because merging traces is slow
	trace           httptrace.ClientTrace
	request         *http.Request
	connected       atomic.Bool
	conn            atomic.Pointer[relayConn] // nil unless the transport is from NewTransport
}

func newAttempt(r *http.Request, health *peerHealth) *attempt {
	a := &attempt{Context: r.Context()}
	if outer := httptrace.ContextClientTrace(a.Context); outer != nil {
		a.trace = *outer
	}
	a.trace.GotConn = func(info httptrace.GotConnInfo) {
		a.connected.Store(true)
		health.connected()
		conn, _ := info.Conn.(*relayConn)
		a.conn.Store(conn)
		health.track(conn)
	}
	a.traced = httptrace.WithClientTrace(context.Background(), &a.trace)
	if a.request = r.WithContext(a); r.Body != nil && r.Body != http.NoBody {
		a.request.Body = openBody{r.Body}
	}
	return a
}

// Value implements context.Context.
func (a *attempt) Value(key any) any {
	if v := a.traced.Value(key); v != nil {
		return v
	}
	return a.Context.Value(key)
}

// Notify implements await.Notifier.
func (a *attempt) Notify(h *await.Hook) { h.Attach(a.Context) }

// openBody keeps a request body open for the next node.
type openBody struct{ io.Reader }

func (openBody) Close() error    { return nil }
func (b openBody) Buffered() int { return rawio.Buffered(b.Reader) }

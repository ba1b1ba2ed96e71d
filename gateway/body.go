package gateway

import (
	"errors"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"meridian/gateway/headers"
	"meridian/gateway/watchdog"
	"meridian/gateway/wire/front"
	"meridian/internal/network/rawio"
)

// requestBody wraps the body of a request that is being forwarded. It fails if the
// client sends too slowly, and it forwards the declared trailers.
type requestBody struct {
	from       io.Reader
	x          *exchange
	inTrailer  http.Header // map in which net/http stores the trailers; nil if none were declared
	outTrailer http.Header // trailers of the outgoing request
	stall      watchdog.StallTimer
	bytesRead  atomic.Int64 // number of bytes read
	started    atomic.Bool  // Read has been called
	fullDuplex bool         // an HTTP/1 response may begin before the body has been read
	sawEOF     atomic.Bool
	failed     atomic.Bool
	badFraming atomic.Bool // the client sent invalid framing but is still connected
	overLimit  atomic.Bool // it exceeds the limit of its API
	abandoned  atomic.Bool // the body was closed early, so a failed read is not the client's fault
	finished   atomic.Bool // the exchange has ended, so further reads fail
	inBudget   atomic.Bool // counted by Conn.ExpectBodies
}

// wrapBody replaces the body of the outgoing request with a requestBody. Only a body
// with a declared length must keep up a minimum rate, because a stream of unknown
// length can legitimately pause between messages.
func (x *exchange) wrapBody() {
	b, limits := &requestBody{from: x.in.Body, x: x}, &x.g.opts.Limits
	b.stall.Timeout, b.stall.Expire = limits.Stall, func() { _ = x.controller().SetReadDeadline(time.Unix(1, 0)) }
	if x.in.ContentLength > 0 && !x.arrival.Relayed {
		b.stall.Grace, b.stall.MinRate = limits.BodyGrace, limits.BodyRate
	}
	if len(x.in.Trailer) > 0 {
		b.inTrailer, b.outTrailer = x.in.Trailer, http.Header{}
		for name := range x.in.Trailer {
			if headers.AllowedInTrailer(name) {
				b.outTrailer[name] = nil
			}
		}
		x.r.Trailer = b.outTrailer
	}
	if x.in.ProtoMajor >= 2 {
		b.inBudget.Store(true)
		x.conn.ExpectBodies(1)
	}
	x.body, x.r.Body = b, b
}

// Close implements io.Closer. It does nothing, because another attempt may still read
// the body and net/http closes the original after the response.
func (b *requestBody) Close() error { return nil }

// Buffered returns a number of bytes that can be read without blocking.
func (b *requestBody) Buffered() int { return rawio.Buffered(b.from) }

// Read implements io.Reader.
func (b *requestBody) Read(p []byte) (int, error) {
	if b.finished.Load() {
		return 0, http.ErrBodyReadAfterClose
	}
	b.started.Store(true)
	call := b.x.grpc
	// A gRPC stream may pause indefinitely between messages.
	mayPause := call != nil && b.x.in.ContentLength <= 0 && call.framing.BetweenMessages()
	if !mayPause && !b.sawEOF.Load() && b.Buffered() == 0 {
		b.stall.Begin()
	}
	n, err := b.from.Read(p)
	b.stall.Done(n)
	if call != nil {
		call.framing.Advance(p[:n])
	}
	size := b.bytesRead.Add(int64(n))
	b.x.conn.CreditBody(n)
	switch {
	case b.x.rules.Exceeds(size):
		b.overLimit.Store(true)
		return 0, &http.MaxBytesError{Limit: b.x.rules.MaxBody}
	case err == nil:
	case errors.Is(err, io.EOF):
		b.onEOF()
	case !b.abandoned.Load():
		b.badFraming.Store(b.x.in.ProtoMajor < 2 && !isDisconnect(err))
		b.failed.Store(true)
	}
	return n, err
}

// isDisconnect reports whether reading a body failed because the client stopped
// sending, rather than because the data was malformed.
func isDisconnect(err error) bool {
	var netErr net.Error
	return errors.Is(err, io.ErrUnexpectedEOF) || errors.As(err, &netErr) || errors.Is(err, net.ErrClosed) || errors.Is(err, http.ErrBodyReadAfterClose)
}

// onEOF copies the declared trailers to the outgoing request. The transport reads them
// after it has seen EOF.
func (b *requestBody) onEOF() {
	if b.sawEOF.Swap(true) {
		return
	}
	b.releaseBudget()
	for name := range b.outTrailer {
		b.outTrailer[name] = b.inTrailer[name]
	}
}

// releaseBudget tells the connection that no more of this body is
// expected.
func (b *requestBody) releaseBudget() {
	if b.inBudget.Swap(false) {
		b.x.conn.ExpectBodies(-1)
	}
}

// finish stops the stall timer. net/http discards the unread rest of an HTTP/1 body
// before the next request, and finish limits that to Limits.Header.
func (b *requestBody) finish() {
	if b == nil {
		return
	}
	b.finished.Store(true)
	b.stall.Stop()
	if !b.sawEOF.Load() && b.x.in.ProtoMajor >= 2 {
		b.x.conn.CreditUnreadBody()
	}
	b.releaseBudget()
	if b.sawEOF.Load() || b.x.in.ProtoMajor >= 2 || b.x.w.tunnel {
		return
	}
	if b.blocksReuse() {
		closeAfterResponse(b.x.w.ResponseWriter)
	}
	until := time.Now().Add(b.x.g.opts.Limits.Header)
	if !b.started.Load() && len(b.x.r.Header["Expect"]) > 0 {
		until = time.Unix(1, 0) // the client is waiting for a 100 Continue that will never come, so close the connection
	}
	_ = b.x.controller().SetReadDeadline(until) // fails only if the connection is already closed
}

// blocksReuse reports whether the connection must be closed unless the rest of the body is
// read. After net/http has discarded a body in full-duplex mode, it panics on reading the
// next request. Package front and bodyPump discard bodies safely.
func (b *requestBody) blocksReuse() bool {
	if b == nil || !b.fullDuplex || b.sawEOF.Load() {
		return false
	}
	return !front.Serves(b.x.w.ResponseWriter) && (b.x.grpc == nil || b.x.grpc.pump == nil)
}

// slow reports whether the client sent too slowly.
func (b *requestBody) slow() bool { return b != nil && b.stall.Expired() }

// malformed reports whether the body's framing was invalid.
func (b *requestBody) malformed() bool { return b != nil && b.badFraming.Load() }

// tooLarge reports whether the body has exceeded the limit of its API.
func (b *requestBody) tooLarge() bool { return b != nil && b.overLimit.Load() }

// truncated reports whether reading the body failed for a reason other than slowness.
func (b *requestBody) truncated() bool { return b != nil && b.failed.Load() && !b.slow() }

// size returns the number of bytes read so far.
func (b *requestBody) size() int64 {
	if b == nil {
		return 0
	}
	return b.bytesRead.Load()
}

package gateway

import (
	"errors"
	"io"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"
)

// answer is the ResponseWriter of an exchange: it records the status, and
// closes the connection if necessary.
type answer struct {
	http.ResponseWriter
	x        *exchange
	status   int // 0: not answered yet
	failed   bool
	tunnel   bool
	sent     int64 // bytes of body, or of a tunnel
	progress watch // HTTP/2: writes wait for the client's flow control
}

// WriteHeader implements http.ResponseWriter.
func (a *answer) WriteHeader(status int) {
	if status == http.StatusContinue {
		return // the server sends its own when the body is read
	}
	if status < 200 && status != http.StatusSwitchingProtocols {
		a.ResponseWriter.WriteHeader(status)
		return
	}
	a.status = status
	if a.endsConnection() {
		a.Header()["Connection"] = []string{"close"} // HTTP/2: net/http sends GOAWAY
	}
	a.ResponseWriter.WriteHeader(status)
}

func (a *answer) endsConnection() bool {
	if a.x.last {
		return true
	}
	g, c := a.x.g, a.x.conn
	if g.presence.headerValue() != "" && g.presence.due(c, time.Now()) {
		g.account.closes.Add(1)
		return true
	}
	return c.listener.full()
}

// Write implements http.ResponseWriter.
func (a *answer) Write(p []byte) (int, error) {
	if a.status == 0 {
		a.WriteHeader(http.StatusOK)
	}
	a.wait()
	n, err := a.ResponseWriter.Write(p)
	a.sent += int64(n)
	a.done(n)
	if err != nil {
		a.failed = true
	}
	return n, err
}

// briefest is how much of an HTTP/2 answer net/http buffers until its handler
// ends.
const briefest = 4 << 10

// brief writes a short HTTP/2 answer at once. It is sent with its last frame
// when the handler ends, in fewer frames than with a flush. If it has to wait
// for the client's flow control, it waits in the server, which then gives up
// the stream.
func (a *answer) brief(p []byte) error {
	_ = a.x.rest().SetWriteDeadline(time.Now().Add(a.x.g.o.Limits.Stall)) // HTTP/2 streams have one
	n, err := a.ResponseWriter.Write(p)
	a.sent += int64(n)
	a.failed = a.failed || err != nil
	return err
}

// FlushError is for http.ResponseController.
func (a *answer) FlushError() error {
	a.wait()
	err := a.x.rest().Flush()
	a.done(0)
	if err != nil {
		a.failed = true
	}
	return err
}

// wait begins a write. An HTTP/1.1 write is bounded by the conn.
func (a *answer) wait() {
	if a.x.in.ProtoMajor < 2 {
		return
	}
	a.progress.begin(a.x.g.o.Limits, func() { _ = a.x.rest().SetWriteDeadline(time.Unix(1, 0)) }, nil)
}

// done ends a write.
func (a *answer) done(n int) {
	if a.x.in.ProtoMajor >= 2 {
		a.progress.done(n)
	}
}

// finish stops the watch.
func (a *answer) finish() {
	if a.x.in.ProtoMajor >= 2 {
		a.progress.stop()
	}
}

// hijack takes over the connection: the exchange has become a tunnel.
func (a *answer) hijack() (net.Conn, error) {
	a.x.ctx.release()
	c, brw, err := a.x.rest().Hijack()
	if err != nil {
		return nil, err
	}
	a.status, a.tunnel = http.StatusSwitchingProtocols, true
	a.x.conn.debt.waive()
	a.x.conn.armed.Store(0) // the server has removed the deadlines
	a.x.g.account.tunnels.Add(1)
	a.x.g.account.tunnelsEver.Add(1)
	if early := brw.Reader.Buffered(); early > 0 {
		c = &prefixed{Conn: c, early: brw.Reader, left: early}
	}
	return c, nil
}

// plainText is the content type of our own short texts.
const plainText = "text/plain; charset=utf-8"

// plain sends a short text as the response.
func (a *answer) plain(status int, text string) { a.whole(status, []byte(text), plainText) }

// whole sends a complete response.
func (a *answer) whole(status int, body []byte, kind string) {
	h := a.Header()
	h.Set("Content-Type", kind)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Content-Length", strconv.Itoa(len(body)))
	a.WriteHeader(status)
	if a.x.r.Method != http.MethodHead {
		_, _ = a.Write(body) // an error means that the client has gone, which the answer records
	}
}

// refuse answers with a reason; true, because it ends the steps.
func (x *exchange) refuse(reason Reason) bool {
	unreadable := reason == ReasonBadBody || reason == ReasonSlowBody // what follows on the connection cannot be parsed
	x.last = x.last || reason == ReasonBadRequest || unreadable && x.r.ProtoMajor < 2
	x.refusal(reason.Status(), reason, reason.wait(), nil, "")
	return true
}

// refusal writes an error answer; without a text it has the reason.
func (x *exchange) refusal(status int, reason Reason, wait time.Duration, text []byte, kind string) {
	x.outcome, x.reason = OutcomeRefused, reason
	h := x.w.Header()
	clear(h)
	h.Set(headerReason, string(reason))
	h.Set("Cache-Control", "no-store")
	if wait > 0 {
		h.Set("Retry-After", lengthText(int64((wait+time.Second-1)/time.Second)))
	}
	if text == nil {
		text, kind = []byte(strconv.Itoa(status)+" "+http.StatusText(status)+": "+string(reason)+"\n"), plainText
	}
	x.w.whole(status, text, kind)
}

// stream copies the body of an answer. An incomplete one is flushed after each
// piece; an answer that fits into one piece is sent with one write.
func (x *exchange) stream(res *http.Response) error {
	if !hasBody(res) || x.in.Method == http.MethodHead {
		return nil
	}
	if res.ContentLength < 0 {
		if err := x.w.FlushError(); err != nil { // a stream: its header is sent before its first byte arrives
			return err
		}
	}
	buffer := x.g.buffers.get()
	defer x.g.buffers.put(buffer)
	sent := int64(0)
	for {
		n, err := res.Body.Read(buffer[:])
		sent += int64(n)
		if res.ContentLength > 0 && sent > res.ContentLength { // 0 may also mean that it was not set
			return http.ErrContentLength
		}
		if err := x.piece(buffer[:n], sent == res.ContentLength); err != nil {
			return err
		}
		if errors.Is(err, io.EOF) && sent >= res.ContentLength {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// piece writes a part of the body. The end of an answer is sent at the end of
// the handler, except over HTTP/2, where it may have to wait for the client.
func (x *exchange) piece(p []byte, last bool) error {
	if len(p) == 0 {
		return nil
	}
	if last && x.in.ProtoMajor >= 2 && x.w.sent == 0 && len(p) <= briefest {
		return x.w.brief(p)
	}
	if _, err := x.w.Write(p); err != nil {
		return err
	}
	if last && x.in.ProtoMajor < 2 {
		return nil
	}
	return x.w.FlushError()
}

// buffers is a pool of buffers for copying bodies. Its zero value is ready.
type buffers struct{ pool sync.Pool }

const bufferSize = 32 << 10

func (b *buffers) get() *[bufferSize]byte {
	if p, ok := b.pool.Get().(*[bufferSize]byte); ok {
		return p
	}
	return new([bufferSize]byte)
}

func (b *buffers) put(p *[bufferSize]byte) { b.pool.Put(p) }

func lengthText(n int64) string { return strconv.FormatInt(n, 10) }

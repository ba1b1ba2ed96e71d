package gateway

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"time"
)

// interruptibleBody returns the request body of a gRPC call, whose Close interrupts a
// pending Read. Transports wait for that Read before they report the end of a call, and a
// client may never send anything until it has seen the end.
func (x *exchange) interruptibleBody() io.ReadCloser {
	switch {
	case x.in.ProtoMajor >= 2:
		return http2Body{x.body}
	case x.in.ContentLength < 0:
		x.grpc.pump = startPump(x)
		return x.grpc.pump.out
	}
	return x.body // a body with a declared length cannot pause
}

// http2Body is an HTTP/2 request body that can be closed.
type http2Body struct{ *requestBody }

// Close implements io.Closer.
func (b http2Body) Close() error {
	b.abandoned.Store(true)
	return b.x.in.Body.Close()
}

// bodyPump copies an HTTP/1.1 request body into a pipe, because net/http cannot interrupt
// a read of such a body without cancelling the request.
type bodyPump struct {
	x        *exchange
	out      *io.PipeReader
	complete chan bool // receives whether the body was read to its end
}

// Limits on discarding the rest of a request body after the call has ended, so that the
// connection can be reused.
const (
	discardWait  = 20 * time.Millisecond
	discardBytes = 256 << 10
)

func startPump(x *exchange) *bodyPump {
	out, in := io.Pipe()
	p := &bodyPump{x: x, out: out, complete: make(chan bool, 1)}
	go func() {
		buffer := x.g.buffers.Get()
		defer x.g.buffers.Put(buffer)
		// An empty write waits for the first reader. A request can be relayed only until its
		// body has been read.
		_, err := in.Write(nil)
		if err == nil {
			_, err = io.CopyBuffer(in, x.body, buffer[:])
		}
		in.CloseWithError(err)
		if err != nil {
			_, err = io.CopyN(io.Discard, x.in.Body, discardBytes)
			p.complete <- errors.Is(err, io.EOF)
			return
		}
		p.complete <- true
	}()
	return p
}

// finish stops the pump. If the request body does not end promptly, the connection is
// closed after the response, because net/http would otherwise read the rest of the body
// as the next request.
func (p *bodyPump) finish() {
	_ = p.out.Close()
	select {
	case complete := <-p.complete:
		if complete {
			_ = p.x.controller().SetReadDeadline(time.Time{})
			return
		}
		_ = p.x.controller().SetReadDeadline(time.Unix(1, 0))
	case <-time.After(discardWait):
		_ = p.x.controller().SetReadDeadline(time.Unix(1, 0))
		<-p.complete
	}
	closeAfterResponse(p.x.w.ResponseWriter)
}

// closeAfterResponse makes net/http close an HTTP/1.1 connection after the current
// response. Exceeding a MaxBytesReader is the only way to request that once the response
// headers have been written.
func closeAfterResponse(w http.ResponseWriter) {
	_, _ = http.MaxBytesReader(w, io.NopCloser(strings.NewReader("x")), 0).Read(make([]byte, 1))
}

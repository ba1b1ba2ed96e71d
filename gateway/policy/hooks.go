package policy

import (
	"context"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"meridian/gateway/tunnel"
)

// afterResponse registers work for the time when the response is final, after outbound or
// on-error. The hook can evaluate expressions and change the response. If an expression
// fails, the hook ends and the response is still sent. Hooks run in order of registration,
// and do not run if the request is canceled first.
func (r *run) afterResponse(hook func(context.Context)) {
	r.responseHooks = append(r.responseHooks, hook)
}

// afterBody registers work for the end of the request. The hook runs exactly once: when
// the response body has been read or closed, or when the request ends without a response.
// It receives the number of body bytes, which for a tunnel covers both directions. It may
// run on another goroutine, so it must not evaluate expressions.
func (r *run) afterBody(hook func(bytes int64)) {
	r.x.bodyHooks = append(r.x.bodyHooks, hook)
}

func (r *run) runResponseHooks(ctx context.Context) {
	for _, hook := range r.responseHooks {
		_ = performed(func() error { // see afterResponse
			hook(ctx)
			return nil
		})
	}
	r.x.responded = true
}

// Finish must be called once after the policies have run, whatever the result. It closes
// the memory account and may replace the body of the response, which the caller must close.
func (x *Exchange) Finish() {
	x.Context.Finish()
	if len(x.bodyHooks) == 0 {
		return
	}
	body := &hookedBody{hooks: x.bodyHooks}
	if !x.responded || x.Response == nil || x.Response.HTTP.Body == nil || x.Response.HTTP.Body == http.NoBody {
		body.runHooks()
		return
	}
	resp := x.Response.HTTP
	body.ReadCloser = resp.Body
	if w, ok := resp.Body.(io.Writer); ok && resp.StatusCode == http.StatusSwitchingProtocols {
		resp.Body = hookedTunnel{body, w}
		return
	}
	body.length, resp.Body = resp.ContentLength, body
}

// hookedBody runs the hooks of afterBody before the client can see the end of the
// response, so that the client's next request already observes their effects.
type hookedBody struct {
	io.ReadCloser
	length int64 // 0 or less if unknown
	bytes  atomic.Int64
	once   sync.Once
	hooks  []func(int64)
}

func (b *hookedBody) runHooks() {
	b.once.Do(func() {
		for _, hook := range b.hooks {
			hook(b.bytes.Load())
		}
	})
}

// Read implements io.Reader.
func (b *hookedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if total := b.bytes.Add(int64(n)); err != nil || b.length > 0 && total >= b.length {
		b.runHooks()
	}
	return n, err
}

// Close implements io.Closer.
func (b *hookedBody) Close() error {
	defer b.runHooks()
	return b.ReadCloser.Close()
}

// hookedTunnel is the hookedBody of a 101 response.
type hookedTunnel struct {
	*hookedBody
	backend io.Writer
}

// Write implements io.Writer.
func (t hookedTunnel) Write(p []byte) (int, error) {
	n, err := t.backend.Write(p)
	t.bytes.Add(int64(n))
	return n, err
}

// CloseWrite half-closes the connection to the backend.
func (t hookedTunnel) CloseWrite() error { return tunnel.CloseWrite(t.backend) }

// Evicted returns why the gateway must close the tunnel, or "" if it may stay open.
func (t hookedTunnel) Evicted(now time.Time) string {
	if backend, ok := t.backend.(interface{ Evicted(time.Time) string }); ok {
		return backend.Evicted(now)
	}
	return ""
}

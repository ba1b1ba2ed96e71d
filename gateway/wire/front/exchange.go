package front

import (
	"net/http"
	"net/url"
)

// exchange holds one request and its response in a single allocation. It is not reused,
// because a handler's goroutines may outlive the handler.
type exchange struct {
	conn *conn
	req  http.Request
	url  url.URL
	ctx  requestContext
	body requestBody
	res  response
}

// serve runs the handler, and reports whether the connection can be used for another
// request.
func (x *exchange) serve() bool {
	c := x.conn
	x.ctx.conn, x.res.x, x.res.header = c, x, c.header
	x.req.Body, x.req.RemoteAddr, x.req.TLS = http.NoBody, c.remoteAddr, c.tls
	if x.req.ContentLength > 0 {
		x.body.setup(x)
		x.req.Body = &x.body
	}
	x.req = *x.req.WithContext(&x.ctx)
	x.res.head, x.res.closeConn = x.req.Method == http.MethodHead, x.req.Close
	c.current.Store(x)
	defer c.current.Store(nil)
	if c.state.Load() == stateClosed {
		return false
	}
	completed := x.runHandler()
	x.ctx.cancel()
	if !completed {
		x.res.abandon()
		_ = c.accepted.SetReadDeadline(longAgo())
		x.body.detach()
		x.ctx.stopWatching()
		return false
	}
	c.server.batcher.BeforeWrite()
	reusable := x.res.finish()
	clear(x.res.header)
	c.header, x.res.header = x.res.header, nil
	x.ctx.stopWatching()
	reusable = x.body.discard() && reusable
	if x.body.tooLarge() {
		c.linger()
	}
	return reusable
}

// runHandler reports whether the handler has returned without a panic.
func (x *exchange) runHandler() (completed bool) {
	// A long poll or a slow download must not hold a buffer that has nothing in it.
	if c := x.conn; x.req.ContentLength == 0 && len(c.in.unread()) == 0 {
		c.releaseBuffer()
		defer func() { c.in = c.server.buffers.Get() }()
	}
	defer func() { x.conn.recovered(recover()) }()
	x.conn.server.config.Handler.ServeHTTP(&x.res, &x.req)
	return true
}

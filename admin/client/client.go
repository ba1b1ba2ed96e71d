package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"sync/atomic"
	"time"
)

// Options configures a Client.
type Options struct {
	Servers []string      // 1 to 64 addresses: http://host:port, https://host:port, host:port or unix:///path
	Token   string        // optional bearer token; requires HTTPS, a loopback address or a Unix socket
	TLS     TLSFiles      // used for HTTPS servers
	Connect time.Duration // connect timeout; defaults to 1 s
	Timeout time.Duration // request timeout, excluding streams and time spent waiting for nodes; defaults to 30 s

	// RenewToken replaces a short-lived Token from time to time. It is optional.
	RenewToken func(context.Context) (string, error)
	// SignedInAt is set if Token is a saved session. Other servers get it only if they prove that they know it.
	SignedInAt []string
}

func (o Options) validate() error {
	if n := len(o.Servers); n < 1 || n > 64 {
		return fmt.Errorf("the number of admin servers must be between 1 and 64, but is %d", n)
	}
	if o.Connect < 0 || o.Timeout < 0 {
		return fmt.Errorf("the connect timeout (%v) and the request timeout (%v) must not be negative", o.Connect, o.Timeout)
	}
	return nil
}

// Client calls the admin API. It is safe for concurrent use.
type Client struct {
	servers []*server
	timeout time.Duration
	first   atomic.Uint32 // index of the server that responded last, which is tried first
}

// New returns a client. It does not connect until the first call.
func New(o Options) (*Client, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	o.Connect = cmp.Or(o.Connect, time.Second)
	c := &Client{timeout: cmp.Or(o.Timeout, 30*time.Second)}
	secure, err := o.TLS.config()
	if err != nil {
		return nil, err
	}
	tokens := &tokenSource{token: o.Token, renew: o.RenewToken, renewed: time.Now()}
	for _, name := range o.Servers {
		s, err := parseServer(name, o, secure)
		if err != nil {
			return nil, err
		}
		s.tokens, s.mustProve = tokens, o.SignedInAt != nil && !slices.Contains(o.SignedInAt, name)
		c.servers = append(c.servers, s)
	}
	return c, nil
}

// Close closes the idle connections.
func (c *Client) Close() {
	for _, s := range c.servers {
		s.http.CloseIdleConnections()
	}
}

// maxResponse is the size limit of a response body, in bytes.
const maxResponse = 256 << 20

// call describes one API request and the responses that it accepts.
type call struct {
	method    string
	path      string // percent-encoded
	query     url.Values
	header    http.Header
	accept    func(status int) bool // reports whether a status other than 200 is a success; may be nil
	body      any                   // encoded as JSON; nil for no body
	mutating  bool                  // the request changes something
	anonymous bool                  // the token is not sent
	anyNode   bool                  // after an error response, the next server is tried too
	wait      time.Duration         // time to wait for nodes, added to the request timeout
}

// get sends a GET request for path.
func get[T any](ctx context.Context, c *Client, path string, query url.Values) (T, error) {
	return doJSON[T](ctx, c, call{method: http.MethodGet, path: path, query: query})
}

// getAll returns a complete list or an error. If the server has applied a limit of its own, getAll repeats
// the request with a higher one.
func getAll[T any](
	ctx context.Context, c *Client, path string, query url.Values, count func(T) (listed, total int),
) (T, error) {
	for {
		out, err := get[T](ctx, c, path, query)
		listed, total := count(out)
		if err != nil || listed >= total {
			return out, err
		}
		if query.Has("limit") {
			return out, fmt.Errorf("the response to GET %s has only %d of %d entries", path, listed, total)
		}
		query.Set("limit", nonZero(total))
	}
}

// doJSON makes a call within the client's timeout and decodes the JSON response.
func doJSON[T any](ctx context.Context, c *Client, req call) (out T, err error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout+req.wait)
	defer cancel()
	resp, err := c.do(ctx, req)
	if err != nil {
		return out, err
	}
	defer func() { _ = resp.Body.Close() }() // read only
	err = json.NewDecoder(io.LimitReader(resp.Body, maxResponse)).Decode(&out)
	if err == nil { // a long body can arrive before the audit entry is stored, but its end cannot
		_, _ = io.Copy(io.Discard, io.LimitReader(resp.Body, maxResponse))
	}
	switch {
	case err != nil && req.mutating:
		err = &UnknownError{Server: resp.Request.URL.Host, Err: err}
	case err != nil:
		err = fmt.Errorf("reading the response to %s %s: %w", req.method, req.path, err)
	}
	return out, err
}

// doRaw makes a call and returns the response body without decoding it, and the headers.
func (c *Client) doRaw(ctx context.Context, req call) (body []byte, header http.Header, err error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	resp, err := c.do(ctx, req)
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = resp.Body.Close() }() // read only
	if body, err = io.ReadAll(io.LimitReader(resp.Body, maxResponse)); err != nil {
		err = fmt.Errorf("reading the response to %s %s: %w", req.method, req.path, err)
	}
	return body, resp.Header, err
}

// queryOf builds a query string from pairs of names and values, and omits empty values.
func queryOf(pairs ...string) url.Values {
	query := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			query.Set(pairs[i], pairs[i+1])
		}
	}
	return query
}

// nonZero formats n for a query string, or returns "" if n is 0.
func nonZero[N int | uint64](n N) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprint(n)
}

// PreferNextServer makes further calls start with the next server in the list.
func (c *Client) PreferNextServer() { c.first.Store((c.first.Load() + 1) % uint32(len(c.servers))) }

// do sends a call to the first server that responds. The caller must close the response
// body.
func (c *Client) do(ctx context.Context, req call) (*http.Response, error) {
	failed := &ConnectError{}
	var refusal error
	req.anyNode = req.anyNode || req.path == logoutPath
	first := int(c.first.Load())
	for i := range c.servers {
		n := (first + i) % len(c.servers)
		s := c.servers[n]
		resp, err := c.try(ctx, s, req, i == len(c.servers)-1)
		if err == nil {
			c.first.Store(uint32(n))
			return resp, nil
		}
		if (req.anyNode || isUnsent(err)) && !isUnanswered(err) { // such as an identity that only another node knows
			refusal = cmp.Or(refusal, fmt.Errorf("request to %s: %w", s.name, err))
			continue
		}
		if !isUnanswered(err) || errors.As(err, new(*UnknownError)) || errors.Is(ctx.Err(), context.Canceled) {
			return nil, fmt.Errorf("request to %s: %w", s.name, err)
		}
		failed.Servers, failed.Errs = append(failed.Servers, s.name), append(failed.Errs, err)
		if ctx.Err() != nil || !isUnsent(err) && req.method != http.MethodGet {
			break
		}
	}
	return nil, cmp.Or(refusal, error(failed))
}

// try sends a call to one server. Unless this is the last server, it makes sure that a
// hung server leaves time for the next: a plain GET gets half of the remaining time,
// and any other call is sent only after a successful ping.
func (c *Client) try(ctx context.Context, s *server, req call, last bool) (*http.Response, error) {
	patience := c.timeout
	if !last {
		patience /= 4
	}
	if err := s.checkIdentity(ctx, patience, req.path); err != nil {
		return nil, &unsentError{err}
	}
	end, limited := ctx.Deadline()
	switch {
	case last:
	case req.method == http.MethodGet && req.wait == 0 && limited:
		return s.sendWithin(ctx, time.Until(end)/2, req)
	default:
		if err := s.ping(ctx, patience); err != nil {
			return nil, &unsentError{err}
		}
	}
	if req.mutating {
		return s.sendMutation(ctx, req)
	}
	return s.send(ctx, req)
}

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
	"sync/atomic"
	"time"
)

// Options are the parameters of New.
type Options struct {
	Servers []string      // http://host:port, https://host:port, host:port or unix:///path; 1 to 64
	Token   string        // bearer token; sent to https, loopback and unix servers only; empty: none
	TLS     TLSFiles      // for https servers
	Connect time.Duration // until a connection is established: 1 s when zero
	Timeout time.Duration // of a whole call: 30 s when zero; orders add the time they wait for nodes; streams have none
}

func (o Options) validate() error {
	if n := len(o.Servers); n < 1 || n > 64 {
		return fmt.Errorf("%d admin servers: want 1 to 64", n)
	}
	if o.Connect < 0 || o.Timeout < 0 {
		return fmt.Errorf("admin client timeouts %v and %v: want 0 (the default) or more", o.Connect, o.Timeout)
	}
	return nil
}

// Client calls the admin API. Its methods may be called by many goroutines at
// once.
type Client struct {
	servers []*server
	timeout time.Duration
	first   atomic.Uint32 // the server that connected last
}

// New makes a client. It does not connect yet.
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
	for _, name := range o.Servers {
		s, err := parseServer(name, o, secure)
		if err != nil {
			return nil, err
		}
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

// maxAnswer is the most bytes of an answer that are read.
const maxAnswer = 256 << 20

// call is one request with the form of its answer.
type call struct {
	method string
	path   string // percent-encoded
	query  url.Values
	header http.Header
	accept func(status int) bool // statuses besides 200 with a valid answer; nil: none
	body   any                   // written as JSON; nil: none
	order  bool                  // it is mutating
	wait   time.Duration         // for nodes, in addition to the time of every call
}

// get sends a GET request for path.
func get[T any](ctx context.Context, c *Client, path string, query url.Values) (T, error) {
	return ask[T](ctx, c, call{method: http.MethodGet, path: path, query: query})
}

// ask makes a call within the client's timeout and returns its answer.
func ask[T any](ctx context.Context, c *Client, what call) (out T, err error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout+what.wait)
	defer cancel()
	resp, err := c.do(ctx, what)
	if err != nil {
		return out, err
	}
	defer func() { _ = resp.Body.Close() }() // read only
	err = json.NewDecoder(io.LimitReader(resp.Body, maxAnswer)).Decode(&out)
	switch {
	case err != nil && what.order:
		err = &UnknownError{Server: resp.Request.URL.Host, Err: err}
	case err != nil:
		err = fmt.Errorf("reading the answer to %s %s: %w", what.method, what.path, err)
	}
	return out, err
}

// text makes a call whose answer is not JSON, or is returned unparsed.
func (c *Client) text(ctx context.Context, what call) (body []byte, contentType string, err error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	resp, err := c.do(ctx, what)
	if err != nil {
		return nil, "", err
	}
	defer func() { _ = resp.Body.Close() }() // read only
	if body, err = io.ReadAll(io.LimitReader(resp.Body, maxAnswer)); err != nil {
		err = fmt.Errorf("reading the answer to %s %s: %w", what.method, what.path, err)
	}
	return body, resp.Header.Get("Content-Type"), err
}

// given makes a query of names and values; empty values are left out.
func given(pairs ...string) url.Values {
	query := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			query.Set(pairs[i], pairs[i+1])
		}
	}
	return query
}

// number formats a number for a query; empty for 0.
func number[N int | uint64](n N) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprint(n)
}

// do makes a call at the first server that responds. The caller closes the body.
func (c *Client) do(ctx context.Context, what call) (*http.Response, error) {
	failed := &ConnectError{}
	first := int(c.first.Load())
	for i := range c.servers {
		n := (first + i) % len(c.servers)
		s := c.servers[n]
		resp, err := c.try(ctx, s, what, i == len(c.servers)-1)
		if err == nil {
			c.first.Store(uint32(n))
			return resp, nil
		}
		var unknown *UnknownError
		if !isUnanswered(err) || errors.As(err, &unknown) || errors.Is(ctx.Err(), context.Canceled) {
			return nil, fmt.Errorf("asking %s: %w", s.name, err)
		}
		failed.Servers, failed.Errs = append(failed.Servers, s.name), append(failed.Errs, err)
		if ctx.Err() != nil || !isConnect(err) && what.method != http.MethodGet {
			break
		}
	}
	return nil, failed
}

// try makes a call at one server, so that one that hangs leaves time for the
// next. A call that cannot be given up halfway is sent only after a ping.
func (c *Client) try(ctx context.Context, s *server, what call, last bool) (*http.Response, error) {
	end, limited := ctx.Deadline()
	switch {
	case last:
	case what.method == http.MethodGet && what.wait == 0 && limited:
		return s.sendWithin(ctx, time.Until(end)/2, what)
	default:
		if err := s.ping(ctx, c.timeout/4); err != nil {
			return nil, &unsentError{err}
		}
	}
	if what.order {
		return s.sendOrder(ctx, what)
	}
	return s.send(ctx, what)
}

package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"meridian/textfile"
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
	if o.Connect == 0 {
		o.Connect = time.Second
	}
	c := &Client{timeout: o.Timeout}
	if c.timeout == 0 {
		c.timeout = 30 * time.Second
	}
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

// ping fails unless the server responds in time, with any status. A connection
// proves nothing: the kernel accepts them for a process that hangs.
func (s *server) ping(ctx context.Context, limit time.Duration) error {
	resp, err := s.sendWithin(ctx, limit, call{method: http.MethodGet, path: "/healthz"})
	if isUnanswered(err) {
		return err
	}
	if err == nil {
		_ = resp.Body.Close() // read only
	}
	return nil
}

// unsentError is an error before anything of a call was sent.
type unsentError struct{ error }

// Unwrap returns what failed.
func (e *unsentError) Unwrap() error { return e.error }

// errNoResponse is the error of a server that has used up its part of the time.
var errNoResponse = errors.New("no response in time")

// isUnanswered reports whether a request was tried and got no response.
func isUnanswered(err error) bool {
	var transport *url.Error
	return errors.As(err, &transport) || errors.Is(err, errNoResponse)
}

// isDial reports whether err is an error of dialling.
func isDial(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "dial"
}

// isConnect reports whether err occurred before anything of a call was sent.
func isConnect(err error) bool {
	var unsent *unsentError
	var unknown *UnknownError
	return errors.As(err, &unsent) && !errors.As(err, &unknown)
}

// send makes a call at one server.
func (s *server) send(ctx context.Context, what call) (*http.Response, error) {
	var connected atomic.Bool
	r, err := s.request(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	}), what)
	if err != nil {
		return nil, err
	}
	resp, err := s.http.Do(r)
	switch {
	case err == nil:
		return s.read(resp, what)
	case !connected.Load(), isDial(err) && !what.order:
		return nil, &unsentError{err} // if a kept connection broke, only an order counts as sent
	default:
		return nil, err
	}
}

// sendWithin is send with a limit on the time until the response begins.
func (s *server) sendWithin(ctx context.Context, limit time.Duration, what call) (*http.Response, error) {
	brief, cancel := context.WithCancelCause(ctx)
	slow := time.AfterFunc(limit, func() { cancel(errNoResponse) })
	resp, err := s.send(brief, what)
	if slow.Stop() || err == nil {
		return resp, err // its body is read within the time of ctx
	}
	return nil, errNoResponse
}

// read returns the response if it has a valid answer, else its error.
func (s *server) read(resp *http.Response, what call) (*http.Response, error) {
	if resp.StatusCode == http.StatusOK || what.accept != nil && what.accept(resp.StatusCode) {
		return resp, nil
	}
	defer func() { _ = resp.Body.Close() }() // read only
	return nil, readFault(s.name, resp)
}

// request makes the request of a call.
func (s *server) request(ctx context.Context, what call) (*http.Request, error) {
	target := s.prefix + what.path
	if len(what.query) > 0 {
		target += "?" + what.query.Encode()
	}
	body, err := what.encode()
	if err != nil {
		return nil, err
	}
	r, err := http.NewRequestWithContext(ctx, what.method, target, body)
	if err != nil {
		return nil, err
	}
	r.Header.Set("Accept", "application/json")
	if body != nil {
		r.Header.Set("Content-Type", "application/json")
	}
	if s.token != "" {
		r.Header.Set("Authorization", "Bearer "+s.token)
	}
	for name, values := range what.header {
		r.Header[name] = values
	}
	return r, nil
}

// server is one of the servers of a client.
type server struct {
	name   string // as given
	prefix string // URL without trailing slash
	token  string // bearer token; empty: none
	http   *http.Client
}

// parseServer reads http://host:port, https://host:port, host:port or
// unix:///path. A token is not sent in the clear over a network: to http
// servers that are not on this machine it is an error.
func parseServer(name string, o Options, secure *tls.Config) (*server, error) {
	u, socket, err := parseURL(name)
	if err != nil {
		return nil, fmt.Errorf("server %q: %w", name, err)
	}
	if o.Token != "" && u.Scheme == "http" && !isLoopback(u.Hostname()) {
		return nil, fmt.Errorf("server %q: a token is sent over https, to a loopback address or to a unix socket only", name)
	}
	network := "tcp"
	if socket != "" {
		network = "unix"
	}
	return &server{
		name:   name,
		token:  o.Token,
		prefix: strings.TrimSuffix(u.String(), "/"),
		http:   &http.Client{Transport: transport(network, socket, o.Connect, secure), CheckRedirect: stay},
	}, nil
}

// parseURL returns the URL for requests, and the socket to dial, if it is one.
func parseURL(s string) (u *url.URL, socket string, err error) {
	if !strings.Contains(s, "://") {
		s = "http://" + s
	}
	if u, err = url.Parse(s); err != nil {
		return nil, "", err
	}
	switch u.Scheme {
	case "unix":
		if u.Host == "" && strings.HasPrefix(u.Path, "/") {
			return &url.URL{Scheme: "http", Host: "localhost"}, u.Path, nil
		}
	case "http", "https":
		if u.Host != "" && u.RawQuery == "" && u.User == nil {
			return u, "", nil
		}
	}
	return nil, "", errors.New("want http://host:port, https://host:port, host:port or unix:///path")
}

// isLoopback reports whether a host is this machine.
func isLoopback(host string) bool {
	if host == "localhost" {
		return true
	}
	a, err := netip.ParseAddr(host)
	return err == nil && a.Unmap().IsLoopback()
}

// stay refuses redirects: the API has none.
func stay(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

// transport dials within connect. A fixed address overrides the URL's. Proxies
// are not used.
func transport(network, fixed string, connect time.Duration, secure *tls.Config) *http.Transport {
	dialer := &net.Dialer{Timeout: connect}
	return &http.Transport{
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			if fixed != "" {
				address = fixed
			}
			return dialer.DialContext(ctx, network, address)
		},
		TLSClientConfig:        secure,
		TLSHandshakeTimeout:    5 * time.Second,
		MaxResponseHeaderBytes: 64 << 10,
		MaxIdleConns:           2,
		IdleConnTimeout:        30 * time.Second,
	}
}

// Limits of the files that are read, in bytes.
const (
	maxTokenFile = 4096
	maxPEM       = 16 << 20 // the certificates of a whole system
)

// ReadToken reads a bearer token from a file, which holds nothing else.
func ReadToken(path string) (string, error) {
	data, err := textfile.ReadGiven(path, maxTokenFile)
	if err != nil {
		return "", fmt.Errorf("reading token file: %w", err)
	}
	token := strings.TrimSpace(string(data))
	if token == "" || strings.ContainsAny(token, " \t\r\n") {
		return "", fmt.Errorf("token file %q: want one token on one line", path)
	}
	return token, nil
}

// TLSFiles are PEM files for https servers; empty names are none.
type TLSFiles struct {
	CA   string // certificates that sign servers; the system's without
	Cert string // the caller's certificate, with Key
	Key  string
}

// config returns the TLS configuration.
func (f TLSFiles) config() (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if (f.Cert == "") != (f.Key == "") {
		return nil, errors.New("client certificate and key: want both or none")
	}
	if f.Cert != "" {
		pair, err := f.pair()
		if err != nil {
			return nil, fmt.Errorf("reading client certificate %q and key %q: %w", f.Cert, f.Key, err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	if f.CA == "" {
		return c, nil
	}
	pem, err := textfile.ReadGiven(f.CA, maxPEM)
	if err != nil {
		return nil, fmt.Errorf("reading CA file: %w", err)
	}
	c.RootCAs = x509.NewCertPool()
	if !c.RootCAs.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("CA file %q: want certificates in PEM form, found none", f.CA)
	}
	return c, nil
}

// pair reads the caller's certificate and its key.
func (f TLSFiles) pair() (tls.Certificate, error) {
	certificate, err := textfile.ReadGiven(f.Cert, maxPEM)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := textfile.ReadGiven(f.Key, maxPEM)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(certificate, key)
}

package client

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"time"
)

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
	maps.Copy(r.Header, what.header)
	return r, nil
}

// rawBody is a request body that is sent unchanged.
type rawBody []byte

// encode returns a call's body, as JSON unless it is a rawBody; nil where it has none.
func (what *call) encode() (io.Reader, error) {
	if what.body == nil {
		return nil, nil
	}
	if raw, is := what.body.(rawBody); is {
		return bytes.NewReader(raw), nil
	}
	data, err := json.Marshal(what.body)
	if err != nil {
		return nil, fmt.Errorf("writing the body of %s %s: %w", what.method, what.path, err)
	}
	return bytes.NewReader(data), nil
}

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
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"meridian/admin/api"
)

// server is one admin API address of a client.
type server struct {
	name   string // as configured
	prefix string // URL without trailing slash
	socket bool
	tokens *tokenSource
	http   *http.Client

	mustProve     bool        // see Options.SignedInAt
	knowsIdentity atomic.Bool // see checkIdentity
}

// parseServer parses http://host:port, https://host:port, host:port or unix:///path. It
// rejects a plain HTTP server on another machine if a token is set, because the token
// would cross the network unencrypted.
func parseServer(name string, o Options, secure *tls.Config) (*server, error) {
	u, socket, err := parseURL(name)
	if err != nil {
		return nil, fmt.Errorf("invalid server %q: %w", name, err)
	}
	if o.Token != "" && u.Scheme == "http" && !api.IsLoopback(u.Hostname()) {
		return nil, fmt.Errorf("refusing to send a token to %q over plain HTTP; use https://, a loopback address or a Unix socket", name)
	}

	return &server{
		name:   name,
		socket: socket != "",
		prefix: strings.TrimSuffix(u.String(), "/"),
		http:   &http.Client{Transport: transport(socket, o.Connect, secure), CheckRedirect: noRedirects},
	}, nil
}

// parseURL returns the base URL for requests and, for a unix:// address, the socket
// path.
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
	return nil, "", errors.New("must be http://host:port, https://host:port, host:port or unix:///path")
}

// noRedirects stops the HTTP client from following redirects, which the API never
// sends.
func noRedirects(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

// transport returns an HTTP transport with the given connect timeout. If socket is not
// empty, it dials that path instead of the one in the URL. It never uses a proxy.
func transport(socket string, connect time.Duration, secure *tls.Config) *http.Transport {
	dialer := &net.Dialer{Timeout: connect}
	return &http.Transport{
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			if socket != "" {
				return dialer.DialContext(ctx, "unix", socket)
			}
			return dialer.DialContext(ctx, "tcp", address)
		},
		TLSClientConfig:        secure,
		TLSHandshakeTimeout:    5 * time.Second,
		MaxResponseHeaderBytes: 64 << 10,
		MaxIdleConns:           2,
		IdleConnTimeout:        30 * time.Second,
	}
}

// ping fails unless the server responds within limit, with any status. Connecting is
// not enough, because the kernel accepts connections for a process that hangs.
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

// send sends a call to this server once.
func (s *server) send(ctx context.Context, req call) (*http.Response, error) {
	var connected atomic.Bool
	r, err := s.request(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	}), req)
	if err != nil {
		return nil, err
	}
	resp, err := s.http.Do(r)
	switch {
	case err == nil:
		return s.checkStatus(resp, req)
	case !connected.Load(), isDial(err) && !req.mutating:
		return nil, &unsentError{err} // after a keep-alive connection broke, only a mutation counts as sent
	default:
		return nil, err
	}
}

// sendWithin is like send, but fails if the response does not begin within limit.
func (s *server) sendWithin(ctx context.Context, limit time.Duration, req call) (*http.Response, error) {
	brief, cancel := context.WithCancelCause(ctx)
	slow := time.AfterFunc(limit, func() { cancel(errNoResponse) })
	resp, err := s.send(brief, req)
	if slow.Stop() || err == nil {
		return resp, err // reading the body is limited only by ctx
	}
	return nil, errNoResponse
}

// checkStatus returns resp if the call accepts its status, and otherwise converts it to
// an error.
func (s *server) checkStatus(resp *http.Response, req call) (*http.Response, error) {
	if resp.StatusCode == http.StatusOK || req.accept != nil && req.accept(resp.StatusCode) {
		return resp, nil
	}
	defer func() { _ = resp.Body.Close() }() // read only
	return nil, readFault(s.name, resp)
}

// request builds the HTTP request for a call.
func (s *server) request(ctx context.Context, req call) (*http.Request, error) {
	target := s.prefix + req.path
	if len(req.query) > 0 {
		target += "?" + req.query.Encode()
	}
	body, err := req.encode()
	if err != nil {
		return nil, err
	}
	r, err := http.NewRequestWithContext(ctx, req.method, target, body)
	if err != nil {
		return nil, err
	}
	r.Header.Set("Accept", "application/json")
	if body != nil {
		r.Header.Set("Content-Type", "application/json")
	}
	if token := s.tokens.get(ctx); token != "" && !req.anonymous {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	if user := os.Getenv("SUDO_USER"); s.socket && user != "" {
		r.Header.Set(api.SudoUserHeader, user)
	}
	maps.Copy(r.Header, req.header)
	return r, nil
}

// rawBody is a request body that is sent unchanged.
type rawBody []byte

// encode returns the body of a call, or nil if it has none. The body is encoded as JSON
// unless it is a rawBody.
func (req *call) encode() (io.Reader, error) {
	if req.body == nil {
		return nil, nil
	}
	if raw, is := req.body.(rawBody); is {
		return bytes.NewReader(raw), nil
	}
	data, err := json.Marshal(req.body)
	if err != nil {
		return nil, fmt.Errorf("encoding the body of %s %s: %w", req.method, req.path, err)
	}
	return bytes.NewReader(data), nil
}

//go:build linux

package main

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"meridian/e2e/bench/rig"
)

// startTime is how long a server may take to give its first right answer.
const startTime = 20 * time.Second

// ready waits for one right answer.
func ready(s *rig.Server) error { return s.Answers(startTime, exchange()) }

// answerSize is the length of a response body in octets.
const answerSize = 1024

// answerBody returns the response body of every backend.
func answerBody() []byte { return bytes.Repeat([]byte("0123456789abcdef"), answerSize/16) }

// backendCount is the number of backends: a pair each with plain HTTP, TLS 1.2 and TLS 1.3.
const backendCount = 6

// backend sends prepared responses, at very low cost. It supports only requests without a body.
func (o *options) backend(at netip.AddrPort) error {
	l, err := net.Listen("tcp", at.String())
	if err != nil {
		return err
	}
	pair := slices.Index(strings.Split(o.role.Listen, ","), at.String()) / 2
	if pair == 1 || pair == 2 {
		if l, err = listenTLS(l, [...]uint16{1: tls.VersionTLS12, 2: tls.VersionTLS13}[pair]); err != nil {
			return err
		}
	}
	answers := responses{
		plain: response("200 OK", "", answerBody()), page: response("200 OK", "", pageBody()),
		verified: response("200 OK", "X-User: bench\r\n", nil), denied: response("401 Unauthorized", "", nil),
	}
	for {
		c, err := l.Accept()
		if err != nil {
			return err
		}
		go answers.serve(c)
	}
}

// responses are the complete responses of a backend.
type responses struct{ plain, page, verified, denied []byte }

func response(status, headers string, body []byte) []byte {
	return fmt.Appendf(nil, "HTTP/1.1 %s\r\nServer: bench\r\nDate: %s\r\nContent-Type: text/plain\r\n"+
		"Cache-Control: no-store\r\n%sContent-Length: %d\r\n\r\n%s",
		status, time.Now().UTC().Format(http.TimeFormat), headers, len(body), body)
}

// to returns the response to a request line. A private path is denied until the user's header arrives.
func (r *responses) to(line []byte) []byte {
	switch {
	case bytes.Contains(line, []byte("/page")):
		return r.page
	case bytes.Contains(line, []byte("/verify")):
		return r.verified
	case bytes.Contains(line, []byte("/private")):
		return r.denied
	}
	return r.plain
}

func (r *responses) serve(c net.Conn) {
	defer c.Close()
	in := bufio.NewReaderSize(c, 16<<10)
	var next []byte
	for {
		line, err := in.ReadSlice('\n')
		switch {
		case err != nil:
			return
		case next == nil:
			next = r.to(line)
		case string(line) == "X-User: bench\r\n":
			next = r.plain
		case len(line) <= 2:
			if _, err := c.Write(next); err != nil {
				return
			}
			next = nil
		}
	}
}

// control is a plain proxy of the standard library with the same setup as
// Meridian: it alternates between both backends and reuses connections and
// buffers.
func (o *options) control(at netip.AddrPort, to []netip.AddrPort) error {
	l, err := net.Listen("tcp", at.String())
	if err != nil {
		return err
	}
	secure, err := net.Listen("tcp", o.tlsListen)
	if err != nil {
		return err
	}
	var targets []*url.URL
	for _, t := range to {
		targets = append(targets, &url.URL{Scheme: "http", Host: t.String()})
	}
	var next atomic.Uint64
	proxy := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(targets[next.Add(1)%uint64(len(targets))])
			r.SetXForwarded()
		},
		Transport:  &http.Transport{MaxIdleConnsPerHost: 1024, DisableCompression: true},
		BufferPool: &bufferPool{},
	}
	newServer := func() *http.Server { return &http.Server{Handler: proxy, ReadHeaderTimeout: 10 * time.Second} }
	failed := make(chan error, 2)
	go func() { failed <- newServer().Serve(l) }()
	go func() { failed <- newServer().ServeTLS(secure, "cert.pem", "key.pem") }()
	return <-failed
}

// bufferPool implements httputil.BufferPool.
type bufferPool struct{ pool sync.Pool }

const copyBuffer = 32 << 10

// Get implements httputil.BufferPool.
func (b *bufferPool) Get() []byte {
	if p, ok := b.pool.Get().(*[copyBuffer]byte); ok {
		return p[:]
	}
	return new([copyBuffer]byte)[:]
}

// Put implements httputil.BufferPool.
func (b *bufferPool) Put(p []byte) { b.pool.Put((*[copyBuffer]byte)(p)) }

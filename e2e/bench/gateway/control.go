//go:build linux

package main

import (
	"net"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"sync"
	"sync/atomic"
	"time"
)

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

//go:build linux

package main

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"
)

const (
	// backendCount is the number of backends: a pair each with plain HTTP, with TLS 1.2, with TLS 1.3,
	// and with TLS 1.3 and HTTP/2.
	backendCount = 8

	answerSize   = 1024 // of a body, in bytes
	downloadSize = 10_000_000
	backendDelay = 50 * time.Millisecond // of the path /slow
)

// answerBody returns the usual response body, which is also the body of a POST request.
func answerBody() []byte { return bytes.Repeat([]byte("0123456789abcdef"), answerSize/16) }

// downloadBody returns bytes that do not repeat, so that a misplaced block is noticed.
func downloadBody() []byte {
	body := make([]byte, downloadSize)
	_, _ = rand.NewChaCha8([32]byte{}).Read(body) // it cannot fail
	return body
}

// backend serves one address. Its position in the list of addresses decides the protocol.
func (o *options) backend(at netip.AddrPort) error {
	l, err := net.Listen("tcp", at.String())
	if err != nil {
		return err
	}
	pair := slices.Index(strings.Split(o.role.Listen, ","), at.String()) / 2
	if pair == 0 {
		return newResponses(downloadBody()).accept(l)
	}
	config, err := backendTLS([...]uint16{1: tls.VersionTLS12, 2: tls.VersionTLS13, 3: tls.VersionTLS13}[pair])
	if err != nil {
		return err
	}
	if pair < 3 {
		return newResponses(nil).accept(tls.NewListener(l, config))
	}
	body := answerBody()
	server := &http.Server{TLSConfig: config, ReadHeaderTimeout: time.Minute}
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain")
		w.Header().Set("Cache-Control", "no-store")
		_, _ = w.Write(body) // the client checks the result
	})
	return server.ServeTLS(l, "", "")
}

// responses is an HTTP/1.1 backend that sends prepared responses, at very low cost.
type responses struct {
	plain, page, verified, denied, chunked, cacheable, download, badRequest []byte

	upload []byte // the expected body of a POST request
}

func newResponses(download []byte) *responses {
	const noStore = "Cache-Control: no-store\r\n"
	body := answerBody()
	return &responses{
		plain:      response("200 OK", noStore, body),
		page:       response("200 OK", noStore, pageBody()),
		verified:   response("200 OK", noStore+"X-User: bench\r\n", nil),
		denied:     response("401 Unauthorized", noStore, nil),
		cacheable:  response("200 OK", "Cache-Control: public, max-age=86400\r\n", body),
		download:   response("200 OK", noStore, download),
		badRequest: response("400 Bad Request", noStore, nil),
		chunked: fmt.Appendf(responseHead("200 OK", noStore+"Transfer-Encoding: chunked\r\n"),
			"%x\r\n%s\r\n0\r\n\r\n", len(body), body),
		upload: body,
	}
}

func response(status, headers string, body []byte) []byte {
	return append(responseHead(status, fmt.Sprintf("%sContent-Length: %d\r\n", headers, len(body))), body...)
}

func responseHead(status, headers string) []byte {
	return fmt.Appendf(nil, "HTTP/1.1 %s\r\nServer: bench\r\nDate: %s\r\nContent-Type: text/plain\r\n%s\r\n",
		status, time.Now().UTC().Format(http.TimeFormat), headers)
}

func (r *responses) accept(l net.Listener) error {
	for {
		c, err := l.Accept()
		if err != nil {
			return err
		}
		go r.serve(c)
	}
}

func (r *responses) serve(c net.Conn) {
	defer c.Close()
	in := bufio.NewReaderSize(c, 16<<10)
	for {
		next, err := r.read(in)
		if err != nil {
			return
		}
		if _, err := c.Write(next); err != nil {
			return
		}
	}
}

// read consumes a request, and returns the response when that is due.
func (r *responses) read(in *bufio.Reader) ([]byte, error) {
	line, err := in.ReadSlice('\n')
	next, slow, post := r.to(line), bytes.Contains(line, []byte("/slow")), bytes.HasPrefix(line, []byte("POST "))
	for err == nil && len(line) > 2 {
		if line, err = in.ReadSlice('\n'); string(line) == "X-User: bench\r\n" {
			next = r.plain
		}
	}
	if post && err == nil {
		var body [answerSize]byte
		if _, err = io.ReadFull(in, body[:]); !bytes.Equal(body[:], r.upload) {
			next = r.badRequest
		}
	}
	if slow {
		time.Sleep(backendDelay)
	}
	return next, err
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
	case bytes.Contains(line, []byte("/chunked")):
		return r.chunked
	case bytes.Contains(line, []byte("/cacheable")):
		return r.cacheable
	case bytes.Contains(line, []byte("/download")):
		return r.download
	}
	return r.plain
}

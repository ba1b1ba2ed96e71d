//go:build linux

package traffic

import (
	"crypto/rand"
	"crypto/rsa"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
)

const mockHost = "127.0.0.11"

func (s *site) startMocks(t *testing.T) {
	s.backend = &backend{t: t, bodies: s.bodies}
	s.serveHTTP(t, "9000", s.backend)
	s.serveHTTP(t, "9001", s.backend)
	s.serveHTTP(t, "9100", http.HandlerFunc(s.serveFile))
	s.serveDNS(t)
}

func (s *site) serveHTTP(t *testing.T, port string, handler http.Handler) {
	var listener net.Listener
	var err error
	s.namespace.Inside(t, func() { listener, err = net.Listen("tcp", net.JoinHostPort(mockHost, port)) })
	must(t, err)
	server := &http.Server{Handler: handler, ReadHeaderTimeout: patience, Protocols: new(http.Protocols)}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true) // for gRPC
	var done sync.WaitGroup
	done.Go(func() { server.Serve(listener) })
	t.Cleanup(func() {
		server.Close()
		done.Wait()
	})
}

// serveFile plays OpenID providers and the targets of health checks.
func (s *site) serveFile(w http.ResponseWriter, r *http.Request) {
	text, ok := s.files["www"+r.URL.Path]
	if !ok {
		http.NotFound(w, r)
		return
	}
	if strings.Contains(text, "$jwks") {
		key := jose.JSONWebKey{Key: &signingKey().PublicKey, KeyID: "k1", Use: "sig"}
		set, _ := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{key}})
		text = strings.ReplaceAll(text, "$jwks", string(set))
	}
	w.Header().Set("Content-Type", "application/json")
	io.WriteString(w, text)
}

var signingKey = sync.OnceValue(func() *rsa.PrivateKey {
	key, _ := rsa.GenerateKey(rand.Reader, 2048) // fails only for a key that is too short
	return key
})

func signToken(t *testing.T, claims string) string {
	options := new(jose.SignerOptions).WithHeader("kid", "k1")
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.RS256, Key: signingKey()}, options)
	must(t, err)
	signed, err := signer.Sign([]byte(claims))
	must(t, err)
	token, err := signed.CompactSerialize()
	must(t, err)
	return token
}

// backend records the requests that it receives, and sends the replies of the current request.
type backend struct {
	t      *testing.T
	bodies bodies

	mu       sync.Mutex
	current  request
	received []string
}

// expect begins a request, and returns what was received for the previous one.
func (b *backend) expect(r request) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	received := strings.Join(b.received, "")
	b.current, b.received = r, nil
	return received
}

// record saves a request and returns the reply to it.
func (b *backend) record(r *http.Request) message {
	data, err := io.ReadAll(r.Body)
	b.mu.Lock()
	defer b.mu.Unlock()
	_, port, _ := net.SplitHostPort(r.Context().Value(http.LocalAddrContextKey).(net.Addr).String())
	r.Header.Set("Host", r.Host)
	b.received = append(b.received, received{
		title:  fmt.Sprintf("backend %s: %s %s", port, r.Method, r.RequestURI),
		header: r.Header, trailer: r.Trailer, transferEncoding: r.TransferEncoding, body: data, err: err,
	}.format(b.bodies, b.current.allHeaders))
	if len(b.current.replies) == 0 {
		return message{firstLine: "204"}
	}
	return b.current.replies[min(len(b.received), len(b.current.replies))-1]
}

func (b *backend) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	reply := b.record(r)
	status, err := strconv.Atoi(reply.firstLine)
	if err != nil {
		b.t.Errorf("reply %q: must be a status", reply.firstLine)
		return
	}
	if status == http.StatusSwitchingProtocols {
		switchProtocols(w, reply)
		return
	}
	if reply.body == "@negotiated" {
		reply.body = "@" + negotiate(r.Header.Get("Accept-Encoding"))
	}
	content, err := b.bodies.parse(reply.body)
	if err != nil {
		b.t.Error(err)
	}
	w.Header()["Content-Type"] = nil // prevents sniffing
	for _, line := range reply.headers {
		name, value, _ := strings.Cut(line, ": ")
		if slices.Contains(reply.headers, "Trailer: "+name) {
			defer w.Header().Add(name, value) // after the body
			continue
		}
		w.Header().Add(name, value)
	}
	if content.coding != "" {
		w.Header().Set("Content-Encoding", content.coding)
	}
	switch {
	case w.Header().Get("Accept-Ranges") != "":
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(content.data))
		return
	case reply.chunked:
		w.Header().Set("Transfer-Encoding", "chunked")
	default:
		w.Header().Set("Content-Length", strconv.Itoa(len(content.data)))
	}
	w.WriteHeader(status)
	io.WriteString(w, content.data)
}

func negotiate(accepted string) string {
	for _, coding := range []string{"br", "zstd", "gzip", "deflate"} {
		if strings.Contains(accepted, coding) {
			return coding
		}
	}
	return "identity"
}

// The WebSocket text frames that follow a handshake. That of the client has a mask of zeros.
const (
	clientFrame  = "\x81\x84\x00\x00\x00\x00ping"
	backendFrame = "\x81\x04pong"
)

func switchProtocols(w http.ResponseWriter, reply message) {
	conn, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(patience))
	fmt.Fprintf(conn, "HTTP/1.1 101 Switching Protocols\r\n%s\r\n\r\n", strings.Join(reply.headers, "\r\n"))
	frame := make([]byte, len(clientFrame))
	if _, err := io.ReadFull(buffered, frame); err == nil && string(frame) == clientFrame {
		io.WriteString(conn, backendFrame)
	}
}

package gateway

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"meridian/gateway/clientconn"
	"meridian/gateway/servercert"
	"meridian/gateway/tunnel"
	wire "meridian/gateway/wire/h1"
)

// pipedBackend starts a gateway, and sends it a request. It returns the client's connection, and the
// backend's end of an in-memory connection, on which each read shows one write of the gateway.
func pipedBackend(t *testing.T, request string, onRequest func(*http.Request)) (client, backend net.Conn) {
	t.Helper()
	near, far := net.Pipe()
	transport := wire.New(wire.Options{Dial: func(context.Context) (net.Conn, error) { return near, nil }})
	t.Cleanup(transport.CloseIdleConnections)
	g := start(t, Options{Router: routeFunc(here), Local: roundTrip(func(r *http.Request) (*http.Response, error) {
		onRequest(r)
		return transport.RoundTrip(r)
	})})
	client, err := new(net.Dialer).DialContext(t.Context(), "tcp", g.Addrs()[0].String())
	if err == nil {
		_, err = io.WriteString(client, request)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close(); far.Close() })
	return client, far
}

func readOnce(t *testing.T, c net.Conn) string {
	t.Helper()
	b := make([]byte, 4096)
	n, err := c.Read(b)
	if err != nil {
		t.Fatal(err)
	}
	return string(b[:n])
}

const (
	plainGet    = "GET / HTTP/1.1\r\nHost: x\r\n\r\n"
	chunkedHead = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
)

func TestSmallMessagesTakeOneWrite(t *testing.T) {
	client, backend := pipedBackend(t, "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\n\r\nabc", func(*http.Request) {})
	if got := readOnce(t, backend); !strings.HasSuffix(got, "\r\n\r\nabc") {
		t.Errorf("got %q, want the request with its body", got)
	}
	_, _ = io.WriteString(backend, chunkedHead+"1\r\na\r\n2\r\nbc\r\n0\r\n\r\n")
	if got := readOnce(t, client); !strings.HasSuffix(got, "chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n") {
		t.Errorf("got %q, want the whole response in one chunk", got)
	}
}

// Wherever a backend pauses, the client must have received everything before that.
func TestStreamIsFlushedBeforeEveryWait(t *testing.T) {
	const chunks = "1\r\na\r\n02;x\r\nbc\r\n0\r\nT: v\r\n\r\n"
	for pause := range len(chunks) {
		client, backend := pipedBackend(t, plainGet, func(*http.Request) {})
		readOnce(t, backend)
		_, _ = io.WriteString(backend, chunkedHead+chunks[:pause])
		res, err := http.ReadResponse(bufio.NewReader(client), nil)
		if err != nil {
			t.Fatal(err)
		}
		early := make([]byte, len(strings.Map(keepData, chunks[:pause])))
		if _, err := io.ReadFull(res.Body, early); err != nil {
			t.Fatal(err)
		}
		_, _ = io.WriteString(backend, chunks[pause:])
		if rest, err := io.ReadAll(res.Body); string(early)+string(rest) != "abc" || res.Trailer.Get("T") != "v" {
			t.Errorf("pause after %q: got %q, %q, %v and %v", chunks[:pause], early, rest, res.Trailer, err)
		}
		res.Body.Close()
	}
}

func keepData(r rune) rune {
	if strings.ContainsRune("abc", r) {
		return r
	}
	return -1
}

func TestClosedClientConnectionCancelsTheBackendRequest(t *testing.T) {
	for _, byGateway := range []bool{false, true} {
		accepted := make(chan net.Conn, 1)
		conn, backend := pipedBackend(t, plainGet, func(r *http.Request) { accepted <- clientconn.Of(r) })
		if readOnce(t, backend); byGateway {
			conn = <-accepted
		}
		conn.Close()
		if n, err := io.Copy(io.Discard, backend); n != 0 || err != nil {
			t.Errorf("closed by the gateway %t: got %d bytes and %v, want the end of the connection", byGateway, n, err)
		}
	}
}

func TestLargeDownloadsArriveWhole(t *testing.T) {
	want := make([]byte, 3<<20+17)
	_, _ = rand.Read(want) // never fails
	files, certificate := certFiles(t, t.TempDir(), "a.example")
	g := start(t, Options{
		Listen: []Listener{{Address: "127.0.0.1:0", TLS: true}}, Certificates: []servercert.Files{files}, Router: routeFunc(here),
		Local: roundTrip(func(r *http.Request) (*http.Response, error) {
			length, _ := strconv.ParseInt(r.URL.RawQuery, 10, 64)
			return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(bytes.NewReader(want)), ContentLength: length}, nil
		}),
	})
	roots := x509.NewCertPool()
	roots.AddCert(certificate)
	for _, http2 := range []bool{false, true} {
		transport := &http.Transport{ForceAttemptHTTP2: http2, TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: "a.example"}}
		t.Cleanup(transport.CloseIdleConnections)
		for _, length := range []int{len(want), -1, len(want)} {
			res, got := get(t, &http.Client{Transport: transport}, fmt.Sprintf("https://%s/?%d", g.Addrs()[0], length))
			if got != string(want) {
				t.Errorf("%s, length %d: got %d other bytes", res.Proto, length, len(got))
			}
		}
	}
	eventually(t, "the large buffers are returned", func() bool { return g.bulk.lent.Load() == 0 })
}

func TestRelayedTunnelKeepsHalfClose(t *testing.T) {
	local, backend := pipeBackend(t)
	client, received, _ := askUpgrade(t, newRelayPair(t, mirror{}, local, nil).off, "")
	_ = tunnel.CloseWrite(client)
	_, _ = io.Copy(io.Discard, backend)
	want := wsFrame(false, "bye")
	_, _ = backend.Write(want)
	backend.Close()
	if got, err := io.ReadAll(received); !bytes.Equal(got, want) {
		t.Errorf("got %q and %v, want the backend's last frame", got, err)
	}
}

func TestRelayedDownloadWaitsForItsClient(t *testing.T) {
	const size, stall = 32 << 20, 300 * time.Millisecond
	large := roundTrip(func(*http.Request) (*http.Response, error) {
		return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(io.LimitReader(endless{}, size)), ContentLength: size}, nil
	})
	p := newRelayPair(t, mirror{}, large, func(_, on *Options) { on.Limits.Stall = stall })
	req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, p.url(), nil)
	res, err := h1(t).Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	<-time.After(3 * stall)
	if n, err := io.Copy(io.Discard, res.Body); n != size {
		t.Errorf("got %d bytes and %v, want %d bytes", n, err, size)
	}
}

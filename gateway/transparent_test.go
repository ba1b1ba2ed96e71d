package gateway

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httputil"
	"net/textproto"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	backends "meridian/gateway/backend"
	"meridian/gateway/pipeline"
	"meridian/gateway/policy/limit"
)

// wireMessage is a request or a response. Its Header includes Host and the framing headers.
type wireMessage struct {
	Start           string // the method and target, or the status
	Header, Trailer http.Header
	Body            string
}

func (m wireMessage) chunked() bool { return m.Header["Transfer-Encoding"] != nil }

func (m wireMessage) without(names ...string) wireMessage {
	m.Header = m.Header.Clone()
	for _, name := range names {
		m.Header.Del(name)
	}
	return m
}

func (m wireMessage) write(w io.Writer, line string) {
	b := bufio.NewWriter(w)
	defer b.Flush()
	b.WriteString(line + "\r\n")
	m.Header.Write(b)
	b.WriteString("\r\n")
	if !m.chunked() {
		b.WriteString(m.Body)
		return
	}
	chunks := httputil.NewChunkedWriter(b)
	io.WriteString(chunks, m.Body)
	chunks.Close()
	m.Trailer.Write(b)
	b.WriteString("\r\n")
}

// readWireRequest reads a request without the normalization of net/http.
func readWireRequest(r *textproto.Reader) (wireMessage, error) {
	line, _ := r.ReadLine()
	h, err := r.ReadMIMEHeader()
	n, _ := strconv.ParseInt(h.Get("Content-Length"), 10, 64)
	m := wireMessage{Start: strings.TrimSuffix(line, " HTTP/1.1"), Header: http.Header(h)}
	body, _ := io.ReadAll(io.LimitReader(r.R, n))
	if m.chunked() {
		body, _ = io.ReadAll(httputil.NewChunkedReader(r.R))
		h, err = r.ReadMIMEHeader()
		m.Trailer = http.Header(h)
	}
	m.Body = string(body)
	return m, err
}

// wireBackend records the last request, and sends a given response.
type wireBackend struct {
	net.Listener
	received, response atomic.Pointer[wireMessage]
}

func newWireBackend(t *testing.T) *wireBackend {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	b := &wireBackend{Listener: l}
	var running sync.WaitGroup
	t.Cleanup(func() { l.Close(); running.Wait() })
	running.Go(func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			context.AfterFunc(t.Context(), func() { c.Close() })
			running.Go(func() { b.serve(c) })
		}
	})
	return b
}

func (b *wireBackend) serve(c net.Conn) {
	r := bufio.NewReader(c)
	for {
		r.Peek(1)
		if head, _ := r.Peek(r.Buffered()); strings.Contains(string(head), "100-continue") {
			io.WriteString(c, "HTTP/1.1 100 Continue\r\n\r\n")
		}
		m, err := readWireRequest(textproto.NewReader(r))
		if err != nil {
			return
		}
		b.received.Store(&m)
		res := b.response.Load()
		res.write(c, "HTTP/1.1 "+res.Start+" Status")
	}
}

// wireGenerator generates messages.
type wireGenerator struct{ *rand.Rand }

func (g wireGenerator) oneOf(choices ...string) string { return choices[g.IntN(len(choices))] }

// message returns a message with the given framing and some of the header lines.
func (g wireGenerator) message(framing string, lines ...string) wireMessage {
	m := wireMessage{Header: http.Header{}}
	for _, line := range lines {
		if name, value, _ := strings.Cut(line, ": "); g.IntN(4) == 0 {
			m.Header.Add(name, value)
		}
	}
	if framing == "none" {
		return m
	}
	m.Body = g.oneOf("", "<html>", strings.Repeat("\x00\xff\r\n", 10_000))
	if strings.HasPrefix(framing, "sized") {
		m.Header.Set("Content-Length", strconv.Itoa(len(m.Body)))
	} else {
		m.Header.Set("Transfer-Encoding", "chunked")
	}
	if strings.HasSuffix(framing, "trailers") {
		m.Header.Set("Trailer", "X-Sum")
		m.Trailer = http.Header{"X-Sum": {"42"}}
	}
	return m
}

func (g wireGenerator) request(version string) wireMessage {
	framings := []string{"none", "sized", "chunked", "trailers", "sized with trailers"}
	m := g.message(g.oneOf(framings[:map[string]int{"1.0": 2, "1.1": 4, "2": 5}[version]]...),
		"User-Agent: one", "Accept-Encoding: br, gzip", "Accept: a/b", "Accept: c/d", "Cookie: a=1; b=2", "X-Empty: ",
		"Authorization: AWS4 a,  b", "X_under: 1", "X-Text: gr\xfc\xdf", "Range: bytes=0-", "Via: 1.1 cdn",
		"X-Request-Id: "+g.oneOf("a-1", "{a b}", strings.Repeat("a", 100)), "Tracestate: a=b", "Pragma: no-cache",
		"Traceparent: "+g.oneOf("invalid", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"))
	if version != "1.0" || g.IntN(4) > 0 {
		m.Header.Set("Host", g.oneOf("shop.test", "Shop.Test.:8443", "shop.test:80", "[2001:db8::1]:81"))
	}
	if version == "1.1" && g.IntN(3) == 0 {
		m.Header.Add("User-Agent", "two")
		m.Header.Set("Expect", "100-continue")
	}
	if version == "2" && m.Body == "" { // net/http's client chooses whether to send a length of 0
		m.Header.Del("Content-Length")
	}
	segments := []string{
		"", "a", "A%2fb", "%41", "a%20b+c", "a;v=1", "%25", "%C3%BC", "a:@!$&'()*,=~", "[1]", ".git",
		"a%0Ab", "%0D", "%09", ".", ".%2Fa", "%2E", "a%2F..%2Fb",
	}
	m.Start = g.oneOf("GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "MOVE", "MKCOL", "PROPFIND") +
		g.oneOf(" /x/y/", " //x/y/") + g.oneOf(segments...) + "/" + g.oneOf(segments...) +
		g.oneOf("", "?", "?acl", "?b=2&a=1&&a", "?a=%zz;b=+%20", "?q={a|b}")
	return m
}

func (g wireGenerator) response(version string, head bool) wireMessage {
	status, framing := g.oneOf("200", "201", "204", "207", "301", "304", "401", "404", "500"), "sized"
	switch {
	case status == "204" || status == "304":
		framing = "none"
	case !head && version != "1.0":
		framing = g.oneOf("sized", "chunked", "trailers")
	}
	m := g.message(framing, "Set-Cookie: a=1", "Set-Cookie: b=2", "Location: http://shop.test//a%2Fb", "Server: s",
		"Content-Encoding: gzip", `Etag: W/"1"`, "Via: 1.1 cache", "X-Empty: ", "Content-Type: a/b")
	m.Header.Set("Date", "Mon, 01 Jan 2024 00:00:00 GMT")
	if m.Start = status; status == "304" {
		m.Header.Del("Content-Type")
	}
	if version == "2" { // the HTTP/1 client would add Cache-Control itself
		m.Header.Set("Pragma", "no-cache")
	}
	if head {
		m.Body = ""
	}
	return m
}

// sendWire sends a request to g, and returns the final response.
func sendWire(t *testing.T, g *Gateway, http2 http.RoundTripper, version string, m wireMessage) wireMessage {
	t.Helper()
	method, target, _ := strings.Cut(m.Start, " ")
	r, err := http.NewRequest(method, "http://"+g.Addrs()[0].String()+target, strings.NewReader(m.Body))
	if err != nil {
		t.Fatal(err)
	}
	var res *http.Response
	if version == "2" {
		r.Host, r.Trailer, r.Header["User-Agent"] = m.Header.Get("Host"), m.Trailer, nil
		maps.Copy(r.Header, m.without("Host", "Transfer-Encoding", "Trailer").Header)
		if m.chunked() || m.Trailer != nil && m.Body == "" {
			r.Body, r.ContentLength = io.NopCloser(r.Body), -1
		}
		res, err = http2.RoundTrip(r)
	} else {
		c := dial(t, g)
		defer c.Close()
		c.SetDeadline(time.Now().Add(10 * time.Second))
		m.write(c, m.Start+" HTTP/"+version)
		for from := bufio.NewReader(c); err == nil && (res == nil || res.StatusCode == http.StatusContinue); {
			res, err = http.ReadResponse(from, r)
		}
	}
	if err != nil {
		t.Fatalf("%s HTTP/%s %v: %v", m.Start, version, m.Header, err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatalf("%s HTTP/%s %v: %v", m.Start, version, m.Header, err)
	}
	res.Header.Del("Connection")
	return wireMessage{strconv.Itoa(res.StatusCode), res.Header, res.Trailer, string(body)}
}

// documentedRequest applies the changes that the manual lists, apart from the added headers.
func documentedRequest(m wireMessage, version, backendHost string) wireMessage {
	m = m.without()
	method, _, _ := strings.Cut(m.Start, " ")
	if m.Trailer != nil {
		m.Header.Del("Content-Length")
		m.Header.Set("Transfer-Encoding", "chunked")
	}
	if m.Body == "" && !m.chunked() && slices.Contains([]string{"POST", "PUT", "PATCH"}, method) {
		m.Header.Set("Content-Length", "0")
	}
	if m.Header["Host"] == nil {
		m.Header.Set("Host", backendHost)
	}
	if m.Header["Pragma"] != nil && version != "2" {
		m.Header.Set("Cache-Control", "no-cache")
	}
	return m
}

// forwardEverything gives p one API, which sends all requests to addr.
func forwardEverything(t *testing.T, p *pipeline.Pipeline, addr net.Addr) {
	api := pipeline.API{Name: "all", URL: &url.URL{Scheme: "http", Host: addr.String()}, HostHeader: backends.HostByScheme}
	if err := p.Apply(pipeline.Config{APIs: []pipeline.API{api}}); err != nil {
		t.Fatal(err)
	}
}

// pipelinePair returns two gateways that share a pipeline.
func pipelinePair(t *testing.T) (*relayPair, *pipeline.Pipeline) {
	p, err := pipeline.New(pipeline.Options{Limiter: limit.New(limit.Options{})})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Shutdown(context.Background()) })
	return newRelayPair(t, p, p, nil), p
}

// TestGeneratedMessages checks that relaying changes no message, and that a gateway makes only
// the documented changes.
func TestGeneratedMessages(t *testing.T) {
	server, http2 := newWireBackend(t), h2c(t).Transport.(*http.Transport)
	http2.DisableCompression = true
	pair, p := pipelinePair(t)
	forwardEverything(t, p, server.Addr())
	for seed := range uint64(450) {
		g := wireGenerator{rand.New(rand.NewPCG(seed, 0))}
		version := g.oneOf("1.0", "1.1", "2")
		request := g.request(version)
		response := g.response(version, strings.HasPrefix(request.Start, "HEAD"))
		server.response.Store(&response)
		name := fmt.Sprintf("seed %d, %s HTTP/%s", seed, request.Start, version)
		var ignored []string
		if request.Header["X-Request-Id"] == nil {
			ignored = append(ignored, "X-Request-Id")
		}
		compare := func(what string, want, got wireMessage, except ...string) {
			except = append(except, ignored...)
			if diff := cmp.Diff(want.without(except...), got.without(except...), cmpopts.EquateEmpty()); diff != "" {
				t.Errorf("%s: %s (-want +got):\n%.1500s", name, what, diff)
			}
		}
		var received [2]wireMessage
		for i, route := range []Route{{}, pair.away} {
			pair.route.set(route)
			server.received.Store(&wireMessage{})
			got := sendWire(t, pair.off, http2, version, request)
			compare(fmt.Sprintf("response after %d relays", i), response.without("Transfer-Encoding", "Trailer"), got)
			received[i] = *server.received.Load()
		}
		compare("relayed request", received[0], received[1])
		compare("direct request", documentedRequest(request, version, server.Addr().String()), received[0],
			"Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "Cdn-Loop")
	}
}

func TestLoopThroughAnAPI(t *testing.T) {
	pair, p := pipelinePair(t)
	forwardEverything(t, p, pair.off.Addrs()[0])
	for _, route := range []Route{{}, pair.away} {
		pair.route.set(route)
		if res, _ := get(t, h1(t), pair.url()); res.StatusCode != http.StatusLoopDetected {
			t.Errorf("got status %d, want 508", res.StatusCode)
		}
	}
}

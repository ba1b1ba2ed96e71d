package front

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// scriptedConn is a connection on which a client sends fixed input in pieces and then
// half-closes.
type scriptedConn struct {
	mu     sync.Mutex
	input  []byte
	piece  int
	output bytes.Buffer
	done   chan struct{}
	once   sync.Once
}

func (c *scriptedConn) Read(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.input) == 0 {
		return 0, io.EOF
	}
	n := copy(p, c.input[:min(len(c.input), c.piece)])
	c.input = c.input[n:]
	return n, nil
}

func (c *scriptedConn) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.output.Write(p)
}

func (c *scriptedConn) Close() error {
	c.once.Do(func() { close(c.done) })
	return nil
}

func (c *scriptedConn) CloseWrite() error              { return c.Close() }
func (*scriptedConn) LocalAddr() net.Addr              { return &net.TCPAddr{} }
func (*scriptedConn) RemoteAddr() net.Addr             { return &net.TCPAddr{Port: 1} }
func (*scriptedConn) SetDeadline(time.Time) error      { return nil }
func (*scriptedConn) SetReadDeadline(time.Time) error  { return nil }
func (*scriptedConn) SetWriteDeadline(time.Time) error { return nil }

// serverPair runs one handler in a Server and in net/http alone.
type serverPair struct{ ours, reference *fallback }

func newServerPair(tb testing.TB, h http.HandlerFunc) serverPair {
	tb.Helper()
	p := serverPair{newFallback(new(http.Server)), newFallback(configFor(h))}
	serveOn(tb, configFor(h), p.ours)
	go p.reference.serve(nil)
	tb.Cleanup(func() { p.reference.server.Close() })
	return p
}

// compare checks that both servers give the same responses to input.
func (p serverPair) compare(t *testing.T, input string, piece int, method string) {
	t.Helper()
	var got [2]string
	for i, l := range []*fallback{p.ours, p.reference} {
		c := &scriptedConn{input: []byte(input), piece: piece, done: make(chan struct{})}
		l.take(c)
		<-c.done
		c.mu.Lock()
		got[i] = describeResponses(&c.output, method)
		c.mu.Unlock()
	}
	if got[0] != got[1] {
		t.Errorf("input %.500q in pieces of %d\ngot:\n%.2000s\nwant:\n%.2000s", input, piece, got[0], got[1])
	}
}

// describeResponses returns everything that a client can tell from a series of
// responses, except the time and the sizes of chunks.
func describeResponses(output io.Reader, method string) string {
	var text strings.Builder
	for in := bufio.NewReader(output); ; {
		res, err := http.ReadResponse(in, &http.Request{Method: method})
		if err != nil {
			return text.String() + err.Error()
		}
		body, err := io.ReadAll(res.Body)
		res.Body.Close()
		dates := len(res.Header["Date"])
		res.Header.Del("Date")
		fmt.Fprintf(&text, "%s %s length %d %v close %v dates %d %q trailer %q %v %q\n",
			res.Proto, res.Status, res.ContentLength, res.TransferEncoding, res.Close, dates, res.Header, res.Trailer, err, body)
	}
}

// describeRequest responds with everything that a handler can tell from a request.
func describeRequest(w http.ResponseWriter, r *http.Request) {
	var body []byte
	var err error
	if r.URL.Path != "/unread" || r.ContentLength > 3 { // with more unread data, only net/http waits for it before it responds
		body, err = io.ReadAll(r.Body)
	}
	text := fmt.Sprintf("%s %q %#v %s %d.%d host %q %q length %d %v close %v from %s none %v body %q %v trailer %q",
		r.Method, r.RequestURI, *r.URL, r.Proto, r.ProtoMajor, r.ProtoMinor, r.Host, r.Header, r.ContentLength, r.TransferEncoding,
		r.Close, r.RemoteAddr, r.Body == http.NoBody, body, err, r.Trailer)
	if r.URL.User != nil {
		text = "has user information" // its pointer would be printed
	}
	w.Header().Set("Content-Type", "text/plain")
	w.Header().Set("Request", strconv.QuoteToASCII(text))
}

// FuzzServers checks that any input has the same result as with net/http alone.
func FuzzServers(f *testing.F) {
	const post = "POST /a HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\n\r\nabc"
	for _, input := range []string{
		get + get, post + get, post + "\r\n" + get, post + "\r\n\r\n\r\n" + get, post + "\r\n", post + "\r\n\r\n", get + "\r\n" + get, get + "GE", get + "GET /",
		post[:len(post)-1], strings.Replace(post, "/a", "/unread", 1) + get,
		"GET /a%20b/%2F/é|?q=%zz&r HTTP/1.1\r\nhost: X:80\r\naccept:  a \r\nACCEPT:b\r\nPragma: no-cache\r\nEmpty:\r\n\r\n",
		"GET //a/../b? HTTP/1.1\r\nHost: [::1]\r\nConnection: keep-alive, Close\r\n\r\n" + get,
		"GET / HTTP/1.1\r\nHost: x\r\nConnection: a close\r\n\r\n" + get, "GET / HTTP/1.1\r\nHost: x\r\nConnection: clo\u017fe\r\n\r\n" + get,
		"GET //a/../b? HTTP/1.1\r\nHost: [::1]\r\nConnection: Keep-Alive\r\nConnection: Close\r\n\r\n" + get,
		"GET /%zz HTTP/1.1\r\nHost: x\r\n\r\n", "GET /#f HTTP/1.1\r\nHost: x\r\n\r\n", "GET http://y/ HTTP/1.1\r\nHost: x\r\n\r\n",
		"OPTIONS * HTTP/1.1\r\nHost: x\r\n\r\n" + get, "GET / HTTP/1.0\r\n\r\n", "GET / HTTP/1.1\r\n\r\n", "GET / HTTP/1.1\nHost: x\n\n" + get,
		"GET / HTTP/1.1\r\nHost: x\r\nHost: y\r\n\r\n", "GET / HTTP/1.1\r\nHost: x\r\nA: b\r\n c\r\n\r\n", "GET / HTTP/1.1\r\nHost: x\r\nA : b\r\n\r\n",
		"POST / HTTP/1.1\r\nHost: x\r\nContent-Length: +3\r\n\r\nabc", "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 003\r\n\r\nabc" + get,
		"POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\nContent-Length: 3\r\n\r\nabc", "PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n",
		get + "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\nT: v\r\n\r\n" + get,
		"POST / HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: 1\r\n\r\na", get + http2Preface + get,
		"GET / HTTP/1.1\r\nHost: x\r\nA: " + strings.Repeat("a", 9<<10) + "\r\n\r\n" + get,
		"GET / HTTP/1.1\r\nHost: x\r\nA: " + strings.Repeat("a", 20<<10) + "\r\n\r\n" + get,
	} {
		for _, piece := range []uint16{1, 7, 60000} {
			f.Add(input, piece)
		}
	}
	servers := newServerPair(f, describeRequest)
	f.Fuzz(func(t *testing.T, input string, piece uint16) {
		input = strings.TrimLeft(input, "\r\n") // net/http refuses empty lines before the first request
		if strings.HasPrefix(input, http2Preface) || len(input) > 30<<10 {
			t.Skip("the result depends on timing, or on how much net/http has buffered")
		}
		servers.compare(t, input, max(1, int(piece)), http.MethodGet)
	})
}

const http2Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

// randomResponse writes a response that depends only on the number in the query.
func randomResponse(w http.ResponseWriter, r *http.Request) {
	seed, _ := strconv.ParseUint(r.URL.RawQuery, 10, 64)
	random, h := rand.New(rand.NewPCG(seed, 0)), w.Header()
	if random.IntN(8) == 0 {
		h.Set("Link", "</a>")
		w.WriteHeader(http.StatusEarlyHints)
	}
	h["Content-Type"] = nil
	size := []int{0, 1, maxHeld, maxHeld + 1, maxBuffered + 1, 100 << 10}[random.IntN(6)]
	for _, header := range [][2]string{
		{"Content-Type", "a/b"},
		{"Content-Length", strconv.Itoa(size)},
		{"Connection", "close"},
		{"Date", "today"},
		{"Trailer", "Sum, host"},
		{"Set-Cookie", "a"},
		{"Set-Cookie", " b\r\nInjected: c"},
		{"bad name", "a"},
		{"odd-spelling", "a"},
		{http.TrailerPrefix + "Early", "a"},
	} {
		if random.IntN(4) == 0 {
			h[header[0]] = append(h[header[0]], header[1])
		}
	}
	w.WriteHeader([]int{200, 200, 200, 204, 304, 404, 599}[random.IntN(7)])
	h.Set("Too-Late", "a")
	for size -= random.IntN(8) / 7; size > 0; { // sometimes the body is shorter than declared
		n := 1 + random.IntN(size)
		_, _ = w.Write(bytes.Repeat([]byte{byte('a' + n%26)}, n))
		if size -= n; random.IntN(8) == 0 {
			_ = http.NewResponseController(w).Flush()
		}
	}
	h.Set("Sum", "1")
	h.Set(http.TrailerPrefix+"Late", "2")
}

func TestResponsesMatchNetHTTP(t *testing.T) {
	t.Parallel()
	servers := newServerPair(t, randomResponse)
	for seed := range 1000 {
		method := []string{http.MethodGet, http.MethodGet, http.MethodHead}[seed%3]
		servers.compare(t, strings.Repeat(fmt.Sprintf("%s /?%d HTTP/1.1\r\nHost: x\r\n\r\n", method, seed), 2), 1000, method)
		if t.Failed() {
			return
		}
	}
}

package gateway

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"meridian/gateway/clientconn"
	"meridian/gateway/peerlink"
	"meridian/gateway/stats"
)

// h2raw is an HTTP/2 client that sends arbitrary frames.
type h2raw struct {
	t      *testing.T
	c      net.Conn
	framer *http2.Framer
	block  bytes.Buffer
	enc    *hpack.Encoder
	stream uint32
}

func rawH2(t *testing.T, addr string) *h2raw {
	t.Helper()
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(time.Now().Add(20 * time.Second))
	fmt.Fprint(c, http2.ClientPreface)
	h := &h2raw{t: t, c: c, framer: http2.NewFramer(c, c), stream: 1}
	h.framer.AllowIllegalWrites = true
	h.enc = hpack.NewEncoder(&h.block)
	_ = h.framer.WriteSettings()
	return h
}

// ask opens a stream with exactly these headers and an optional body.
func (h *h2raw) ask(fields [][2]string, body string) (id uint32) {
	h.block.Reset()
	for _, f := range fields {
		_ = h.enc.WriteField(hpack.HeaderField{Name: f[0], Value: f[1]})
	}
	id = h.stream
	h.stream += 2
	_ = h.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: h.block.Bytes(), EndStream: body == "", EndHeaders: true})
	if body != "" {
		_ = h.framer.WriteData(id, true, []byte(body))
	}
	return id
}

// times repeats the frames that step writes, and sends them in one write.
func (h *h2raw) times(n int, step func(*h2raw) error) error {
	var piece bytes.Buffer
	direct := h.framer
	h.framer = http2.NewFramer(&piece, nil)
	h.framer.AllowIllegalWrites = true
	for range n {
		_ = step(h) // a buffer takes it
	}
	h.framer = direct
	_, err := h.c.Write(piece.Bytes())
	return err
}

// plainFields returns the headers of a valid request.
func plainFields(more ...[2]string) [][2]string {
	return append([][2]string{{":method", "GET"}, {":scheme", "http"}, {":authority", "x"}, {":path", "/a"}}, more...)
}

// end reads until the stream or the connection ends. It returns the response status,
// or 0 if there was none.
func (h *h2raw) end(id uint32) (status string) {
	dec := hpack.NewDecoder(4096, func(f hpack.HeaderField) {
		if f.Name == ":status" {
			status = f.Value
		}
	})
	for {
		f, err := h.framer.ReadFrame()
		if err != nil {
			return status
		}
		switch f := f.(type) {
		case *http2.HeadersFrame:
			_, _ = dec.Write(f.HeaderBlockFragment())
			if f.StreamID == id && f.StreamEnded() {
				return status
			}
		case *http2.DataFrame:
			if f.StreamID == id && f.StreamEnded() {
				return status
			}
		case *http2.RSTStreamFrame:
			if f.StreamID == id {
				return status
			}
		case *http2.GoAwayFrame:
			if f.ErrCode != http2.ErrCodeNo {
				return status
			}
		case *http2.SettingsFrame:
			if !f.IsAck() {
				_ = h.framer.WriteSettingsAck()
			}
		}
	}
}

// TestSmugglingFromHTTP2 checks that a request that HTTP/2 can express but HTTP/1.1
// cannot is either refused or reaches the backend as exactly one request, both locally
// and through a relay.
func TestSmugglingFromHTTP2(t *testing.T) {
	const after = "GET /smuggled HTTP/1.1\r\nHost: x\r\n\r\n"
	post := func(more ...[2]string) [][2]string {
		return append([][2]string{{":method", "POST"}, {":scheme", "http"}, {":authority", "x"}, {":path", "/a"}}, more...)
	}
	for name, v := range map[string]struct {
		fields [][2]string
		body   string
	}{
		"good":                          {post(), "abc"},
		"length too small":              {post([2]string{"content-length", "3"}), "abc" + after},
		"length too big":                {post([2]string{"content-length", "300"}), "abc"},
		"length zero":                   {post([2]string{"content-length", "0"}), after},
		"two lengths":                   {post([2]string{"content-length", "3"}, [2]string{"content-length", "38"}), "abc" + after},
		"length no number":              {post([2]string{"content-length", "+3"}), "abc"},
		"length and no body":            {plainFields([2]string{"content-length", "36"}), ""},
		"transfer-encoding":             {post([2]string{"transfer-encoding", "chunked"}), "0\r\n\r\n" + after},
		"transfer-encoding upper case":  {post([2]string{"Transfer-Encoding", "chunked"}), "0\r\n\r\n" + after},
		"connection":                    {post([2]string{"connection", "close"}), "abc"},
		"keep-alive":                    {post([2]string{"keep-alive", "1"}), "abc"},
		"upgrade":                       {plainFields([2]string{"upgrade", "websocket"}, [2]string{"connection", "upgrade"}), ""},
		"line end in a value":           {plainFields([2]string{"x", "a\r\nTransfer-Encoding: chunked"}), ""},
		"line feed in a value":          {plainFields([2]string{"x", "a\nY: b"}), ""},
		"nul in a value":                {plainFields([2]string{"x", "a\x00b"}), ""},
		"line end in a name":            {plainFields([2]string{"x: y\r\nz", "a"}), ""},
		"colon in a name":               {plainFields([2]string{"x:y", "a"}), ""},
		"blank in a name":               {plainFields([2]string{"x y", "a"}), ""},
		"empty name":                    {plainFields([2]string{"", "a"}), ""},
		"upper case name":               {plainFields([2]string{"X-A", "a"}), ""},
		"two paths":                     {plainFields([2]string{":path", "/smuggled"}), ""},
		"two methods":                   {plainFields([2]string{":method", "POST"}), ""},
		"pseudo field after others":     {[][2]string{{":method", "GET"}, {":scheme", "http"}, {":path", "/a"}, {"x", "y"}, {":authority", "x"}}, ""},
		"unknown pseudo field":          {plainFields([2]string{":smuggled", "1"}), ""},
		"no path":                       {[][2]string{{":method", "GET"}, {":scheme", "http"}, {":authority", "x"}}, ""},
		"line end in the path":          {[][2]string{{":method", "GET"}, {":scheme", "http"}, {":authority", "x"}, {":path", "/a HTTP/1.1\r\nHost: x\r\n\r\n" + after}}, ""},
		"blank in the path":             {[][2]string{{":method", "GET"}, {":scheme", "http"}, {":authority", "x"}, {":path", "/a b"}}, ""},
		"line end in the method":        {[][2]string{{":method", "GET /smuggled HTTP/1.1\r\nA: b"}, {":scheme", "http"}, {":authority", "x"}, {":path", "/a"}}, ""},
		"line end in the authority":     {[][2]string{{":method", "GET"}, {":scheme", "http"}, {":authority", "x\r\nA: b"}, {":path", "/a"}}, ""},
		"user in the authority":         {[][2]string{{":method", "GET"}, {":scheme", "http"}, {":authority", "a@x"}, {":path", "/a"}}, ""},
		"authority against host":        {plainFields([2]string{"host", "y"}), ""},
		"connect":                       {[][2]string{{":method", "CONNECT"}, {":authority", "x:80"}}, ""},
		"extended connect":              {[][2]string{{":method", "CONNECT"}, {":protocol", "websocket"}, {":scheme", "http"}, {":path", "/a"}, {":authority", "x"}}, ""},
		"te":                            {plainFields([2]string{"te", "chunked"}), ""},
		"expect":                        {post([2]string{"expect", "100-continue"}), "abc"},
		"a body that looks like chunks": {post(), "3\r\nabc\r\n0\r\n\r\n" + after},
	} {
		for way, relayed := range map[string]bool{"here": false, "relayed": true} {
			t.Run(name+"/"+way, func(t *testing.T) {
				t.Parallel()
				smuggleH2(t, v.fields, v.body, relayed, name == "good")
			})
		}
	}
}

func smuggleH2(t *testing.T, fields [][2]string, body string, relayed, good bool) {
	rec, l := startRecorder(t)
	tr := peerlink.NewTransport(func(ctx context.Context) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "tcp", l.Addr().String())
	})
	p := newRelayPair(t, plainly{tr}, plainly{tr}, nil)
	if !relayed {
		p.route.set(Route{})
	}
	h := rawH2(t, p.off.Addrs()[0].String())
	status := h.end(h.ask(fields, body))
	h.c.Close()
	for _, g := range []*Gateway{p.off, p.on} {
		if err := g.Shutdown(t.Context()); err != nil {
			t.Error(err)
		}
	}
	tr.CloseIdleConnections()
	rec.stop()
	if len(rec.odd) > 0 {
		t.Errorf("the backend got %q", rec.odd)
	}
	if len(rec.requests) > 1 || strings.Contains(strings.Join(rec.requests, ""), "smuggled") {
		t.Errorf("one request became %q", rec.requests)
	}
	if len(rec.requests) == 0 && status == "200" {
		t.Errorf("got 200 of a request that nobody served")
	}
	if good && (status != "200" || len(rec.requests) != 1) {
		t.Errorf("got %q and %q of a good request", status, rec.requests)
	}
}

// TestHTTP2Abuse checks that a flooding client is disconnected while other clients are
// still served.
func TestHTTP2Abuse(t *testing.T) {
	slow := make(chan struct{})
	defer close(slow)
	begun := make(chan struct{}, 10_000)
	backend := roundTrip(func(r *http.Request) (*http.Response, error) {
		if r.URL.Path == "/a" {
			begun <- struct{}{}
			select {
			case <-r.Context().Done():
				return nil, r.Context().Err()
			case <-slow:
			}
		}
		return mirror{}.RoundTrip(r)
	})
	reset := func(h *h2raw) error {
		h.ask(plainFields(), "")
		return h.framer.WriteRSTStream(h.stream-2, http2.ErrCodeCancel)
	}
	many := func(frame func(*h2raw) error) flood {
		return func(h *h2raw, _ <-chan struct{}) error { return h.times(1000, frame) }
	}
	for name, c := range map[string]struct {
		flood
		debt int64                     // what may be owed
		who  func(stats.Counts) uint64 // counts the closed connection; nil: net/http may have closed it
	}{
		"rapid reset": {many(reset), clientconn.MaxOverhead / 8, nil},
		"reset of what has begun": {func(h *h2raw, gone <-chan struct{}) error {
			h.ask(plainFields(), "")
			select {
			case <-begun:
			case <-gone:
			}
			return h.framer.WriteRSTStream(h.stream-2, http2.ErrCodeCancel)
		}, math.MaxInt64, func(c stats.Counts) uint64 { return c.ResetsClosed }},
		// Fewer than net/http queues replies for.
		"pings": {
			many(func(h *h2raw) error { return h.framer.WritePing(false, [8]byte{}) }), clientconn.MaxOverhead / 32,
			chatterClosed,
		},
		"unknown frames": {many(func(h *h2raw) error {
			return h.framer.WriteRawFrame(0xee, 0, 0, make([]byte, 1000))
		}), clientconn.MaxOverhead / 8, chatterClosed},
	} {
		t.Run(name, func(t *testing.T) {
			g := startWith(t, Options{Router: routeFunc(here), Limits: Limits{Streams: 100}, Local: backend},
				func(g *Gateway) { g.frontends[0].listener.OverheadLimit = c.debt })
			flooded(t, g.Addrs()[0].String(), c.flood)
			if n := len(begun); n > 1000 {
				t.Errorf("%d requests were begun", n)
			}
			if c.who != nil && c.who(g.Counts()) != 1 {
				t.Errorf("want one connection closed for this: %+v", g.Counts())
			}
		})
	}
}

func chatterClosed(c stats.Counts) uint64 { return c.ChatterClosed }

// flood sends one batch of a flood. gone reports whether the connection is closed.
type flood func(h *h2raw, gone <-chan struct{}) error

// flooded sends a flood, and checks that its connection is closed and another client
// is served.
func flooded(t *testing.T, addr string, send flood) {
	t.Helper()
	h := rawH2(t, addr)
	gone := make(chan struct{})
	go func() { // it reads what it gets, so that nothing queues up for it
		defer close(gone)
		_, _ = io.Copy(io.Discard, h.c)
	}()
	n := 0
	for ; n < 2000 && send(h, gone) == nil; n++ {
	}
	if n == 2000 {
		t.Errorf("%d pieces, and the connection is still open", n)
	}
	h.c.Close()
	<-gone
	if res, _ := get(t, h2c(t), "http://"+addr+"/other"); res.StatusCode != 200 {
		t.Errorf("another client got %d", res.StatusCode)
	}
}

// TestPenalty checks that new connections are delayed after a client was disconnected
// for abuse.
func TestPenalty(t *testing.T) {
	g := startWith(t, Options{Router: routeFunc(here), Local: mirror{}},
		func(g *Gateway) { g.frontends[0].listener.OverheadLimit = 1 << 10 })
	begun := time.Now()
	h := rawH2(t, g.Addrs()[0].String())
	for g.Counts().ChatterClosed == 0 && h.times(1000, func(h *h2raw) error { return h.framer.WritePing(false, [8]byte{}) }) == nil {
	}
	eventually(t, "the abuser is closed", func() bool { return g.Counts().ChatterClosed == 1 })
	if res, _ := get(t, http.DefaultClient, "http://"+g.Addrs()[0].String()+"/a"); res.StatusCode != http.StatusOK {
		t.Errorf("after the penalty: got %d, want 200", res.StatusCode)
	}
	if took := time.Since(begun); took < clientconn.Penalty {
		t.Errorf("the abuser's address was answered %v after it began, want at least %v", took, clientconn.Penalty)
	}
}

// TestContinuationFlood checks that a header block that never ends is rejected.
func TestContinuationFlood(t *testing.T) {
	_, url := served(t, mirror{})
	h := rawH2(t, strings.TrimPrefix(url, "http://"))
	h.block.Reset()
	for _, f := range plainFields() {
		_ = h.enc.WriteField(hpack.HeaderField{Name: f[0], Value: f[1]})
	}
	_ = h.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: h.block.Bytes()})
	h.block.Reset()
	_ = h.enc.WriteField(hpack.HeaderField{Name: "x", Value: strings.Repeat("a", 8000), Sensitive: true})
	go func() { _, _ = io.Copy(io.Discard, h.c) }()
	n := 0
	for ; n < 10_000 && h.framer.WriteContinuation(1, false, h.block.Bytes()) == nil; n++ {
	}
	if n == 10_000 {
		t.Errorf("%d frames of 8 KB, and the connection is still open", n)
	}
}

// TestHonestHTTP2Clients checks that clients that upload, download and occasionally
// cancel are never treated as abusive.
func TestHonestHTTP2Clients(t *testing.T) {
	g, url := served(t, backend(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/wait" {
			<-r.Context().Done()
			return
		}
		_, _ = io.Copy(io.Discard, r.Body)
		_, _ = io.CopyN(w, endless{}, 4<<20)
	})))
	client := h2c(t)
	for range 4 {
		res, err := client.Post(url+"/", "", newSumReader(6<<20))
		if err != nil {
			t.Fatal(err)
		}
		if n, err := io.Copy(io.Discard, res.Body); err != nil || n != 4<<20 {
			t.Errorf("got %d bytes and %v", n, err)
		}
		res.Body.Close()
	}
	for range 50 {
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, url+"/wait", nil)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := client.Do(req); err == nil {
			t.Error("got an answer, want none")
		}
		cancel()
	}
	if c := g.Counts(); c.ChatterClosed+c.ResetsClosed != 0 {
		t.Errorf("got %d and %d connections closed, want none", c.ChatterClosed, c.ResetsClosed)
	}
}

// TestUnreadBodies checks that unread bodies do not count as a flood of control
// frames.
func TestUnreadBodies(t *testing.T) {
	g, url := served(t, roundTrip(func(r *http.Request) (*http.Response, error) {
		return &http.Response{StatusCode: 401, ProtoMajor: 1, Header: http.Header{}, Body: http.NoBody, Request: r}, nil
	}))
	client := h2c(t)
	for range 20 {
		res, err := client.Post(url, "", newSumReader(2<<20))
		if err != nil {
			t.Fatal(err)
		}
		res.Body.Close()
	}
	if c := g.Counts(); c.ChatterClosed != 0 || c.Outcomes[stats.OutcomeHere].Requests < 19 {
		t.Errorf("got %d connections closed and %d requests", c.ChatterClosed, c.Outcomes[stats.OutcomeHere].Requests)
	}
}

// bodyReporter responds with 204 to a request without a body, and with 200 otherwise.
type bodyReporter struct{}

func (bodyReporter) RoundTrip(r *http.Request) (*http.Response, error) {
	res := &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}
	if r.Body == http.NoBody {
		res.StatusCode = http.StatusNoContent
	}
	return res, nil
}

// TestHTTP2RequestWithoutBody checks that such a request is not forwarded with an empty
// body of unknown length, which some backends reject and which prevents retries.
func TestHTTP2RequestWithoutBody(t *testing.T) {
	g := start(t, Options{Local: bodyReporter{}, Router: routeFunc(here)})
	for _, c := range []struct {
		method string
		body   io.Reader
		want   int
	}{
		{http.MethodGet, nil, http.StatusNoContent},
		{http.MethodPost, nil, http.StatusNoContent},
		{http.MethodPost, strings.NewReader("a"), http.StatusOK},
		{http.MethodPost, io.MultiReader(strings.NewReader("unknown length")), http.StatusOK},
	} {
		req, err := http.NewRequest(c.method, "http://"+g.Addrs()[0].String(), c.body)
		if err != nil {
			t.Fatal(err)
		}
		if res, _ := do(t, h2c(t), req); res.StatusCode != c.want {
			t.Errorf("%s with body %T: got status %d, want %d", c.method, c.body, res.StatusCode, c.want)
		}
	}
}

package gateway

import (
	"bufio"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
)

// counting responds with the size of the request body.
func counting(t *testing.T) http.RoundTripper {
	t.Helper()
	return localFunc(func(r *http.Request) (*http.Response, error) {
		n, err := io.Copy(io.Discard, r.Body)
		text := strconv.FormatInt(n, 10)
		return &http.Response{StatusCode: 200, ProtoMajor: 1, ProtoMinor: 1, Header: http.Header{}, ContentLength: int64(len(text)), Body: io.NopCloser(strings.NewReader(text)), Request: r}, err
	})
}

// TestSmallChunks checks that a body in one-byte chunks is not treated as a flood,
// however long it is.
func TestSmallChunks(t *testing.T) {
	t.Parallel()
	const n = 1 << 19
	g := start(t, Options{Router: routeFunc(here), Local: counting(t)})
	c := dial(t, g)
	go func() {
		_, _ = io.WriteString(c, "POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n")
		_, _ = io.WriteString(c, strings.Repeat("1\r\nx\r\n", n)+"0\r\n\r\n")
	}()
	res, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(res.Body); string(got) != strconv.Itoa(n) || err != nil {
		t.Errorf("got %q, %v, want %d", got, err, n)
	}
}

// TestSmallFrames checks that a body in one-byte frames is not treated as a flood,
// even if many arrive before they are read, as with a stream of short messages.
func TestSmallFrames(t *testing.T) {
	t.Parallel()
	const n, frame = 1000, 10
	g := start(t, Options{Router: routeFunc(here), Local: mirror{}})
	client, c := acceptedConn(t, g, n*frame)
	r := &http.Request{ProtoMajor: 2, Body: io.NopCloser(endless{})}
	x := &exchange{g: g, in: r, r: r, conn: c}
	x.wrapBody()
	defer x.body.finish()
	for range 100 { // each round uses the whole budget
		frames := make([]byte, n*frame)
		_, _ = client.Write(frames)
		if _, err := io.ReadFull(c, frames); err != nil {
			t.Fatal(err)
		}
		if read, err := x.body.Read(make([]byte, n)); read != n || err != nil {
			t.Fatalf("got %d bytes and %v, want %d", read, err, n)
		}
	}
}

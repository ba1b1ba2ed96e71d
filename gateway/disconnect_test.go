package gateway

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"meridian/gateway/stats"
)

// localFunc adapts a function to Options.Local.
type localFunc func(*http.Request) (*http.Response, error)

func (f localFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// TestClientGone checks that a request's context is cancelled, with the right error,
// when its client disconnects.
func TestClientGone(t *testing.T) {
	t.Parallel()
	asked, ended := make(chan struct{}), make(chan error)
	g := start(t, Options{Router: routeFunc(here), Local: localFunc(func(r *http.Request) (*http.Response, error) {
		child, cancel := context.WithCancel(r.Context())
		defer cancel()
		asked <- struct{}{}
		<-child.Done()
		ended <- errors.Join(context.Cause(child), r.Context().Err(), context.Cause(r.Context()))
		return nil, r.Context().Err()
	})})
	c := dial(t, g)
	fmt.Fprint(c, "GET / HTTP/1.1\r\nHost: x\r\n\r\n")
	<-asked
	c.Close()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want canceled", err)
	}
	if got := g.Counts().Outcomes[stats.OutcomeHere].Errors; got != 0 {
		t.Errorf("got %d errors of ours, want 0", got)
	}
}

// TestPipelined checks that data that a client sends during a request becomes the next
// request, complete and in order, and is not mistaken for a disconnect. It covers
// watched and unwatched sockets, and bodies of known length, of unknown length and
// absent.
func TestPipelined(t *testing.T) {
	t.Parallel()
	asked, goOn := make(chan struct{}), make(chan struct{})
	var asks atomic.Int64
	g := start(t, Options{Router: routeFunc(here), Local: localFunc(func(r *http.Request) (*http.Response, error) {
		if strings.HasPrefix(r.URL.Path, "/look") {
			_ = r.Context().Done()
		}
		if strings.HasSuffix(r.URL.Path, "/wait") {
			asked <- struct{}{}
			<-goOn
		}
		if err := r.Context().Err(); err != nil {
			return nil, err
		}
		got, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, err
		}
		text := fmt.Sprintf("%d %s %s %s", asks.Add(1), r.Method, r.URL.Path, got)
		return &http.Response{StatusCode: 200, ProtoMajor: 1, ProtoMinor: 1, Header: http.Header{}, ContentLength: int64(len(text)), Body: io.NopCloser(strings.NewReader(text)), Request: r}, nil
	})})
	c := dial(t, g)
	in := bufio.NewReader(c)
	next := []string{
		"GET /look/2 HTTP/1.1\r\nHost: x\r\n\r\n",
		"POST /3 HTTP/1.1\r\nHost: x\r\nContent-Length: 20\r\n\r\nGET /look/9 HTTP/1.1",
		"POST /look/4 HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n3\r\none\r\n4\r\n two\r\n0\r\n\r\n",
		"GET /5 HTTP/1.1\r\nHost: x\r\n\r\n",
	}
	bodies := []string{"GET /look/2 ", "POST /3 GET /look/9 HTTP/1.1", "POST /look/4 one two", "GET /5 "}
	n := 0
	for _, first := range []string{"/look/wait", "/wait", "/look", "/plain"} {
		fmt.Fprintf(c, "GET %s HTTP/1.1\r\nHost: x\r\n\r\n", first)
		if strings.HasSuffix(first, "/wait") {
			<-asked
		}
		fmt.Fprint(c, strings.Join(next, ""))
		if strings.HasSuffix(first, "/wait") {
			goOn <- struct{}{}
		}
		for _, body := range append([]string{"GET " + first + " "}, bodies...) {
			n++
			want := fmt.Sprint(n, " ", body)
			res, err := http.ReadResponse(in, nil)
			if err != nil {
				t.Fatalf("%s: %v", want, err)
			}
			if got, err := io.ReadAll(res.Body); string(got) != want || err != nil {
				t.Fatalf("got %q, %v, want %q", got, err, want)
			}
		}
	}
}

func TestEmptyLineBeforeFirstRequest(t *testing.T) {
	t.Parallel()
	g := start(t, Options{Router: routeFunc(here), Local: backend(t, says("ok"))})
	for _, version := range []string{"1.0", "1.1"} {
		c := dial(t, g)
		fmt.Fprintf(c, "\r\nGET / HTTP/%s\r\nHost: x\r\n\r\n", version)
		if res, err := http.ReadResponse(bufio.NewReader(c), nil); err != nil || res.StatusCode != http.StatusOK {
			t.Errorf("HTTP/%s: got %v and error %v, want status 200", version, res, err)
		}
	}
}

// TestRefusedUpload uses a client that sends its whole body before it reads the response.
func TestRefusedUpload(t *testing.T) {
	t.Parallel()
	const size = 20 << 20
	g := start(t, Options{Router: routeFunc(here), Local: localFunc(func(*http.Request) (*http.Response, error) {
		return &http.Response{StatusCode: http.StatusUnauthorized, Header: http.Header{}, Body: http.NoBody}, nil
	})})
	for _, framing := range []string{"Content-Length: %d\r\n\r\n", "Transfer-Encoding: chunked\r\n\r\n%x\r\n"} {
		c := dial(t, g)
		fmt.Fprintf(c, "POST / HTTP/1.1\r\nHost: x\r\n"+framing, size)
		if _, err := c.Write(make([]byte, size)); err != nil {
			t.Errorf("%q: sending the body: %v", framing, err)
		} else if res, err := http.ReadResponse(bufio.NewReader(c), nil); err != nil || res.StatusCode != http.StatusUnauthorized {
			t.Errorf("%q: got %v and error %v, want status 401", framing, res, err)
		}
		c.Close()
	}
}

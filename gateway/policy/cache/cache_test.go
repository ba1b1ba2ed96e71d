package cache

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"meridian/gateway/membudget"
	"meridian/internal/testing/clocktest"
)

func newCache(t *testing.T, o Options) *Cache {
	t.Helper()
	c, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// parseMessage parses "first|Name: value|…", where CC stands for Cache-Control.
func parseMessage(s string) (first string, h http.Header) {
	lines, h := strings.Split(strings.ReplaceAll(s, "CC:", "Cache-Control:"), "|"), http.Header{}
	for _, line := range lines[1:] {
		name, value, _ := strings.Cut(line, ": ")
		h.Add(name, value)
	}
	return lines[0], h
}

// reply returns a backend that responds with "STATUS BODY|headers", or fails if s is empty.
func reply(s string) Send {
	return func(_ context.Context, request http.Header) (*http.Response, error) {
		first, h := parseMessage(s)
		code, body, _ := strings.Cut(first, " ")
		status, err := strconv.Atoi(code)
		if err != nil {
			return nil, errors.New("connection refused")
		}
		if status == http.StatusNotModified && request["If-None-Match"] == nil {
			status, body = http.StatusOK, "unconditional"
		}
		return newResponse(status, h, []byte(body)), nil
	}
}

func begin(c *Cache, request string) *Transaction {
	first, h := parseMessage(request)
	method, path, _ := strings.Cut(first, " ")
	return c.Store("").Begin(Request{
		API: "api", Method: method, URL: &url.URL{Host: "a.test", Path: path}, Header: h, Partition: h["User"], Authorized: h["Authorization"] != nil,
	})
}

// do sends "METHOD PATH|headers" and returns "RESULT STATUS BODY".
func do(c *Cache, request string, send Send) string {
	tx := begin(c, request)
	defer tx.Close()
	resp, err := tx.RoundTrip(context.Background(), Rules{DefaultTTL: 20 * time.Second, MaxTTL: time.Hour, StaleIfError: 30 * time.Second},
		Backend{Send: send, Detach: func() Send { return send }})
	if err != nil {
		return "error"
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	return strings.TrimSpace(fmt.Sprintf("%s %d %s", tx.result, resp.StatusCode, body))
}

func expect(t *testing.T, c *Cache, request, response, want string) {
	t.Helper()
	if got := do(c, request, reply(response)); got != want {
		t.Errorf("%s: got %.80q; want %.80q", request, got, want)
	}
}

func TestRoundTrip(t *testing.T) {
	const hit, miss, get, fresh = "hit 200 old", "miss 200 new", "GET /", "200 new"
	for _, c := range []struct {
		stored                  string // headers of the first response
		seconds                 int
		request, response, want string
		then                    string // result of a further plain request
	}{
		{"A: b", 19, get, fresh, hit, ""},
		{"A: b", 20, get, fresh, miss, "hit 200 new"},
		{"CC: max-age=99999999999", 3599, get, fresh, hit, ""},
		{"CC: max-age=99999999999", 3600, get, fresh, miss, ""},
		{"CC: max-age=60, S-Maxage=5", 5, get, fresh, miss, ""},
		{`CC: x="a, max-age=60", max-age=1`, 2, get, fresh, miss, ""},
		{"CC: max-age=60|Age: 58", 2, get, fresh, miss, ""},
		{"Expires: Sat, 01 Jan 2000 00:01:00 GMT", 59, get, fresh, hit, ""},
		{"Expires: 0", 0, get, fresh, miss, ""},
		{"CC: no-store", 0, get, fresh, miss, ""},
		{"CC: max-age=60|CDN-CC: private", 0, get, fresh, miss, ""},
		{"Content-Type: text/event-stream", 0, get, fresh, miss, ""},
		{"Vary: a, *", 0, get, fresh, miss, ""},
		{"Vary: a", 0, "GET /|A: 1", "200 new|Vary: a", miss, hit},
		{"Content-Encoding: gzip", 0, "GET /|Accept-Encoding: br", fresh, miss, hit},
		{"A: b", 0, "GET /|CC: no-cache", fresh, miss, "hit 200 new"},
		{"A: b", 25, "GET /|CC: max-stale=9", fresh, "stale 200 old", ""},
		{"A: b", 25, "GET /|CC: only-if-cached", fresh, "miss 504", ""},
		{"CC: max-age=20", 25, "GET /|Authorization: a", fresh, miss, "error"},
		{"A: b", 0, "GET /|Upgrade: websocket", "101", "bypass 101", hit},
		{"A: b", 0, "HEAD /", fresh, "hit 200", hit},
		{"A: b", 0, "GET /|Range: bytes=1-", fresh, "hit 206 ld", hit},
		{"A: b", 0, "GET /|Range: bytes=9-1", fresh, hit, ""},
		{`ETag: "1"`, 0, `GET /|If-None-Match: "0", W/"1"`, fresh, "hit 304", hit},
		{`ETag: "1"`, 99, get, "304", "revalidated 200 old", hit},
		{`ETag: "1"`, 99, get, "304|Set-Cookie: a", "revalidated 200 old", "error"},
		{`ETag: "1"`, 99, get, `304|ETag: "2"`, "miss 200 unconditional", ""},
		{"A: b", 49, get, "503", "stale 200 old", "stale 200 old"},
		{`ETag: "1"`, 50, get, "503", "miss 503", "error"},
		{`ETag: "1"|CC: must-revalidate`, 21, get, "", "error", ""},
		{"CC: stale-while-revalidate=5", 24, get, fresh, "stale 200 old", "hit 200 new"},
		{"CC: stale-while-revalidate=5", 25, get, fresh, miss, ""},
		{"A: b", 0, "PUT /|User: other", "204", "bypass 204", "error"},
		{"A: b", 0, "PUT /", "403", "bypass 403", hit},
		{"A: b", 0, "POST /x", "201|Location: /", "bypass 201", "error"},
	} {
		t.Run(c.stored, func(t *testing.T) {
			clocktest.Bubble(t, func(t *testing.T) {
				cache := newCache(t, Options{})
				expect(t, cache, get, "200 old|"+c.stored, "miss 200 old")
				time.Sleep(time.Duration(c.seconds) * time.Second)
				expect(t, cache, c.request, c.response, c.want)
				if synctest.Wait(); c.then != "" {
					expect(t, cache, get, "", c.then)
				}
			})
		})
	}
}

func TestCoalescing(t *testing.T) {
	for _, c := range []struct {
		header, response string
		calls            int32
	}{
		{"User", "A: b", 2},
		{"Who", "Vary: Who", 2},
		{"Who", "CC: private", 20},
		{"Who", "CC: no-cache|ETag: \"1\"", 20},
		{"Who", "Set-Cookie: a", 20},
	} {
		clocktest.Bubble(t, func(t *testing.T) {
			cache, start := newCache(t, Options{}), time.Now()
			var calls atomic.Int32
			var all sync.WaitGroup
			for i := range 20 {
				user := fmt.Sprint("user", i%2)
				all.Go(func() {
					got := do(cache, "GET /|"+c.header+": "+user, func(ctx context.Context, h http.Header) (*http.Response, error) {
						calls.Add(1)
						time.Sleep(time.Second)
						return reply("200 "+user+"|"+c.response)(ctx, h)
					})
					if !strings.HasSuffix(got, user) {
						t.Errorf("%s: got %q for %s", c.response, got, user)
					}
				})
			}
			if all.Wait(); calls.Load() != c.calls || time.Since(start) > 2*time.Second || len(cache.fetches.urls) > 0 {
				t.Errorf("%s: got %d calls in %v and %d open fetches; want %d in 2s and none", c.response, calls.Load(), time.Since(start), len(cache.fetches.urls), c.calls)
			}
		})
	}
}

func stream(body io.Reader) Send {
	return func(context.Context, http.Header) (*http.Response, error) {
		return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, ContentLength: -1, Body: io.NopCloser(body)}, nil
	}
}

func TestStreamIsNotHeldBack(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		c, start := newCache(t, Options{}), time.Now()
		r, w := io.Pipe()
		go w.Write([]byte("first"))
		tx := begin(c, "GET /")
		defer tx.Close()
		resp, _ := tx.RoundTrip(t.Context(), Rules{DefaultTTL: time.Hour, MaxTTL: time.Hour}, Backend{Send: stream(r)})
		if n, _ := resp.Body.Read(make([]byte, 99)); n != 5 || time.Since(start) > 0 {
			t.Errorf("got %d bytes after %v; want 5 immediately", n, time.Since(start))
		}
		if expect(t, c, "GET /", "200 own", "miss 200 own"); time.Since(start) > maxBodyWait {
			t.Errorf("the second request waited for %v", time.Since(start))
		}
	})
}

func TestMemoryLimits(t *testing.T) {
	text := func(n int) io.Reader { return strings.NewReader(strings.Repeat("x", n)) }
	for name, c := range map[string]struct {
		budget int64
		size   int
		end    error
		stored bool
	}{
		"largest":   {32 << 20, MaxBody, io.EOF, true},
		"too large": {32 << 20, MaxBody + 1, io.EOF, false},
		"no memory": {1 << 20, 1 << 20, io.EOF, false},
		"cut short": {32 << 20, 1 << 20, io.ErrUnexpectedEOF, false},
	} {
		budget := membudget.New(c.budget)
		cache := newCache(t, Options{Memory: budget})
		size := strings.Count(do(cache, "GET /", stream(io.MultiReader(text(c.size), iotest.ErrReader(c.end)))), "x")
		if stored := do(cache, "GET /", reply("")) != "error"; size != c.size || stored != c.stored || budget.Stats().Used != 0 {
			t.Errorf("%s: got %d bytes, stored %t, %d reserved; want %d, %t, 0", name, size, stored, budget.Stats().Used, c.size, c.stored)
		}
	}
	c := newCache(t, Options{Size: 1 << 20})
	for i := range 100 {
		do(c, fmt.Sprint("GET /", i), stream(text(50_000)))
		c.Store("").SetValue(t.Context(), fmt.Sprint(i), make([]byte, 50_000), time.Hour)
	}
	if used := c.memory.used(); used < 1<<19 || used > 1<<20 {
		t.Errorf("got %d bytes in use; want almost 1 MiB", used)
	}
}

func TestInternalStore(t *testing.T) { testStore(t, newCache(t, Options{})) }

// testStore checks what both stores must do.
func testStore(t *testing.T, c *Cache) {
	ctx, s := t.Context(), c.Store("")
	for selection, want := range map[Selection]string{
		{}: "", {API: "api"}: "v", {API: "ap"}: "/a/a/b/[c]v", {Key: "k"}: "/a/a/b/[c]",
		{Path: "/a"}: "/a/b/[c]v", {API: "api", Path: "/A*"}: "/[c]v", {Path: "/[c]"}: "/a/a/bv",
	} {
		paths, got, left := []string{"/a", "/a/b", "/[c]"}, "", 0
		for _, path := range paths {
			do(c, "GET "+path, reply("200 x|CC: max-age=3600"))
		}
		s.SetValue(ctx, "k", []byte("v"), time.Hour)
		removed, err := c.Purge(ctx, NewPurge(selection))
		for _, path := range paths {
			if do(c, "GET "+path, reply("")) == "hit 200 x" {
				got, left = got+path, left+1
			}
		}
		value := s.Value(ctx, "k")
		if got += string(value); got != want || err != nil || removed+left+len(value) != 4 {
			t.Errorf("%+v: got %q left, %d removed, %v; want %q", selection, got, removed, err, want)
		}
	}
	for _, during := range []func(){func() { c.Purge(ctx, NewPurge(Selection{})) }, func() { do(c, "PUT /race", reply("204")) }} {
		do(c, "GET /race", func(ctx context.Context, h http.Header) (*http.Response, error) {
			during()
			return reply("200 outdated")(ctx, h)
		})
		expect(t, c, "GET /race", "", "error")
	}
}

func FuzzDecodeEntry(f *testing.F) {
	f.Add(newEntry(newResponse(http.StatusOK, http.Header{"A": {"b", "c"}}, nil), time.Now()).encodeHead())
	f.Fuzz(func(t *testing.T, data []byte) {
		decodeIndex(data)
		if e := decodeEntry(data); e != nil {
			again := decodeEntry(e.encodeHead())
			if again == nil || !maps.EqualFunc(e.header, again.header, func(a, b []string) bool { return digest(a...) == digest(b...) }) {
				t.Errorf("got %+v; want %+v", again, e)
			}
		}
	})
}

func TestDefaultTTLSeparatesUnknownHeaders(t *testing.T) {
	c := newCache(t, Options{})
	expect(t, c, "GET /|X-Scope-Orgid: acme", "200 acme", "miss 200 acme")
	expect(t, c, "GET /|X-Scope-Orgid: globex", "200 globex|CC: public", "miss 200 globex")
	expect(t, c, "GET /", "200 nobody", "miss 200 nobody")
	expect(t, c, "GET /|X-Scope-Orgid: acme|User-Agent: a|X-Forwarded-For: 192.0.2.1|Traceparent: 1", "", "hit 200 acme")
	expect(t, c, "GET /stated|X-Scope-Orgid: acme", "200 all|CC: max-age=60", "miss 200 all")
	expect(t, c, "GET /stated|X-Scope-Orgid: globex", "", "hit 200 all")
}

// Outbound policies can change the request's headers before the response has been stored.
func TestResponseIsStoredUnderOriginalHeaders(t *testing.T) {
	ctx, send := t.Context(), reply("200 acme|CC: max-age=60|Vary: Org")
	for name, fetch := range map[string]func(*Transaction) *http.Response{
		"RoundTrip": func(tx *Transaction) *http.Response {
			resp, _ := tx.RoundTrip(ctx, Rules{MaxTTL: time.Hour}, Backend{Send: send})
			return resp
		},
		"Save": func(tx *Transaction) *http.Response {
			tx.Lookup(ctx, false)
			resp, _ := send(ctx, nil)
			tx.Save(ctx, resp, SaveOptions{Duration: time.Minute})
			return resp
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCache(t, Options{})
			tx := begin(c, "GET /|Org: acme")
			header := tx.req.Header
			resp := fetch(tx)
			header.Set("Org", "globex")
			_, _ = io.Copy(io.Discard, resp.Body)
			resp.Body.Close()
			tx.Close()
			expect(t, c, "GET /|Org: acme", "", "hit 200 acme")
			expect(t, c, "GET /|Org: globex", "200 globex", "miss 200 globex")
		})
	}
}

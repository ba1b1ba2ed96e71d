package outgoing

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"
)

func TestGuardedTransport(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer server.Close()
	refused := errors.New("not allowed")
	for _, c := range []struct {
		url  string
		want error
	}{{server.URL, nil}, {server.URL, refused}, {strings.Replace(server.URL, "127.0.0.1", "localhost", 1), refused}} {
		via := NewGuardedTransport(func(netip.Addr) error { return c.want })
		if _, err := Post(t.Context(), via, &Message{URL: c.url, Timeout: time.Minute}); !errors.Is(err, c.want) || IsPermanent(err) != (c.want != nil) {
			t.Errorf("%s: got %v; want %v", c.url, err, c.want)
		}
	}
}

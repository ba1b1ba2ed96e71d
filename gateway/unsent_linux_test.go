package gateway

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"syscall"
	"testing"

	"meridian/gateway/stats"
)

// TestUnreadIsForgotten checks that when a client times out, the kernel discards a
// buffered response that it has not read.
func TestUnreadIsForgotten(t *testing.T) {
	t.Parallel()
	g := start(t, Options{Limits: impatient(), Router: routeFunc(here), Local: backend(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.CopyN(w, endless{}, 1<<20)
	}))})
	c := dial(t, g)
	_ = c.(*net.TCPConn).SetReadBuffer(2304)
	fmt.Fprint(c, "GET / HTTP/1.1\r\nHost: x\r\n\r\n")
	eventually(t, "it is given up", func() bool { return g.Counts().Outcomes[stats.OutcomeHere].Aborted == 1 })
	if n, err := io.Copy(io.Discard, c); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("got %d octets and %v, want a reset", n, err)
	}
}

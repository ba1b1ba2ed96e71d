package gateway

import (
	"net/http"
	"net/netip"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"meridian/gateway/clientconn"
	"meridian/internal/testing/clocktest"
)

// Ways in which a gateway can end a connection.
const (
	endedByGoAway  = "GOAWAY ahead of a response"
	endedInPause   = "closed between requests"
	endedInRequest = "closed during a request"
)

// sendUntilEnded sends up to 100 requests with a pause after each response, and reports how the
// gateway ended the connection.
func (h *h2raw) sendUntilEnded(userAgent string, pause time.Duration) string {
	for range 100 {
		id := h.ask(plainFields([2]string{"user-agent", userAgent}), "")
		for ended := false; !ended; {
			f, err := h.framer.ReadFrame()
			if err != nil {
				return endedInRequest
			}
			if f.Header().Type == http2.FrameGoAway {
				return endedByGoAway
			}
			ended = f.Header().StreamID == id && f.Header().Flags.Has(http2.FlagDataEndStream)
		}
		time.Sleep(pause)
		if h.ping() != nil {
			return endedInPause
		}
	}
	return "still open"
}

func TestRecycleWithoutGoAway(t *testing.T) {
	const buggy = "Java-http-client/17.0.15"
	for name, tt := range map[string]struct {
		userAgent   string
		pause, took time.Duration
		trusted     []netip.Prefix
		want        string
	}{
		"affected client":  {userAgent: buggy, pause: time.Second, want: endedInPause},
		"slow responses":   {userAgent: buggy, pause: time.Second, took: 2 * clientconn.QuietCloseTimeout, want: endedInPause},
		"no pause":         {userAgent: buggy, pause: clientconn.QuietCloseDelay / 2, took: time.Second, want: endedByGoAway},
		"corrected client": {userAgent: "Java-http-client/17.0.17", pause: time.Second, want: endedByGoAway},
		"behind a proxy": {
			userAgent: buggy, pause: time.Second, want: endedByGoAway,
			trusted: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")},
		},
	} {
		t.Run(name, func(t *testing.T) {
			clocktest.Bubble(t, func(t *testing.T) {
				local := localFunc(func(*http.Request) (*http.Response, error) {
					time.Sleep(tt.took)
					return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: http.NoBody}, nil
				})
				g, client := startSimulated(t, Options{Router: routeFunc(here), Local: local, Trusted: tt.trusted})
				g.Recycle(3 * time.Second)
				if got := client.sendUntilEnded(tt.userAgent, tt.pause); got != tt.want {
					t.Errorf("got %q, want %q", got, tt.want)
				}
				if got := g.Counts().Closes; got != 1 {
					t.Errorf("got %d recycled connections, want 1", got)
				}
			})
		})
	}
}

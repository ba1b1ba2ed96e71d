package h1_test

import (
	"testing"
	"testing/synctest"
	"time"

	"meridian/gateway/wire/h1"
	"meridian/internal/testing/clocktest"
)

// TestKeepAliveHints sends six requests with a pause after each, and counts the
// connections that they need.
func TestKeepAliveHints(t *testing.T) {
	for _, test := range []struct {
		hint  string
		pause time.Duration
		dials int
	}{
		{"timeout=5", 3900 * time.Millisecond, 1},
		{"timeout=5", 4 * time.Second, 6},
		{"timeout=1", 400 * time.Millisecond, 1},
		{"timeout=1", 500 * time.Millisecond, 6},
		{"timeout=0", 0, 6},
		{"timeout=3600", 90 * time.Second, 6},
		{`max=100 , TimeOut = "2"`, time.Second, 6},
		{"max=3", 0, 2},
		{"timeout=5, max=1", 0, 6},
		{"max=0", 0, 6},
		{"timeout=-1, max=x, timeout, 300, timeout=99999999999999999999", time.Minute, 1},
	} {
		clocktest.Bubble(t, func(t *testing.T) {
			p := newPipes("HTTP/1.1 200 OK\r\nKeep-Alive: " + test.hint + "\r\nContent-Length: 5\r\n\r\nhello")
			rt := h1.New(h1.Options{Dial: p.dial})
			defer rt.CloseIdleConnections()
			for range 6 {
				mustGet(t, rt)
				time.Sleep(test.pause)
			}
			synctest.Wait()
			if p.dials != test.dials {
				t.Errorf("%s, pause %v: got %d connections, want %d", test.hint, test.pause, p.dials, test.dials)
			}
			if test.dials > 1 && len(p.ends) != test.dials {
				t.Errorf("%s, pause %v: %d connections were closed, want all %d", test.hint, test.pause, len(p.ends), test.dials)
			}
		})
	}
}

package clientconn

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
)

// A large write fails only if the client stalls, however long all of it takes.
func TestLargeWriteToSlowClient(t *testing.T) {
	const parts = 4
	for read, want := range map[int]error{parts: nil, parts - 1: os.ErrDeadlineExceeded} {
		clocktest.Bubble(t, func(t *testing.T) {
			client, server := net.Pipe()
			defer client.Close()
			c := NewGroup(Options{Connections: 1, Stall: time.Minute}).Listen(nil, false).wrap(server)
			defer c.Close()
			go func() {
				for range read {
					time.Sleep(50 * time.Second)
					_, _ = io.CopyN(io.Discard, client, minProgress)
				}
			}()
			if err := c.Gather(func() { _, _ = c.Write(make([]byte, parts*minProgress)) }); !errors.Is(err, want) {
				t.Errorf("%d of %d parts are read: got %v, want %v", read, parts, err, want)
			}
		})
	}
}

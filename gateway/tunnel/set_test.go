package tunnel

import (
	"bytes"
	"io"
	"net"
	"slices"
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
)

// evictingBackend is the backend side of a tunnel that is evicted from a given time on.
type evictingBackend struct {
	net.Conn
	from time.Time
}

func (b evictingBackend) Evicted(now time.Time) string {
	if now.Before(b.from) {
		return ""
	}
	return "backend_down"
}

// TestTunnelEviction checks that the client of an evicted WebSocket gets a Close frame,
// and that the tunnel ends although its backend reads nothing.
func TestTunnelEviction(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		client, clientSide := net.Pipe()
		backendSide, _ := net.Pipe()
		from := time.Now().Add(time.Minute)
		open := &tunnel{Client: clientSide, Backend: evictingBackend{backendSide, from}}
		open.down = direction{to: clientSide, framed: true}
		open.up = direction{to: backendSide, framed: true, masked: true}
		var set Set
		set.add(open)
		defer set.remove(open)
		got, err := io.ReadAll(client)
		if late := time.Since(from); err != nil || !bytes.Equal(got, goingAway(false)) || late < 0 || late > evictionInterval+Grace {
			t.Errorf("got %x and %v, %v after the eviction; want a Close frame and EOF within the grace period", got, err, late)
		}
	})
}

// sizeRecorder returns messages of the given lengths, and records the sizes of the buffers.
type sizeRecorder struct{ messages, sizes []int }

func (r *sizeRecorder) Read(p []byte) (int, error) {
	if len(r.sizes) == len(r.messages) {
		return 0, io.EOF
	}
	r.sizes = append(r.sizes, len(p))
	return min(len(p), r.messages[len(r.sizes)-1]), nil
}

func TestBufferGrowsWithTheMessages(t *testing.T) {
	from := &sizeRecorder{messages: []int{10, 10, 1000, 1000}}
	err := (&direction{to: io.Discard, from: from}).copy()
	if want := []int{smallBuffer, smallBuffer, smallBuffer, largeBuffer}; err != nil || !slices.Equal(from.sizes, want) {
		t.Errorf("got buffers of %v bytes and %v, want %v", from.sizes, err, want)
	}
}

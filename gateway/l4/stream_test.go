package l4_test

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"meridian/gateway/l4"
)

// TestHalfClose checks that an EOF is forwarded while the other direction stays open.
func TestHalfClose(t *testing.T) {
	t.Parallel()
	backends := map[string]string{
		"answers": serve(t, func(c *net.TCPConn) { // reads everything first
			all, _ := io.ReadAll(c)
			_, _ = io.WriteString(c, strings.ToUpper(string(all)))
		}),
		"talks": serve(t, func(c *net.TCPConn) { // says everything first
			_, _ = io.WriteString(c, "hello")
			_ = c.CloseWrite()
			all, _ := io.ReadAll(c)
			if string(all) != "bye" {
				_ = c.SetLinger(0)
			}
		}),
	}
	w := start(t, backends, nil, l4.Listener{Name: "answers", Target: "answers"}, l4.Listener{Name: "talks", Target: "talks"})

	c := w.connect("answers")
	_, _ = io.WriteString(c, "question")
	_ = c.CloseWrite()
	if got, err := io.ReadAll(c); string(got) != "QUESTION" || err != nil {
		t.Errorf("got %q and %v after our end, want QUESTION", got, err)
	}
	if got := w.last(); got.Outcome != l4.OutcomeHere || got.Reason != "" || got.Received != 8 || got.Sent != 8 || got.Backend != "answers" {
		t.Errorf("got %+v", got)
	}

	c = w.connect("talks")
	if got, err := io.ReadAll(c); string(got) != "hello" || err != nil {
		t.Errorf("got %q and %v, want hello", got, err)
	}
	_, _ = io.WriteString(c, "bye")
	_ = c.CloseWrite()
	if got := w.last(); got.Reason != "" || got.Received != 3 || got.Sent != 5 {
		t.Errorf("got %+v, want all of both directions", got)
	}
}

// TestReset checks that an interrupted stream does not look complete to the other
// side.
func TestReset(t *testing.T) {
	t.Parallel()
	seen := make(chan error, 1)
	backends := map[string]string{
		"resets": serve(t, func(c *net.TCPConn) {
			_, _ = io.WriteString(c, "a part")
			_, _ = io.ReadFull(c, make([]byte, 4))
			_ = c.SetLinger(0)
		}),
		"reads": serve(t, func(c *net.TCPConn) {
			_, err := io.Copy(io.Discard, c)
			seen <- err
		}),
	}
	w := start(t, backends, nil, l4.Listener{Name: "resets", Target: "resets"}, l4.Listener{Name: "reads", Target: "reads"})

	c := w.connect("resets")
	part := make([]byte, 6)
	if _, err := io.ReadFull(c, part); err != nil {
		t.Fatal(err)
	}
	_, _ = io.WriteString(c, "more")
	if _, err := io.ReadAll(c); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("got %v after the backend's reset, want %v", err, syscall.ECONNRESET)
	}
	if got := w.last(); got.Reason != l4.ReasonBackendReset || got.Sent != 6 {
		t.Errorf("got %+v", got)
	}

	c = w.connect("reads")
	_, _ = io.WriteString(c, "a part")
	_ = c.SetLinger(0)
	c.Close()
	if err := <-seen; !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the backend got %v, want %v", err, syscall.ECONNRESET)
	}
	if got := w.last(); got.Reason != l4.ReasonClientReset {
		t.Errorf("got %+v", got)
	}
}

// TestMany runs a thousand concurrent connections, each with different data.
func TestMany(t *testing.T) {
	t.Parallel()
	const many = 1000
	w := start(t, map[string]string{"echo": echo(t)}, nil, l4.Listener{Name: "l", Target: "echo"})
	conns := make([]*net.TCPConn, many)
	for i := range conns {
		conns[i] = w.connect("l")
	}
	var all sync.WaitGroup
	for i, c := range conns {
		all.Go(func() {
			mine := strings.Repeat(string(rune('a'+i%26)), 100+i)
			_, _ = io.WriteString(c, mine)
			_ = c.CloseWrite()
			if got, err := io.ReadAll(c); string(got) != mine || err != nil {
				t.Errorf("connection %d got %d octets and %v, want its own %d", i, len(got), err, len(mine))
			}
		})
	}
	all.Wait()
	for range many {
		if got := w.last(); got.Reason != "" {
			t.Errorf("got %+v", got)
		}
	}
	if got := w.Status()[0]; got.Open != 0 || got.Outcomes[l4.OutcomeHere] != many || got.Received != got.Sent || got.Received < 100*many {
		t.Errorf("got %+v", got)
	}
}

// TestSlowReader checks that a fast backend is throttled to the client's pace, and
// that the client receives everything.
func TestSlowReader(t *testing.T) {
	t.Parallel()
	const size = 64 << 20
	var sent atomic.Int64
	w := start(t, map[string]string{"big": serve(t, func(c *net.TCPConn) {
		piece := make([]byte, 64<<10)
		for sent.Load() < size {
			n, err := c.Write(piece)
			if sent.Add(int64(n)); err != nil {
				return
			}
		}
	})}, nil, l4.Listener{Name: "l", Target: "big"})
	c := w.connect("l")
	for last := int64(-1); sent.Load() != last; <-time.After(200 * time.Millisecond) {
		last = sent.Load()
	}
	if got := sent.Load(); got == size {
		t.Errorf("all %d octets were taken, though the client reads nothing", got)
	}
	if got, err := io.Copy(io.Discard, c); got != size || err != nil {
		t.Errorf("got %d octets and %v, want %d", got, err, size)
	}
	c.Close()
	if got := w.last(); got.Sent != size || got.Reason != "" {
		t.Errorf("got %+v", got)
	}
}

// TestBulk checks that bulk transfers over many connections stay in order and
// separate, even if some clients are slow.
func TestBulk(t *testing.T) {
	t.Parallel()
	const many, size = 16, 4 << 20
	w := start(t, map[string]string{"echo": echo(t)}, nil, l4.Listener{Name: "l", Target: "echo"})
	var all sync.WaitGroup
	for i := range many {
		c := w.connect("l")
		sent := make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{byte(i)}).Read(sent)
		all.Go(func() {
			_, _ = c.Write(sent)
			_ = c.CloseWrite()
		})
		all.Go(func() {
			got := make([]byte, 0, size)
			piece := make([]byte, 1<<(10+i/2))
			for {
				n, err := c.Read(piece)
				if got = append(got, piece[:n]...); err != nil {
					break
				}
			}
			if !bytes.Equal(got, sent) {
				t.Errorf("connection %d got %d octets, want its own %d", i, len(got), size)
			}
		})
	}
	all.Wait()
}

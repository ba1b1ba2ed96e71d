package l4_test

import (
	"bytes"
	"io"
	"math/rand/v2"
	"sync"
	"testing"

	"meridian/gateway/l4"
)

// TestCopyAndSplice checks that data arrives intact as the proxy switches between
// copying and splicing.
func TestCopyAndSplice(t *testing.T) {
	t.Parallel()
	w := start(t, map[string]string{"echo": echo(t)}, nil, l4.Listener{Name: "l", Target: "echo"})
	c := w.connect("l")
	random, total := rand.NewChaCha8([32]byte{}), 0
	for _, size := range []int{1, 8 << 20, 100, 64 << 10, 64<<10 + 1, 16 << 10, 300_000, 1, 1 << 20} {
		sent, got := make([]byte, size), make([]byte, size)
		_, _ = random.Read(sent) // never fails
		var writing sync.WaitGroup
		writing.Go(func() { _, _ = c.Write(sent) }) // the reader notices
		if _, err := io.ReadFull(c, got); err != nil || !bytes.Equal(sent, got) {
			t.Fatalf("%d octets came back otherwise, error %v", size, err)
		}
		writing.Wait()
		total += size
	}
	_ = c.CloseWrite()
	if rest, err := io.ReadAll(c); len(rest) > 0 || err != nil {
		t.Errorf("got %d more octets and %v, want the end", len(rest), err)
	}
	if got := w.last(); got.Received != int64(total) || got.Sent != int64(total) || got.Reason != "" {
		t.Errorf("got %+v, want %d octets in both directions", got, total)
	}
}

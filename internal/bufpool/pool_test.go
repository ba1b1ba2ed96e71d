package bufpool

import "testing"

func TestEmptyPoolReturnsDistinctZeroBuffers(t *testing.T) {
	var p Pool[[4]byte]
	first := p.Get()
	first[0] = 1
	if second := p.Get(); second == first || *second != [4]byte{} {
		t.Errorf("got %v at %p, want a zero buffer other than %p", *second, second, first)
	}
}

// sync.Pool may drop any buffer, and does so at random under the race detector, so
// the test only requires that some buffer is reused.
func TestBuffersAreReused(t *testing.T) {
	var p Pool[[4]byte]
	for range 1000 {
		b := p.Get()
		if b[0] == 1 {
			return
		}
		b[0] = 1
		p.Put(b)
	}
	t.Error("got 1000 new buffers, want a reused one")
}

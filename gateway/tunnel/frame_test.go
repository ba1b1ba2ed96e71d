package tunnel

import (
	"encoding/binary"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// wsFrame writes a frame as a client (masked) or a server.
func wsFrame(masked bool, payload string) []byte {
	b := []byte{0x82}
	mask := byte(0)
	if masked {
		mask = 0x80
	}
	switch n := len(payload); {
	case n < 126:
		b = append(b, mask|byte(n))
	case n < 1<<16:
		b = binary.BigEndian.AppendUint16(append(b, mask|126), uint16(n))
	default:
		b = binary.BigEndian.AppendUint64(append(b, mask|127), uint64(n))
	}
	if masked {
		b = append(b, 0, 0, 0, 0)
	}
	return append(b, payload...)
}

// TestFrames checks that frame boundaries are found however the bytes are split.
func TestFrames(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var all []byte
		ends := map[int]bool{0: true}
		for range rapid.IntRange(1, 6).Draw(t, "frames") {
			size := rapid.SampledFrom([]int{0, 1, 125, 126, 127, 65535, 65536, 70000}).Draw(t, "size")
			all = append(all, wsFrame(rapid.Bool().Draw(t, "masked"), strings.Repeat("x", size))...)
			ends[len(all)] = true
		}
		var f frameScanner
		for at := 0; at < len(all); {
			piece := all[at:min(len(all), at+rapid.IntRange(1, 40_000).Draw(t, "piece"))]
			for len(piece) > 0 {
				n := f.next(piece)
				if n == 0 {
					t.Fatalf("stuck at %d", at)
				}
				at, piece = at+n, piece[n:]
				if f.atBoundary() != ends[at] {
					t.Fatalf("at %d: got whole %v, want %v", at, f.atBoundary(), ends[at])
				}
			}
		}
	})
}

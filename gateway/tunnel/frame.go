package tunnel

import (
	"encoding/binary"
	"math/rand/v2"
)

// frameScanner finds the frame boundaries in one direction of a WebSocket (RFC 6455
// §5.2). The zero value is positioned at the start of a frame.
type frameScanner struct {
	header     [14]byte
	headerSeen int    // bytes of the frame header seen so far
	left       uint64 // bytes of the payload still to come
	isClose    bool   // the latest frame is a Close frame
}

// atBoundary reports whether the stream is between two frames.
func (f *frameScanner) atBoundary() bool { return f.headerSeen == 0 && f.left == 0 }

// next consumes p up to the end of the current frame, and returns the number of bytes
// consumed.
func (f *frameScanner) next(p []byte) int {
	n := 0
	for f.left == 0 && n < len(p) {
		f.header[f.headerSeen] = p[n]
		f.headerSeen++
		n++
		if f.headerSeen == f.headerLength() {
			f.left, f.headerSeen, f.isClose = f.payloadLength(), 0, f.header[0]&0x0f == 8
			break
		}
	}
	if f.headerSeen > 0 {
		return n
	}
	more := min(f.left, uint64(len(p)-n))
	f.left -= more
	return n + int(more) //nolint:gosec // at most len(p)
}

// headerLength returns the length of the frame header, which is known from its second
// byte. Before that, it returns a length that cannot be reached.
func (f *frameScanner) headerLength() int {
	if f.headerSeen < 2 {
		return len(f.header) + 1
	}
	n := 2
	switch f.header[1] & 0x7f {
	case 126:
		n += 2
	case 127:
		n += 8
	}
	if f.header[1]&0x80 != 0 {
		n += 4
	}
	return n
}

func (f *frameScanner) payloadLength() uint64 {
	switch n := f.header[1] & 0x7f; n {
	case 126:
		return uint64(binary.BigEndian.Uint16(f.header[2:]))
	case 127:
		return binary.BigEndian.Uint64(f.header[2:]) &^ (1 << 63)
	default:
		return uint64(n)
	}
}

// goingAway returns a Close frame with status 1001 (Going Away). Frames to a server
// must be masked.
func goingAway(masked bool) []byte {
	if !masked {
		return []byte{0x88, 2, 0x03, 0xe9}
	}
	var mask [4]byte
	binary.BigEndian.PutUint32(mask[:], rand.Uint32())
	return append([]byte{0x88, 0x82}, mask[0], mask[1], mask[2], mask[3], 0x03^mask[0], 0xe9^mask[1])
}

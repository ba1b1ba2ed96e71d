package grpcwire

import "encoding/binary"

// Framing tracks the message boundaries in a stream. The zero value is at the start of a
// stream.
type Framing struct {
	prefix    [5]byte // the compression flag and the length of the next message
	filled    int     // bytes of prefix received
	remaining int64   // bytes missing from the current message
}

// Advance consumes the next bytes of the stream.
func (f *Framing) Advance(p []byte) {
	for len(p) > 0 {
		if f.remaining > 0 {
			n := min(f.remaining, int64(len(p)))
			f.remaining, p = f.remaining-n, p[n:]
			continue
		}
		n := copy(f.prefix[f.filled:], p)
		f.filled, p = f.filled+n, p[n:]
		if f.filled == len(f.prefix) {
			f.filled, f.remaining = 0, int64(binary.BigEndian.Uint32(f.prefix[1:]))
		}
	}
}

// BetweenMessages reports whether every message so far is complete.
func (f *Framing) BetweenMessages() bool { return f.filled == 0 && f.remaining == 0 }

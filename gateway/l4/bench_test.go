package l4_test

import (
	"io"
	"net"
	"testing"
	"time"

	"meridian/gateway/l4"
)

// BenchmarkExchange measures a round trip of 100 bytes to an echo server.
func BenchmarkExchange(b *testing.B) {
	w := start(b, map[string]string{"echo": echo(b)}, nil, l4.Listener{Name: "l", Target: "echo"})
	c := w.connect("l")
	if err := c.SetDeadline(time.Time{}); err != nil {
		b.Fatal(err)
	}
	message := make([]byte, 100)
	for b.Loop() {
		if _, err := c.Write(message); err != nil {
			b.Fatal(err)
		}
		if _, err := io.ReadFull(c, message); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkBulk measures a stream in one direction.
func BenchmarkBulk(b *testing.B) {
	w := start(b, map[string]string{"sink": serve(b, func(c *net.TCPConn) { _, _ = io.Copy(io.Discard, c) })}, nil,
		l4.Listener{Name: "l", Target: "sink"})
	c := w.connect("l")
	if err := c.SetDeadline(time.Time{}); err != nil {
		b.Fatal(err)
	}
	piece := make([]byte, 1<<20)
	b.SetBytes(int64(len(piece)))
	for b.Loop() {
		if _, err := c.Write(piece); err != nil {
			b.Fatal(err)
		}
	}
}

//go:build !linux

package tcp

import (
	"net"
	"time"
)

// HasRoundTrip reports whether RoundTrip works on this system.
const HasRoundTrip = false

// RoundTrip always returns false, because it is not supported on this system.
func RoundTrip(*net.TCPConn) (time.Duration, bool) { return 0, false }

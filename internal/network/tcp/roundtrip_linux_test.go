package tcp

import (
	"math"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestRoundTripOf(t *testing.T) {
	for _, c := range []struct {
		name string
		info unix.TCPInfo
		want time.Duration
	}{
		{"handshake", unix.TCPInfo{Min_rtt: 20123, Rtt: 20123}, 20123 * time.Microsecond},
		{"queueing", unix.TCPInfo{Min_rtt: 20123, Rtt: 95000, Bytes_acked: 5000}, 20123 * time.Microsecond},
		{"retransmitted data", unix.TCPInfo{Min_rtt: 20000, Rtt: 95000, Bytes_acked: 5000, Total_retrans: 3}, 20 * time.Millisecond},
		{"no minimum in this kernel", unix.TCPInfo{Rtt: 20123}, 20123 * time.Microsecond},
		{"retransmitted SYN-ACK", unix.TCPInfo{Min_rtt: 1020123, Rtt: 1020123, Total_retrans: 1}, 0},
		{"SYN cookie with timestamps", unix.TCPInfo{Min_rtt: 83000, Rtt: 83000}, 0},
		{"SYN cookie without timestamps", unix.TCPInfo{Min_rtt: math.MaxUint32}, 0},
		{"empty", unix.TCPInfo{}, 0},
	} {
		if got := roundTripOf(&c.info); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

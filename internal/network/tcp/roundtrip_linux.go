package tcp

import (
	"math"
	"net"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// RoundTrip returns the lowest round-trip time that the kernel has seen on an
// accepted connection in the last few minutes. Unlike the average, it includes
// neither queueing nor delayed acknowledgements. The result is false if the kernel
// has no reliable measurement.
func RoundTrip(c *net.TCPConn) (time.Duration, bool) {
	raw, err := c.SyscallConn()
	if err != nil {
		return 0, false
	}
	var roundTrip time.Duration
	_ = raw.Control(func(fd uintptr) { // fails only if the connection is closed
		// This runs for every connection, and unix.GetsockoptTCPInfo would allocate.
		var info unix.TCPInfo
		size := uint32(unix.SizeofTCPInfo)
		_, _, errno := unix.RawSyscall6(unix.SYS_GETSOCKOPT, fd, unix.IPPROTO_TCP, unix.TCP_INFO, uintptr(unsafe.Pointer(&info)), uintptr(unsafe.Pointer(&size)), 0)
		if errno == 0 {
			roundTrip = roundTripOf(&info)
		}
	})
	return roundTrip, roundTrip > 0
}

// roundTripOf returns 0 if info has no reliable measurement.
func roundTripOf(info *unix.TCPInfo) time.Duration {
	micros := info.Min_rtt
	if micros == 0 { // kernels before 4.6 and gVisor have only the average
		micros = info.Rtt
	}
	if micros == math.MaxUint32 { // nothing has been timed yet
		return 0
	}
	// Until data is acknowledged, the only measurement comes from the handshake. Discard it in two
	// cases. A retransmitted SYN-ACK makes the time ambiguous. A whole number of milliseconds
	// suggests a SYN cookie, whose time can be up to 127 ms too high.
	if info.Bytes_acked <= 1 && (info.Total_retrans > 0 || micros%1000 == 0) {
		return 0
	}
	return time.Duration(micros) * time.Microsecond
}

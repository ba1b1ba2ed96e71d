package tcp

import "golang.org/x/sys/unix"

// maxUnanswered is the number of unanswered zero-window probes at which a peer is considered
// unresponsive. It allows for one probe in flight and one lost.
const maxUnanswered = 3

// adjust sets TCP_USER_TIMEOUT (RFC 5482) while the peer is unresponsive, and clears it otherwise.
func (w *watch) adjust(fd uintptr) {
	info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return
	}
	unresponsive := info.Retransmits > 0 || info.Probes >= maxUnanswered
	if unresponsive == w.limited {
		return
	}
	limit := 0
	if unresponsive {
		limit = int(w.timeout.Milliseconds())
	}
	if unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, limit) == nil {
		w.limited = unresponsive
	}
}

// retransmissions returns the number of retransmission timeouts since the last acknowledgement.
func retransmissions(fd uintptr) uint8 {
	info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return 0
	}
	return info.Retransmits
}

package clientconn

import "golang.org/x/sys/unix"

// limitUnsent limits how many bytes the kernel queues for a slow client.
func limitUnsent(fd uintptr) {
	_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, maxUnsent)
}

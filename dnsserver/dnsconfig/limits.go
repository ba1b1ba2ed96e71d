package dnsconfig

import (
	"net/netip"
	"time"
)

// Limits bound the resources that clients can use. Zero values are defaults.
type Limits struct {
	Sockets       int           // UDP sockets per address, 1 to 256; default one per core
	Connections   int           // total TCP connections, reduced if file descriptors are scarce; default 1024
	PerSource     int           // TCP connections per /24 or /56; default 64
	Queries       int           // per TCP connection; default 10,000
	IdleTimeout   time.Duration // time allowed for a complete query to arrive; default 10s
	WriteTimeout  time.Duration // time allowed for a client to read a reply; default 5s
	ReceiveBuffer int           // bytes per UDP socket, subject to the system limit; default 4 MiB
}

// RateLimit bounds the replies to one network over UDP, so that forged queries
// cannot be turned into a flood (response rate limiting). Networks are /24 and
// /56; each kind of reply (positive, no data, no such name, referral, error)
// has its own limit. Clients with a valid cookie and clients over TCP have
// proved their address and are not limited.
type RateLimit struct {
	Off     bool
	Answers int // positive answers and referrals per second; default 1000
	Denials int // negative answers and errors per second; default 250
	Slots   int // networks tracked at a time, rounded up to a power of 2; default 131,072
	// Exempt networks are not limited. If it is nil, loopback addresses are exempt.
	Exempt []netip.Prefix
}

//go:build !linux

package udp

import (
	"net/netip"
	"syscall"
)

// Sharing reports whether sockets can share an address, each with its part of
// the datagrams. Here they are not distributed evenly.
const Sharing = false

const (
	maxControl  = 0
	peerControl = 0
)

// Open opens a socket.
func Open(o Options) (Socket, error) { return openPortable(o) }

// control leaves the options of a socket to the system. On a wildcard address
// of a machine with several addresses, replies may leave from another one than
// was queried: such machines list their addresses.
func control(Options) func(string, string, syscall.RawConn) error { return nil }

// Local returns the zero value: it is not known.
func (*Peer) Local() netip.Addr { return netip.Addr{} }

// replyControl returns nil: no control messages are requested.
func replyControl([]byte) []byte { return nil }

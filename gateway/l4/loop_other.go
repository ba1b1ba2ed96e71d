//go:build !linux

package l4

import "net"

// tcpLoops does nothing on systems other than Linux, where all connections use copiers.
type tcpLoops struct{}

func newTCPLoops() (*tcpLoops, error) { return &tcpLoops{}, nil }

func (*tcpLoops) close()                         {}
func (*tcpLoops) add(*connection, net.Conn) bool { return false }

package porttest

import (
	"math/rand/v2"
	"net"
	"net/netip"
	"testing"
)

// The ports lie below those that Linux chooses by itself, which begin at 32768,
// and above those that tests name.
const first, count = 21000, 4000

// lockAddress is where the test that has a port listens, so that no other can.
const lockAddress = "127.255.255.254"

// Reserve returns ip with a port that no other test gets until this one ends, in
// any process: for TCP and UDP, at all loopback addresses.
func Reserve(t testing.TB, ip string) netip.AddrPort {
	t.Helper()
	var err error
	for range 100 {
		port := uint16(first + rand.IntN(count))
		var lock net.Listener
		if lock, err = net.Listen("tcp", netip.AddrPortFrom(netip.MustParseAddr(lockAddress), port).String()); err == nil {
			t.Cleanup(func() { _ = lock.Close() })
			return netip.AddrPortFrom(netip.MustParseAddr(ip), port)
		}
	}
	t.Fatalf("reserving a port, after 100 attempts: %v", err)
	return netip.AddrPort{}
}

package arrivals

import (
	"net/netip"
	"testing"
	"time"
)

func TestLast(t *testing.T) {
	for from, want := range map[string][3]bool{
		"127.0.0.1": {}, "10.0.0.2": {true}, "100.64.0.2": {true}, "fd00::2": {true}, "fe80::2": {true}, "192.0.2.9": {true},
		"192.0.2.1": {true, true}, "::ffff:192.0.2.1": {true, true}, "2001:db8::1": {true, false, true},
	} {
		var log Log
		log.SetOwn([]netip.Addr{netip.MustParseAddr("192.0.2.9")})
		at := time.Now()
		log.Note(netip.MustParseAddr(from), at)
		last := log.Last()
		if got := [3]bool{last.Remote.Equal(at), last.Public[0].Equal(at), last.Public[1].Equal(at)}; got != want {
			t.Errorf("%s: got remote, IPv4 and IPv6 %v, want %v", from, got, want)
		}
	}
}

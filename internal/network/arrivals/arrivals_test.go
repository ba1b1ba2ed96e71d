package dnsserver

import (
	"net/netip"
	"testing"
	"time"
)

func TestLastQueries(t *testing.T) {
	for from, want := range map[string][2]bool{
		"127.0.0.1": {}, "10.0.0.2": {true}, "100.64.0.2": {true}, "fd00::2": {true}, "fe80::2": {true},
		"192.0.2.1": {true, true}, "2001:db8::1": {true, true},
	} {
		s := &Server{arrivals: arrivals{start: time.Now()}}
		at := s.arrivals.start.Add(time.Minute)
		s.arrivals.note(netip.MustParseAddr(from), at)
		remote, public := s.LastQueries()
		if got := [2]bool{remote.Equal(at), public.Equal(at)}; got != want {
			t.Errorf("%s: got remote and public %v, want %v", from, got, want)
		}
	}
}

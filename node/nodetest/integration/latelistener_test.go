package integration

import (
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/node"
)

// TestDNSAddressLate checks that a node with a stored plan starts while some or all of its DNS
// addresses are in use. It reports this, and binds each address when it is free.
func TestDNSAddressLate(t *testing.T) {
	t.Parallel()
	w := newNodeDir(t, plain("192.0.2.1"))
	first := w.start(t, nil)
	port := first.DNSAddrs()[0].Port()
	stop(t, first)
	addrs := []netip.AddrPort{netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), port), netip.AddrPortFrom(netip.MustParseAddr("127.0.0.9"), port)}
	for taken := range len(addrs) + 1 {
		var others []net.PacketConn
		for _, a := range addrs[:taken] {
			others = append(others, must[net.PacketConn](t)(net.ListenPacket("udp", a.String())))
		}
		n := w.start(t, func(o *node.Options) { o.Config.DNS.Listen = []string{addrs[0].String(), addrs[1].String()} })
		if got := n.DNSAddrs(); !slices.Equal(got, addrs[taken:]) {
			t.Errorf("%d taken: got %v, want %v", taken, got, addrs[taken:])
		}
		ready := n.API.Views.Ready()
		if ready.Ready != (taken < len(addrs)) || len(ready.Reasons) != taken {
			t.Errorf("%d taken: got %+v", taken, ready)
		}
		if got := problem(must[api.Status](t)(n.API.Views.Status(t.Context())), catalogue.ListenerMissing); strings.Contains(got, "ss -lunpt") != (taken > 0) {
			t.Errorf("%d taken: got problem %q", taken, got)
		}
		for _, c := range others {
			_ = c.Close()
		}
		for _, a := range addrs {
			wait(t, "an answer of "+a.String(), func() bool { return slices.Contains(n.DNSAddrs(), a) })
			if got := formatReply(must[*resolver.Reply](t)(exchange(a, "shop.gtm.test.", dnswire.TypeA))); got != "192.0.2.1" {
				t.Errorf("%d taken, at %s: got %s", taken, a, got)
			}
		}
		wait(t, "nothing missing", func() bool { return len(n.API.Views.Ready().Reasons) == 0 })
		stop(t, n)
	}
}

// TestFirstStartNeedsItsAddress checks that a first start fails with advice if the address is in
// use, because an operator is present to fix it.
func TestFirstStartNeedsItsAddress(t *testing.T) {
	t.Parallel()
	taken := must[net.PacketConn](t)(net.ListenPacket("udp", "127.0.0.1:0"))
	defer func() { _ = taken.Close() }()
	o := newNodeDir(t, plain("192.0.2.1")).options(t)
	o.Config.DNS.Listen = []string{taken.LocalAddr().String()}
	if _, err := node.New(o); err == nil || !strings.Contains(err.Error(), "ss -lunpt") {
		t.Errorf("got %v, want an error that names the program to look with", err)
	}
}

package apiproxy

import (
	"context"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"meridian/healthprobe"
)

// movableBackend has two addresses, of which at most one accepts connections.
type movableBackend struct {
	working   string
	refreshed string
}

func (*movableBackend) Addresses(context.Context, string) ([]netip.Addr, error) {
	return []netip.Addr{netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")}, nil
}

func (b *movableBackend) Refresh(host string) <-chan struct{} {
	b.refreshed = host
	return nil
}

func (b *movableBackend) DialContext(_ context.Context, _, address string) (net.Conn, error) {
	if address != b.working {
		return nil, syscall.ECONNREFUSED
	}
	c, _ := net.Pipe()
	return c, nil
}

func TestFailedProbeLooksNameUpAgain(t *testing.T) {
	target := healthprobe.Target{
		Host: "app.example", EachAddress: true, Check: healthprobe.Check{Protocol: healthprobe.TCP, Port: 80, Timeout: time.Minute},
	}
	for working, want := range map[string]string{"192.0.2.2:80": "", "": "app.example"} {
		b := &movableBackend{working: working}
		backendNames{names: b}.probe(t.Context(), target, b)
		if b.refreshed != want {
			t.Errorf("working address %q: got a lookup of %q, want %q", working, b.refreshed, want)
		}
	}
}

package healthprobe

import (
	"errors"
	"net/netip"
	"strings"
	"testing"
)

func TestBackupIsNotTheGateway(t *testing.T) {
	const response = "HTTP/1.1 503 Unavailable\r\nMeridian-Backup: westeurope\r\nContent-Length: 0\r\n\r\n"
	target := httpTarget(serveRaw(t, respond(response)))
	target.Check.Gateway, target.Check.Ranges = true, []StatusRange{{200, 599}}
	got := NewNetProber(ProberOptions{}).Probe(t.Context(), target)
	if got.Reason != ReasonUnreachable || !strings.Contains(got.Detail, "backup in westeurope") {
		t.Errorf("got %+v, want an unreachable target and the location of its backup", got)
	}
}

func TestProbeAtAnotherAddress(t *testing.T) {
	server := serveRaw(t, respond("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"))
	target := httpTarget(server)
	target.Addr = netip.MustParseAddr("127.0.0.2")
	for want, err := range map[Reason]error{ReasonOK: nil, ReasonLocal: errors.New("no owner")} {
		address := func(*Check, netip.Addr) (netip.Addr, error) { return server.Addr(), err }
		got := NewNetProber(ProberOptions{Address: address}).Probe(t.Context(), target)
		if got.Reason != want || got.Addr != target.Addr {
			t.Errorf("got %+v, want %s for %s", got, want, target.Addr)
		}
	}
}

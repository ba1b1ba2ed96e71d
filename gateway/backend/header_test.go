package backend

import (
	"bufio"
	"bytes"
	"net/netip"
	"testing"

	"github.com/pires/go-proxyproto"
	"github.com/pires/go-proxyproto/tlvparse"
	"pgregory.net/rapid"
)

// TestHeaderIsRead checks that a PROXY protocol parser recovers the client from the
// header for any kind of address.
func TestHeaderIsRead(t *testing.T) {
	address := rapid.Custom(func(t *rapid.T) netip.AddrPort {
		a := netip.AddrFrom16([16]byte(rapid.SliceOfN(rapid.Byte(), 16, 16).Draw(t, "IPv6")))
		if rapid.Bool().Draw(t, "is IPv4") {
			a = netip.AddrFrom4([4]byte(rapid.SliceOfN(rapid.Byte(), 4, 4).Draw(t, "IPv4")))
		}
		return netip.AddrPortFrom(a, rapid.Uint16().Draw(t, "port"))
	})
	rapid.Check(t, func(t *rapid.T) {
		w := dialConfig{proxyProtocol: rapid.Uint8Range(1, 2).Draw(t, "version"), kind: Connections}
		if w.proxyProtocol == 2 && rapid.Bool().Draw(t, "is UDP") {
			w.kind = Datagrams
		}
		c := Client{
			Addr: address.Draw(t, "client"), Local: address.Draw(t, "local"),
			ServerName: rapid.StringMatching(`[a-z.]{0,300}`).Draw(t, "name"), TLSVersion: rapid.SampledFrom([]uint16{0, 0x303, 0x304}).Draw(t, "TLS"),
		}
		header, err := w.proxyHeader(c)
		if err != nil {
			t.Fatal(err)
		}
		r := bufio.NewReader(bytes.NewReader(append(header, "rest"...)))
		got, err := proxyproto.Read(r)
		if err != nil || r.Buffered() != len("rest") || got.TransportProtocol.IsDatagram() != (w.kind == Datagrams) {
			t.Fatalf("%q: got %+v, %v and %d octets after it", header, got, err, r.Buffered())
		}
		from, to := netip.MustParseAddrPort(got.SourceAddr.String()), netip.MustParseAddrPort(got.DestinationAddr.String())
		if plain(from) != plain(c.Addr) || plain(to) != plain(c.Local) {
			t.Errorf("got a client at %v that connected to %v", from, to)
		}
		if w.proxyProtocol == 2 {
			checkFields(t, got, c)
		}
	})
}

func plain(a netip.AddrPort) netip.AddrPort { return netip.AddrPortFrom(a.Addr().Unmap(), a.Port()) }

// checkFields compares the TLVs of a version 2 header.
func checkFields(t *rapid.T, h *proxyproto.Header, c Client) {
	fields, err := h.TLVs()
	name, version := "", ""
	for _, f := range fields {
		if f.Type == proxyproto.PP2_TYPE_AUTHORITY {
			name = string(f.Value)
		}
	}
	if s, is := tlvparse.FindSSL(fields); is {
		version, _ = s.SSLVersion()
	}
	wantName := c.ServerName
	if len(wantName) > maxServerName {
		wantName = ""
	}
	if want := map[uint16]string{0x303: "TLSv1.2", 0x304: "TLSv1.3"}[c.TLSVersion]; err != nil || name != wantName || version != want {
		t.Errorf("got the name %q and %q, %v; want %q and %q", name, version, err, wantName, want)
	}
}

// TestHeaderWithoutClient checks that the gateway's own connections are marked as local.
func TestHeaderWithoutClient(t *testing.T) {
	first, err := dialConfig{proxyProtocol: 1, kind: Connections}.proxyHeader(Client{})
	if string(first) != "PROXY UNKNOWN\r\n" || err != nil {
		t.Errorf("version 1: got %q, %v", first, err)
	}
	second, err := dialConfig{proxyProtocol: 2, kind: Connections}.proxyHeader(Client{})
	if h, bad := proxyproto.Read(bufio.NewReader(bytes.NewReader(second))); err != nil || bad != nil || !h.Command.IsLocal() {
		t.Errorf("version 2: got %+v, %v, %v; want LOCAL", h, err, bad)
	}
}

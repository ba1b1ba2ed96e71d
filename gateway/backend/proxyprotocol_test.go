package backend_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
	"time"

	"github.com/pires/go-proxyproto"

	"meridian/gateway/backend"
)

func client() backend.Client {
	return backend.Client{Addr: netip.MustParseAddrPort("192.0.2.7:4711"), Local: netip.MustParseAddrPort("198.51.100.1:443")}
}

// TestProxyProtocol checks that the header is sent once per connection, before TLS.
func TestProxyProtocol(t *testing.T) {
	for _, scheme := range []string{"tcp", "tls"} {
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.RemoteAddr) }))
		server.Config.ErrorLog = discard()
		server.Listener = &proxyproto.Listener{Listener: server.Listener, ReadHeaderTimeout: time.Minute}
		if scheme == "tls" {
			server.StartTLS()
		} else {
			server.Start()
		}
		t.Cleanup(server.Close)
		one := single(t, "a", scheme+"://"+server.Listener.Addr().String(), nil)
		one.ProxyProtocol, one.TLS = 2, backend.TLS{SkipChain: true, SkipName: true}
		target := find(t, build(t, start(t, backend.Options{}), backend.Config{Backends: []backend.Backend{one}}), "a")
		web := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
		dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return target.Dial(ctx, client()) }
		web.Transport.(*http.Transport).DialContext = dial
		res, err := web.Get("http://a/")
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(res.Body)
		_ = res.Body.Close()
		if string(body) != "192.0.2.7:4711" {
			t.Errorf("%s: the backend sees %q, want the client", scheme, body)
		}
	}
}

// TestProxyProtocolOfDatagrams checks that every datagram has the header.
func TestProxyProtocolOfDatagrams(t *testing.T) {
	peer, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer peer.Close()
	one := single(t, "u", "udp://"+peer.LocalAddr().String(), nil)
	one.ProxyProtocol = 2
	c, err := find(t, build(t, start(t, backend.Options{}), backend.Config{Backends: []backend.Backend{one}}), "u").Dial(t.Context(), client())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, text := range []string{"one", "two"} {
		if n, err := io.WriteString(c, text); n != 3 || err != nil {
			t.Errorf("writing 3 octets: got %d, %v", n, err)
		}
		buffer := make([]byte, 1500)
		n, _, err := peer.ReadFrom(buffer)
		if err != nil {
			t.Fatal(err)
		}
		h, payload, err := proxyproto.ParseUDPDatagram(buffer[:n])
		if err != nil || string(payload) != text || h.SourceAddr.String() != "192.0.2.7:4711" {
			t.Errorf("got %q from %+v, %v", payload, h, err)
		}
	}
}

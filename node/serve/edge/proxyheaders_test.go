package edge

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/configs/nodefile"
	"meridian/internal/catalogue"
)

// The load balancer checks health from its own address, but its clients' connections keep their source address.
func TestUntrustedProxyHeadersAreReported(t *testing.T) {
	const balancer, client = "127.0.0.1", "127.0.0.9"
	ed, _, _ := serve(t, twoLocations, nil, func(c *nodefile.Gateway) {
		c.Listen[0].AcceptProxy, c.TrustedProxies = true, []netip.Prefix{netip.MustParsePrefix(balancer + "/32")}
	})
	for _, step := range []struct{ from, stated, want string }{
		{balancer, balancer, ""},
		{client, client, "warning"},
		{balancer, balancer, "warning"},
		{balancer, client, "info"},
	} {
		dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(step.from)}}
		c, err := dialer.DialContext(t.Context(), "tcp", ed.GatewayAddrs()[0].String())
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(c, "PROXY TCP4 %s 127.0.0.1 4711 80\r\nGET /status HTTP/1.0\r\n\r\n", step.stated)
		response, _ := io.ReadAll(c) // a refused connection is reset
		if c.Close(); (len(response) > 0) != (step.from == balancer) {
			t.Errorf("%+v: got the response %q", step, response)
		}
		problems, got := ed.Problems(), ""
		if i := slices.IndexFunc(problems, func(p api.Problem) bool { return p.Code == catalogue.ProxyHeaderUntrusted }); i >= 0 {
			if got = fmt.Sprint(problems[i].Severity); !strings.Contains(fmt.Sprint(problems[i]), client) {
				t.Errorf("got %+v, want it to name %s", problems[i], client)
			}
		}
		if got != step.want {
			t.Errorf("%+v: got the severity %q", step, got)
		}
	}
}

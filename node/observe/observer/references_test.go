package observer

import (
	"net/netip"
	"slices"
	"testing"

	"meridian/node/base/members"
	"meridian/node/nodetest"
)

func TestReferencesInsideTheClusterAreIgnored(t *testing.T) {
	l := nodetest.Live(t, `name: www
zone: gtm.test
nameServers: [{name: ns1.gtm.test, addresses: [192.0.2.1]}]
locations: [{name: westeurope, gateways: [{name: eu, addresses: [192.0.2.2]}]}]`)
	nodes := []members.Registration{{Gossip: "192.0.2.3:7946", LoadBalancer: "192.0.2.4:7947"}}
	var references []netip.AddrPort
	for i := range byte(5) {
		references = append(references, netip.AddrPortFrom(netip.AddrFrom4([4]byte{192, 0, 2, i + 1}), 53))
	}
	if got, want := outsideReferences(references, l.Service, nodes), []string{"192.0.2.5:53"}; !slices.Equal(got, want) {
		t.Errorf("got %v want %v", got, want)
	}
}

package lookup

import (
	"context"
	"fmt"
	"testing"

	"meridian/cluster"
	"meridian/internal/network/dnswire"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
	"meridian/node/nodetest"
)

// loopbackPeers is a cluster in which every call goes to the handlers of one other node.
type loopbackPeers struct {
	otherMethods
	rpc.Mux
	other rpc.Mux
}

func (loopbackPeers) ID() cluster.NodeID                        { return "self" }
func (loopbackPeers) Gossip() map[cluster.NodeID]cluster.Member { return nil }

func (loopbackPeers) Reachable() []members.Registration {
	return []members.Registration{{ID: "other", Name: "other"}}
}

func (p loopbackPeers) Call(ctx context.Context, _ cluster.NodeID, method string, body []byte) ([]byte, error) {
	return p.other[method](ctx, "self", body)
}

func TestAddressesComeFromPeers(t *testing.T) {
	const gateways = nodetest.Header + `
locations: [{name: eastus, gateways: [{name: lb, addresses: [a.example.net]}]}]
profiles: [{name: "@", trafficRoutingMethod: Priority, flatten: true, endpoints: [{name: a, location: eastus}]}]
`
	for _, document := range []string{document, gateways} {
		working := rpc.Mux{}
		startWith(t, nodetest.New(t), document, loopbackPeers{Mux: working, other: working}, onlyA)
		n, p := startWith(t, nodetest.New(t), document, loopbackPeers{Mux: rpc.Mux{}, other: working}, broken)
		eventually(t, "the address", func() bool { return fmt.Sprint(p.Load().Addresses["a.example.net."].Addrs) == "[192.0.2.7]" })
		eventually(t, "the problem", func() bool {
			return codes(append(n.Problems(p.Load()), AddressProblems(p.Load())...)) == "address_borrowed name/a.example.net."
		})
	}
}

func TestStaticNamesComeFromThePlan(t *testing.T) {
	const document = nodetest.Header + `
records: |
  web A 192.0.2.1
  web AAAA 2001:db8::1
  link CNAME web
  outside CNAME a.example.net.
  routed CNAME fixed
  child NS ns.example.net.
  probed A 192.0.2.2
profiles:
  - name: "@"
    trafficRoutingMethod: Weighted
    flatten: true
    endpoints:
      - {name: a, target: link.gtm.test, alwaysServe: Enabled}
      - {name: b, target: outside.gtm.test, alwaysServe: Enabled}
      - {name: c, target: routed.gtm.test, alwaysServe: Enabled}
      - {name: d, target: www.child.gtm.test, alwaysServe: Enabled}
  - {name: fixed, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.9, alwaysServe: Enabled}]}
  - {name: cname, trafficRoutingMethod: Priority, endpoints: [{name: a, target: probed.gtm.test}]}
`
	n, p := startWith(t, nodetest.New(t), document, nil, onlyA)
	for name, want := range map[dnswire.Name]string{
		"link.gtm.test.": "[192.0.2.1 2001:db8::1]", "outside.gtm.test.": "[192.0.2.7]", "probed.gtm.test.": "[192.0.2.2]",
		"routed.gtm.test.": "[]", "www.child.gtm.test.": "[]", // only the resolver is asked for these
	} {
		if got, _ := n.Resolver().Lookup(t.Context(), name); fmt.Sprint(got.Addrs) != want {
			t.Errorf("%s: got %v, want %s", name, got.Addrs, want)
		}
	}
	eventually(t, "the flattened addresses", func() bool { return len(p.Load().Addresses["link.gtm.test."].Addrs) == 2 })
}

// otherMethods completes the fake with the methods that the tests do not call.
type otherMethods struct{ members.Peers }

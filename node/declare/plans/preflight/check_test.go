package preflight

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/configs/plandiff"
	"meridian/gateway/backend"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// fakeGateway cannot use URLs that contain its text.
type fakeGateway string

func (g fakeGateway) CheckKeys(_ context.Context, _ *configs.Service, url string) error {
	if strings.Contains(url, string(g)) {
		return errors.New("unusable")
	}
	return nil
}

func (g fakeGateway) CheckBackend(ctx context.Context, s *configs.Service, b *backend.Backend) error {
	return g.CheckKeys(ctx, s, b.URL.Host)
}

func (fakeGateway) BackendDown(name string) bool { return name == "down" }

// fakeMembers has one other gateway, whose calls fail if it has no handler.
type fakeMembers struct {
	otherMethods
	rpc.Mux
	peer rpc.Mux
}

func (fakeMembers) Reachable() []members.Registration {
	return []members.Registration{{ID: "eu", Place: "westeurope", Name: "eu-1", State: intent.Active, Roles: []string{intent.RoleGateway}}}
}

func (m fakeMembers) CallAlive(ctx context.Context, _ cluster.NodeID, method string, body []byte) ([]byte, error) {
	if m.peer[method] == nil {
		return nil, errors.New("unknown method")
	}
	return m.peer[method](ctx, "us", body)
}

const document = nodetest.Header + `
locations:
  - {name: westus2, gateways: [{name: us-1, addresses: [192.0.2.10]}]}
  - {name: westeurope, gateways: [{name: eu-1, addresses: [192.0.2.20]}]}
backends:
  - {name: good, url: "http://good.test"}
  - {name: down, url: "http://down.test"}
  - {name: bad, url: "http://not-us.not-eu.test"}
  - {name: only-us, url: "http://not-eu.test"}
  - {name: private, url: "http://not-us.test", region: westeurope}
  - {name: stopped, url: "http://stopped.not-us.test", region: westus2}
  - {name: mixed, type: Pool, pool: {services: [{id: bad}, {id: good}]}}
  - {name: regional, type: Pool, pool: {services: [{id: stopped}, {id: private}]}}
apis: [{name: %s}]
`

func TestCheck(t *testing.T) {
	const good, keys = "a, backend: good", `a, backend: good, jwt: {audience: a, issuer: "https://%s.test"}`
	for _, tt := range []struct{ name, before, next, peer, want string }{
		{"unusable everywhere", good, "a, backend: bad", "", "On eu-1, us-1, API a cannot use backend bad"},
		{"unusable at the peer", good, "a, backend: only-us", "", "On eu-1, API a"},
		{"failing peer", good, "a, backend: only-us", "failing", ""},
		{"disabled peer", good, "a, backend: only-us", "disabled", ""},
		{"renamed", good, `b, serviceUrl: "http://b.not-us.test"`, "", "host b.not-us.test"},
		{"no traffic", "idle, backend: good", "idle, backend: bad", "", ""},
		{"no API has traffic", good, "a, backend: bad", "new", "backend bad"},
		{"already unusable", "a, backend: bad", "a, backend: only-us", "", ""},
		{"already down", "a, backend: down", "a, backend: only-us", "", ""},
		{"private to another region", good, "a, backend: private", "", ""},
		{"URL of a private backend", good, `a, serviceUrl: "http://not-us.test/v1"`, "", ""},
		{"one member works", good, "a, backend: mixed", "", ""},
		{"a region loses its backend", good, "a, backend: regional", "", "On us-1, API a cannot use backend stopped"},
		{"a standby is added", "a, backend: private", "a, backend: regional", "", ""},
		{"unreachable keys", good, fmt.Sprintf(keys, "not-us.not-eu"), "", "the signing keys at"},
		{"keys that the peer shares", good, fmt.Sprintf(keys, "not-us"), "", ""},
	} {
		var overrides []intent.Held
		if tt.peer == "disabled" {
			overrides = []intent.Held{{Object: intent.LocationObject("westeurope"), Property: intent.DisableGateway, Text: snapshot.True}}
		}
		l, peer := nodetest.Live(t, fmt.Sprintf(document, tt.before), overrides...), rpc.Mux{}
		checker := func(name string, at routing.LocationName, m members.Peers) *Checker {
			return New(Options{
				Node: &nodefile.Node{Name: name + "-1", Location: at, Gateway: &nodefile.Gateway{}}, Gateway: fakeGateway("not-" + name),
				Members: m, Compiler: nodetest.Compiler(), Live: func() *snapshot.Live { return l }, Logger: slog.New(slog.DiscardHandler),
				Used: func(context.Context, []plandiff.TrafficKey) []plandiff.TrafficKey {
					if tt.peer == "new" {
						return nil
					}
					return []plandiff.TrafficKey{"api/a"}
				},
			})
		}
		if tt.peer != "failing" {
			checker("eu", "westeurope", fakeMembers{Mux: peer})
		}
		got := checker("us", "westus2", fakeMembers{Mux: rpc.Mux{}, peer: peer}).Check(t.Context(), l.Generation, nodetest.Compile(t, fmt.Sprintf(document, tt.next)), false)
		if (len(got) == 0) != (tt.want == "") || !strings.Contains(fmt.Sprint(got), tt.want) {
			t.Errorf("%s: got %v, want %q", tt.name, got, tt.want)
		}
	}
}

// otherMethods completes the fake with the methods that the tests do not call.
type otherMethods struct{ members.Peers }

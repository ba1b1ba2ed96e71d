package l4_test

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"testing"

	"meridian/gateway/backend"
	"meridian/gateway/disposition"
	"meridian/gateway/l4"
	"meridian/internal/testing/porttest"
)

// relayTo returns the decision for a connection at a disabled location.
func relayTo(nodes ...string) l4.Decision {
	return l4.Decision{Decision: disposition.Decide(disposition.Disabled|disposition.AnswerElsewhere, nil), Nodes: nodes}
}

func TestFailover(t *testing.T) {
	t.Parallel()
	working, dead := echo(t), porttest.Reserve(t, "127.0.0.1").String()
	const gatewayDown, noBackend = "gateway_down", "no_usable_backend"
	for name, tc := range map[string]struct {
		backend        string
		down, unusable bool
		peers          map[string]string // by the code of the reason
		want           string            // the code, or "" if the connection is served here
	}{
		"healthy":                        {backend: working, peers: map[string]string{gatewayDown: "up", noBackend: "up"}},
		"backend refuses":                {backend: dead, peers: map[string]string{noBackend: "up"}, want: noBackend},
		"backend is down":                {backend: working, unusable: true, peers: map[string]string{noBackend: "up"}, want: noBackend},
		"gateway down":                   {backend: working, down: true, peers: map[string]string{gatewayDown: "up"}, want: gatewayDown},
		"gateway down, peer unreachable": {backend: working, down: true, peers: map[string]string{gatewayDown: "down"}},
		"gateway down, only a last resort has a backend": {
			backend: dead, down: true, peers: map[string]string{noBackend: "up"}, want: noBackend,
		},
	} {
		w := start(t, map[string]string{"app": tc.backend}, func(o *l4.Options) {
			o.Route = func(string, string, netip.Addr) l4.Decision {
				return l4.Decision{Decision: disposition.Decide(disposition.GatewayDown.If(tc.down), nil)}
			}
			o.Usable = func(string, backend.Client) bool { return !tc.unusable }
			o.Alternatives = func(_, _ string, _ backend.Client, why disposition.Reason) []string {
				return strings.Fields(tc.peers[why.Code()])
			}
			o.Relay = func(_ context.Context, node, _ string, _ backend.Client, _ string) (net.Conn, error) {
				if node == "down" {
					return nil, errors.New("no route to host")
				}
				return net.Dial("tcp", working)
			}
		}, l4.Listener{Name: "l", Target: "app"})
		hold(w, "l").Close()
		if got := w.last(); got.RelayReason != tc.want || (got.Outcome == l4.OutcomeHere) != (tc.want == "") || got.Reason != "" {
			t.Errorf("%s: got %+v, want the relay reason %q", name, got, tc.want)
		}
	}
}

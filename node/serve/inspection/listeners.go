package inspection

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/configs"
)

// callListeners is the RPC method that returns the state of a gateway's TCP and UDP
// listeners.
const callListeners = "listeners"

// Listeners lists the listeners of the active plan, with their state at every gateway.
func (in *Inspector) Listeners(ctx context.Context) ([]api.Listener, error) {
	l, err := in.opts.Serving()
	if err != nil || len(l.Service.Listeners) == 0 {
		return nil, err
	}
	seen := in.listeners.collect(ctx, "", len(l.Service.Listeners))
	var out []api.Listener
	for i := range l.Service.Listeners {
		out = append(out, showListener(&l.Service.Listeners[i], seen))
	}
	return out, nil
}

// Listener returns one listener, with its state at every gateway.
func (in *Inspector) Listener(ctx context.Context, name string) (api.Listener, error) {
	l, err := in.opts.Serving()
	if err != nil {
		return api.Listener{}, err
	}
	at := slices.IndexFunc(l.Service.Listeners, func(l configs.Listener) bool { return strings.EqualFold(l.Name, name) })
	if at < 0 {
		return api.Listener{}, api.Errorf(api.NotFound, "listener %q is not in the plan; run `meridian listener list` to see the known listeners", name)
	}
	return showListener(&l.Service.Listeners[at], in.listeners.collect(ctx, "", len(l.Service.Listeners))), nil
}

func showListener(l *configs.Listener, seen surveyResult[api.ListenerState]) api.Listener {
	out := api.Listener{
		Name: l.Name, Protocol: l.Protocol, Port: int(l.Port), TLS: l.TLS, ALPN: l.ALPN, Backend: l.Backend,
		IdleSeconds: l.Idle.Seconds(), DrainSeconds: l.Drain.Seconds(), Nodes: seen.of(l.Name), Silent: seen.silent,
	}
	for _, r := range l.Routes {
		out.Routes = append(out.Routes, api.ListenerRoute{ServerNames: r.ServerNames, Backend: r.Backend, ALPN: r.ALPN})
	}
	slices.SortFunc(out.Nodes, func(a, b api.ListenerState) int {
		return cmp.Or(strings.Compare(a.Location, b.Location), strings.Compare(a.Node, b.Node))
	})
	return out
}

// localListeners returns the state of each listener at this gateway, by name.
func (in *Inspector) localListeners(now time.Time) map[string]api.ListenerState {
	if in.opts.Edge.Proxy() == nil {
		return nil
	}
	out := map[string]api.ListenerState{}
	for _, l := range in.opts.Edge.Proxy().Status() {
		state := api.ListenerState{
			Node: in.opts.Node, Location: string(in.opts.Location), At: now.UTC(),
			Open: l.Open, Outcomes: map[string]uint64{}, Reasons: map[string]uint64{}, Received: l.Received, Sent: l.Sent,
		}
		for outcome, n := range l.Outcomes {
			state.Outcomes[string(outcome)] = n
		}
		for reason, n := range l.Reasons {
			state.Reasons[string(reason)] = n
		}
		for _, a := range l.Addresses {
			address := api.ListenerAddress{Address: a.Address.String(), Bound: a.Err == nil, Since: api.Instant(a.Since)}
			if a.Err != nil {
				address.Problem = a.Err.Error()
			}
			state.Addresses = append(state.Addresses, address)
		}
		out[l.Name] = state
	}
	return out
}

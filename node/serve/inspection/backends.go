package inspection

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/gateway/backend"
	"meridian/healthprobe"
	"meridian/node/declare/overrides"
	"meridian/node/state/snapshot"
	"meridian/node/state/upstream"
	"meridian/routing"
)

// callBackends is the RPC method that returns the state of a gateway's backends.
const callBackends = "backends"

// Backends lists the backends of the active plan, with their state at every gateway.
func (in *Inspector) Backends(ctx context.Context) ([]api.Backend, error) {
	l, err := in.opts.Serving()
	if err != nil {
		return nil, err
	}
	seen, pools := in.backends.collect(ctx, "", len(l.Service.Backends)), poolsByMember(l)
	var out []api.Backend
	for i := range l.Service.Backends {
		out = append(out, in.showBackend(l, &l.Service.Backends[i], pools, seen))
	}
	return out, nil
}

// Backend returns one backend, with its state at every gateway.
func (in *Inspector) Backend(ctx context.Context, name string) (api.Backend, error) {
	l, err := in.opts.Serving()
	if err != nil {
		return api.Backend{}, err
	}
	for i := range l.Service.Backends {
		if b := &l.Service.Backends[i]; strings.EqualFold(b.Name, name) {
			seen := in.backends.collect(ctx, strings.ToLower(b.Name), len(l.Service.Backends))
			return in.showBackend(l, b, poolsByMember(l), seen), nil
		}
	}
	err = api.Errorf(api.NotFound, "backend %q is not in the plan; run `meridian backend list` to see the known backends", name)
	return api.Backend{}, overrides.ExplainPool(l, intent.BackendObject(strings.ToLower(name)), err)
}

// poolsByMember lists the pools of each backend, by its name in lower case.
func poolsByMember(l *snapshot.Live) map[string][]api.PoolMember {
	out := map[string][]api.PoolMember{}
	for i := range l.Service.Pools {
		for _, m := range l.Service.Pools[i].Members {
			name := strings.ToLower(m.Backend)
			out[name] = append(out[name], api.PoolMember{Pool: l.Service.Pools[i].Name, Priority: m.Priority, Weight: m.Weight})
		}
	}
	return out
}

func (in *Inspector) showBackend(
	l *snapshot.Live, b *backend.Backend, pools map[string][]api.PoolMember, seen surveyResult[api.BackendState],
) api.Backend {
	object := intent.BackendObject(strings.ToLower(b.Name))
	out := api.Backend{
		Name: b.Name, URL: b.URL.Redacted(), Region: b.Region, Rule: RuleText(b.Breaker),
		Settings:      in.opts.Settings(l, object, intent.BackendStatus, intent.Breaker),
		Disabled:      l.Outcome.At(intent.Target{Object: object, Property: intent.BackendStatus}).Text == snapshot.Disabled,
		LocationState: l.Assess(routing.LocationName(b.Region)).Withholding(),
		Pools:         pools[strings.ToLower(b.Name)],
		Nodes:         seen.of(strings.ToLower(b.Name)),
		Silent:        seen.silent,
	}
	slices.SortFunc(out.Nodes, func(a, b api.BackendState) int {
		return strings.Compare(a.Location+"/"+a.Node, b.Location+"/"+b.Node)
	})
	return out
}

// localBackends returns the state of each backend at this gateway, by lower-case name.
func (in *Inspector) localBackends(now time.Time) map[string]api.BackendState {
	if in.opts.APIs.Pipeline() == nil {
		return nil
	}
	out, probed := map[string]api.BackendState{}, in.opts.APIs.ProbeResults()
	outliers := showOutliers(in.opts.APIs.Pipeline().Backends().Outliers())
	for _, s := range in.opts.APIs.Pipeline().Backends().Status(now) {
		state := api.BackendState{
			Node: in.opts.Node, Location: string(in.opts.Location), At: now.UTC(),
			Breaker: showBreaker(&s.Breaker), InFlight: s.InFlight, Lookup: s.Lookup,
			Recent: new(api.AttemptCounts(s.Recent)), Total: new(api.AttemptCounts(s.Total)), Outliers: outliers[s.Backend],
		}
		verdict := probed[strings.ToLower(s.Backend)]
		if verdict != nil {
			state.Probe = showProbe(verdict)
		}
		host := in.opts.APIs.AddressSource(&s)
		state.Lookup = cmp.Or(state.Lookup, host.Why)
		for _, a := range s.Addresses {
			address := showAddress(a, host, now)
			address.Probe = showAddressProbe(verdict, a.Addr.Addr())
			state.Addresses = append(state.Addresses, address)
		}
		out[strings.ToLower(s.Backend)] = state
	}
	return out
}

func showAddress(a backend.AddressStatus, host upstream.Host, now time.Time) api.BackendAddress {
	out := api.BackendAddress{
		Address: a.Addr.String(), Pod: a.Pod, Source: host.Source, Stale: host.Stale, Since: api.Instant(a.Since), EjectedUntil: api.Instant(a.Ejected),
		Ejections: a.Failures, InFlight: a.InFlight, LastError: a.LastError, LastAt: api.Instant(a.LastAt),
	}
	if !host.At.IsZero() {
		out.AgeSeconds = now.Sub(host.At).Seconds()
	}
	if _, err := netip.ParseAddr(host.Name); err == nil {
		out.Source = "literal"
	}
	return out
}

func showProbe(v *healthprobe.Verdict) *api.BackendProbe {
	last := v.Last
	if v.Trouble.Reason != "" {
		last = v.Trouble
	}
	return &api.BackendProbe{
		Standby: v.Standby,
		Health:  v.Health.String(), Since: api.Instant(v.Since), At: api.Instant(last.At), Reason: string(last.Reason), Text: last.Detail,
	}
}

// showAddressProbe returns the health of one address of a backend, or nil if it has not
// been probed. v may be nil.
func showAddressProbe(v *healthprobe.Verdict, addr netip.Addr) *api.BackendProbe {
	if v == nil {
		return nil
	}
	for i := range v.Addresses {
		if a := &v.Addresses[i]; a.Addr.Unmap() == addr {
			shown := healthprobe.Verdict{Health: a.Health, Since: a.Since, Last: a.Last}
			if a.Failing() {
				shown.Health = routing.Down
			}
			return showProbe(&shown)
		}
	}
	return nil
}

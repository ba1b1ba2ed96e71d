package views

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/healthprobe"
	"meridian/internal/catalogue"
	"meridian/node/base/members"
	"meridian/node/base/problems"
	"meridian/node/base/replica"
	"meridian/node/observe/observer"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Health returns the health of all targets, sorted by ID.
func (vw *Views) Health(context.Context) (api.Health, error) {
	l, err := vw.o.Snapshots.Serving()
	if err != nil {
		return api.Health{}, err
	}
	row := vw.o.Prober.Row()
	out := api.Health{Node: row.Observer, Location: string(row.Location), Prober: vw.proberState(&row)}
	others := vw.matrixRows(l)
	for _, v := range vw.o.Prober.Verdicts() {
		if m := l.Index.Monitor[v.Target]; m != nil {
			t := vw.target(l, m, &v, &row)
			t.Votes = append(t.Votes, otherVotes(v.Target, m.Check.Interval, others, row.Location)...)
			out.Targets = append(out.Targets, t)
		}
	}
	return out, nil
}

func (vw *Views) proberState(row *healthprobe.Row) api.Prober {
	out := api.Prober{State: "probing"}
	switch {
	case row.Abstains && vw.o.Slow():
		out.State, out.Reason = "abstaining", "this process is running slowly, so its failed probes cannot be trusted"
	case row.Abstains:
		out.State, out.Reason = "abstaining", "most targets and all reference addresses are unreachable, so this node may have lost its network"
	}
	for _, r := range vw.o.Probe.References {
		used := slices.Contains(vw.o.Prober.References(), r.String())
		out.References = append(out.References, api.Reference{Address: r.String(), Ignored: !used, Answered: used && row.Anchor == healthprobe.AnchorAnswered})
	}
	return out
}

func (vw *Views) target(l *snapshot.Live, m *configs.Monitor, v *healthprobe.Verdict, row *healthprobe.Row) api.TargetHealth {
	verdict := l.Statuses[v.Target]
	t := api.TargetHealth{
		ID: string(m.ID), Profile: string(m.Profile), Endpoint: string(m.Endpoint), Location: string(m.Location), Host: m.Host,
		Verdict: verdict.Health.String(), Reason: string(v.Reason), Detail: v.Last.Detail, Since: v.Since.UTC(),
		Warm:       v.Observed.IsZero() && v.Health != routing.Unchecked,
		Monitor:    monitorConfig(&m.Target),
		LastChange: vw.o.Journal.Incident(v.Target),
		Votes:      []api.Vote{vote(v, row)},
	}
	t.Check = strings.Join(append([]string{m.Check.Summary()}, t.Monitor.AdditionalChecks...), " + ")
	if a := cmp.Or(m.Addr, v.Last.Addr); a.IsValid() {
		t.Address = a.String()
	}
	t.AwaitsRelease = v.Waiting == "release" && verdict.Health != routing.Up
	if verdict.Health != routing.Up {
		t.HeldUntil = api.Instant(v.HeldUntil)
	}
	last := v.Last
	if !v.Trouble.At.IsZero() {
		last = v.Trouble
	}
	if !last.At.IsZero() {
		t.LastProbe = new(showProbe(&last))
	}
	for i := range v.Addresses {
		a := &v.Addresses[i]
		t.Addresses = append(t.Addresses, api.AddressHealth{
			Address: a.Addr.String(), Down: slices.Contains(verdict.DownAddresses, a.Addr), LastProbe: showProbe(&a.Last),
		})
	}
	return t
}

func showProbe(r *healthprobe.Result) api.Probe {
	out := api.Probe{At: r.At.UTC(), OK: r.OK(), Reason: string(r.Reason), Detail: r.Detail, Status: r.Status, TotalMs: api.Millis(r.Phases.Total), Load: r.Load}
	if _, err := healthprobe.ParseLoad(r.Load); err != nil {
		out.LoadError = err.Error()
	}
	return out
}

// downAddresses reports the flattened names that are up although some of their addresses
// are down.
func (l liveView) downAddresses() (out []api.Problem) {
	for id, d := range l.Statuses {
		m := l.Index.Monitor[id]
		if m == nil || len(d.DownAddresses) == 0 || l.Health(id) != routing.Up || l.Assess(m.Location).Disabled() {
			continue
		}
		var addresses []string
		for _, a := range d.DownAddresses {
			addresses = append(addresses, a.String())
		}
		out = append(out, api.NewProblem(catalogue.AddressDown, "target/"+string(id),
			"%s is up, but some addresses of %s are down (%s). For details, run: meridian health probe %[1]s", id, m.Host, problems.Abbreviate(addresses)))
	}
	return out
}

// vote returns the vote of this node's location.
func vote(v *healthprobe.Verdict, row *healthprobe.Row) api.Vote {
	out := api.Vote{Location: string(row.Location), Verdict: v.Health.String(), At: api.Instant(v.Observed)}
	switch {
	case row.Abstains:
		out.Verdict = "abstains"
	case v.Standby:
		out.Verdict = "standby"
	case v.Holding:
		out.Verdict = routing.Up.String()
	}
	return out
}

// otherVotes returns the votes of the other locations on a target.
func otherVotes(id healthprobe.TargetID, interval time.Duration, rows map[routing.LocationName][]observerRow, own routing.LocationName) []api.Vote {
	var out []api.Vote
	for _, location := range slices.Sorted(maps.Keys(rows)) {
		if location == own {
			continue
		}
		c := cell(location, id, rows[location], interval)
		v := api.Vote{Location: string(location), Verdict: c.Verdict}
		if c.AgeMs != nil {
			v.At = api.Instant(time.Now().Add(-time.Duration(*c.AgeMs * float64(time.Millisecond))))
		}
		out = append(out, v)
	}
	return out
}

// Probe probes a target now and returns a full report.
func (vw *Views) Probe(ctx context.Context, target string) (api.ProbeReport, error) {
	d, err := vw.o.Prober.ProbeNow(ctx, healthprobe.TargetID(target))
	if errors.Is(err, healthprobe.ErrUnknownTarget) {
		return api.ProbeReport{}, api.Errorf(api.NotFound, "no probe target has the ID %q; run \"meridian health\" to list the targets", target)
	}
	if err != nil {
		return api.ProbeReport{}, err
	}
	out := api.ProbeReport{Target: target, Node: vw.o.Self.Name, Text: d.String(), Result: api.Probe{
		At: d.At.UTC(), OK: d.Reason == healthprobe.ReasonOK, Reason: string(d.Reason), Detail: d.Detail, TotalMs: api.Millis(d.Resolve),
	}}
	if len(d.Tries) == 0 {
		return out, nil
	}
	t := &d.Tries[0]
	out.Address, out.Request, out.Body = t.Addr.String(), strings.Join(t.Request, "\n"), t.Body
	if t.StatusLine != "" {
		out.Header = append(out.Header, t.StatusLine)
	}
	out.Header = append(out.Header, t.Headers...)
	out.Phases = api.Phases{
		ResolveMs: api.Millis(d.Resolve), ConnectMs: api.Millis(t.Phases.Connect), TLSMs: api.Millis(t.Phases.TLS),
		FirstByteMs: api.Millis(t.Phases.FirstByte),
	}
	out.Result.TotalMs = api.Millis(d.Resolve + t.Phases.Total)
	if t.TLS != nil {
		out.TLS = tlsInfo(t)
	}
	return out, nil
}

func tlsInfo(t *healthprobe.Try) *api.TLSInfo {
	out := &api.TLSInfo{Version: tls.VersionName(t.TLS.Version), Cipher: tls.CipherSuiteName(t.TLS.CipherSuite), ServerName: t.TLS.ServerName}
	if strings.HasPrefix(string(t.Reason), "tls_") {
		out.Error = t.Detail
	} else {
		out.Verified = true
	}
	if chain := t.TLS.PeerCertificates; len(chain) > 0 {
		leaf := chain[0]
		out.Subject, out.Issuer, out.Names = leaf.Subject.String(), leaf.Issuer.String(), healthprobe.NamesOf(leaf)
		out.NotBefore, out.NotAfter = api.Instant(leaf.NotBefore), api.Instant(leaf.NotAfter)
	}
	return out
}

// Release ends the hold-down or manual failback of a target that is down. It does so on
// every reachable node, because all of them vote on the target's health.
func (vw *Views) Release(ctx context.Context, target string) (api.Released, error) {
	id := healthprobe.TargetID(target)
	before := vw.localHealth(id)
	if before == nil {
		return api.Released{}, api.Errorf(api.NotFound, "no probe target has the ID %q; run \"meridian health\" to list the targets", target)
	}
	out := api.Released{Target: target, Node: vw.o.Self.Name, Outcome: "unchanged", Text: target + " is not down, so there is nothing to release"}
	if l := vw.o.Snapshots.Load(); before.Health != routing.Down && (l == nil || l.Health(id) != routing.Down) {
		return out, nil
	}
	if err := vw.o.Prober.Release(id); err != nil {
		return api.Released{}, err
	}
	_, missed := members.CallAll(ctx, vw.o.Peers, vw.o.Peers.Others(),
		observer.CallRelease, []byte(target), replica.NodeTimeout, nil)
	if after := vw.localHealth(id); after != nil && after.Health == routing.Up {
		out.Outcome, out.Text = "up", target+" is up because its latest probes succeeded"
	} else {
		out.Outcome, out.Text = "waiting", target+" will be up as soon as its probes succeed"
	}
	if len(missed) > 0 {
		out.Text += "; the release failed on " + strings.Join(slices.Sorted(maps.Keys(missed)), ", ")
	}
	vw.o.Journal.Event(catalogue.TargetReleased, "target/"+target, "%s", out.Text)
	return out, nil
}

// localHealth returns the health of a target according to this node's prober, or nil if
// it does not probe the target.
func (vw *Views) localHealth(id healthprobe.TargetID) *healthprobe.Verdict {
	for _, v := range vw.o.Prober.Verdicts() {
		if v.Target == id {
			return &v
		}
	}
	return nil
}

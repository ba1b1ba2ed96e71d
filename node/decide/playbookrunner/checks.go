package playbookrunner

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/internal/drill"
	"meridian/internal/network/outgoing"
	"meridian/internal/playbook"
	"meridian/internal/text/shorten"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
	"meridian/node/decide/drillrunner"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

func warning(rule, format string, args ...any) api.Finding {
	return api.Finding{Rule: rule, Severity: catalogue.Warning, Text: fmt.Sprintf(format, args...)}
}

// refusal returns an error for the first finding that keeps a playbook from starting.
func refusal(b *playbook.Playbook, findings []api.Finding) error {
	if i := slices.IndexFunc(findings, func(f api.Finding) bool { return f.Severity == api.Refusal }); i >= 0 {
		return api.Errorf(api.Conflict, "cannot start playbook %s, because safety check %s failed: %s",
			b.Name, findings[i].Rule, findings[i].Text)
	}
	return nil
}

// check sets the specification of a new run, and says what would fail now. Only another run holds up a real loss.
func (p *Runner) check(ctx context.Context, r *run, o api.DrillOrder, t api.ChangeOptions) (out []api.Finding, err error) {
	out = slices.Concat(p.rivalFindings(r), p.stepFindings(ctx, r, 0, t.IsPreview() || !r.RealLoss))
	for i := range out {
		if out[i].Rule == catalogue.CheckPlaybook && !r.RealLoss && !o.Force {
			out[i].Severity = api.Refusal
		}
	}
	out = append(out, p.placeFindings(r)...)
	if err := refusal(r.Playbook, out); err != nil && !t.DryRun {
		return nil, err
	}
	r.spec = drill.Spec{Location: r.Playbook.From, By: t.By, Reason: t.Reason}
	if !r.RealLoss {
		var usual []api.Finding
		_, others := r.Playbook.Split(playbook.Moved(r.Playbook.Steps))
		o.Location = string(r.Playbook.From)
		if r.spec, usual, err = p.opts.Drills.PreparePlaybook(ctx, o, others, t); err != nil {
			return nil, err
		}
		out = append(out, usual...)
	}
	stamp := strings.ReplaceAll(time.Now().UTC().Format("20060102t150405.000z"), ".", "-")
	r.spec.ID = shorten.To(r.Playbook.Name, 40) + "-" + stamp
	return out, nil
}

func (p *Runner) rivalFindings(r *run) (out []api.Finding) {
	for _, o := range p.rivals(r) {
		f := warning(catalogue.CheckOtherDrill, "starting this playbook aborts the drill %s", o.spec.ID)
		if o.RealLoss || !r.RealLoss {
			f.Severity, f.Text = api.Refusal, fmt.Sprintf("%s has not ended. %s", o.spec.ID, p.view(o).Summary)
		}
		out = append(out, f)
	}
	return out
}

// placeFindings warns of what a run leaves in its location.
func (p *Runner) placeFindings(r *run) (out []api.Finding) {
	l, from := p.opts.Snapshots.Load(), r.Playbook.From
	if behind := playbook.Without(l.Service.ServicesIn(from), playbook.Moved(r.Playbook.Steps)); len(behind) > 0 {
		f := warning(catalogue.CheckPlaybook, "no step moves %s out of %s", configs.Listed(behind), from)
		if r.RealLoss {
			f.Text += " before the whole location is disabled"
		}
		out = append(out, f)
	}
	if names := r.Playbook.SingleActive; r.RealLoss && len(names) > 0 && !l.Active[names[0]].ByMajority {
		out = append(out, warning(api.FindingOutOfContact, "without a witness, Meridian cannot stop %s if it is "+
			"out of contact. Make sure that it does not serve %s", from, configs.Listed(names)))
	}
	return out
}

// stepFindings says which steps would fail now, from one step until the end of the way out or back. The way back
// of a drill is checked beforehand too. With connect, it also connects to each webhook, without sending a request.
func (p *Runner) stepFindings(ctx context.Context, r *run, first int, connect bool) (out []api.Finding) {
	var steps []int
	for i := first; i < len(r.Steps) && (i < r.Stay() || first >= r.Stay() || !r.RealLoss); i++ {
		steps = append(steps, i)
	}
	_, errs := rpc.Each(steps, func(i int) (rpc.None, error) {
		s := &r.Steps[i]
		if s.Kind != playbook.Call {
			return rpc.None{}, p.checkServices(r, i, first)
		}
		return rpc.None{}, p.checkCall(ctx, s, connect)
	})
	for i, err := range errs {
		if step := steps[i]; err != nil {
			out = append(out, warning(catalogue.CheckPlaybook, "step %d (%s) would fail: %v", step+1, title(r.Run, step), err))
		}
	}
	return out
}

func (p *Runner) checkCall(ctx context.Context, s *playbook.Step, connect bool) error {
	_, err := p.keys(s)
	if t, direct := p.opts.Transport.(*http.Transport); err == nil && connect && direct {
		return outgoing.Connect(ctx, t, s.URL)
	}
	return err
}

// checkServices checks the destination of a pause or a move, before the step with the index first begins.
func (p *Runner) checkServices(r *run, step, first int) error {
	l, b, to := p.opts.Snapshots.Load(), r.Playbook, r.Destination(step)
	back := step > r.Stay()
	if back && first < r.Stay() {
		return nil
	}
	singleActive, others := b.Split(r.Steps[step].Services)
	for _, name := range singleActive {
		if a, known := l.Active[name]; known && !r.RealLoss && first == 0 && (a.Location != b.From || a.Switching) {
			return fmt.Errorf("%s is not the active location of %s", b.From, name)
		}
		if err := p.checkSwitchover(l, name, to, back, r.Steps[step].Kind == playbook.Pause); err != nil {
			return err
		}
	}
	return cmp.Or(unready(l, others, b.From, back), eachService(l, others, func(id routing.ProfileID) string {
		if _, err := l.CheckMovable(id, b.From); err != nil && !back {
			return err.Error()
		}
		return ""
	}))
}

func (p *Runner) checkSwitchover(l *snapshot.Live, name routing.ProfileName, to routing.LocationName, back, pause bool) error {
	_, contact := p.inContact()
	switch id, known := l.Structure.ProfileID(name); {
	case !known:
	case !back && l.AssessFor(id, to).Withheld():
		return fmt.Errorf("%s is out of service for %s", to, name)
	case p.usesGateways(l, id, to) && !slices.Contains(contact, to):
		return fmt.Errorf("no node of %s is in contact", to)
	case !p.usesGateways(l, id, to) && pause:
		return fmt.Errorf("only gateways can hold requests, and %s uses none", name)
	}
	return deposed(l, name, to)
}

// unready returns an error if a service would not work outside a location or, with back, in it.
func unready(l *snapshot.Live, services []routing.ProfileName, from routing.LocationName, back bool) error {
	return eachService(l, services, func(id routing.ProfileID) string {
		if back {
			return faultOf(l.AssessFor(id, from), from)
		}
		return noStandby(l, id, from)
	})
}

// deposed returns an error if a location may have missed writes. A playbook never overrules that.
func deposed(l *snapshot.Live, name routing.ProfileName, at routing.LocationName) error {
	if !l.Active[name].Deposed.Has(at) {
		return nil
	}
	if l.FollowsPrimary(name) {
		return fmt.Errorf("%s is deposed for %s until its primaryCheck shows a replica", at, name)
	}
	return fmt.Errorf("%s is deposed for %s. When its database is an up-to-date replica, run: "+
		"meridian profile release %[2]s %[1]s", at, name)
}

// eachService returns an error for the first service for which why returns a text. It skips the services that are
// disabled, or have been removed during the run.
func eachService(l *snapshot.Live, services []routing.ProfileName, why func(routing.ProfileID) string) error {
	for _, name := range services {
		if id, known := l.Structure.ProfileID(name); known && l.Snapshot.ProfileSwitch(id) != routing.Off {
			if text := why(id); text != "" {
				return fmt.Errorf("service %s: %s", name, text)
			}
		}
	}
	return nil
}

// unserved is like unready, but DNS must also send the clients there.
func unserved(l *snapshot.Live, services []routing.ProfileName, from routing.LocationName, back bool) error {
	return cmp.Or(unready(l, services, from, back), eachService(l, services, func(id routing.ProfileID) string {
		switch {
		case !back:
			return drillrunner.WhyStayed(l, id, from)
		case l.AssessFor(id, from).OutOfService():
			return fmt.Sprintf("%s is still disabled; see meridian location show %[1]s", from)
		}
		return ""
	}))
}

func faultOf(a snapshot.Assessment, at routing.LocationName) string {
	if a.Application.Down() {
		return fmt.Sprintf("it does not work in %s, because %s", at, a.Application)
	}
	if a.Health == routing.Down {
		return fmt.Sprintf("it is down in %s", at)
	}
	return ""
}

// noStandby explains why the other locations of a service do not serve its clients, or returns "".
func noStandby(l *snapshot.Live, id routing.ProfileID, from routing.LocationName) string {
	if at := l.FailingDestination(id, from); at != "" {
		return "its requests do not succeed in " + string(at)
	}
	all, why := l.AssessProfile(id), ""
	for at, a := range all {
		hasNoBackends := a.Application == snapshot.NoBackends && all[from].Application != snapshot.NoBackends
		switch fault := faultOf(a, at); {
		case at == from:
		case hasNoBackends:
			why = max(why, fmt.Sprintf("it has no backends in %s", at))
		case a.TakesClients() && fault == "":
			return ""
		default:
			why = max(why, fault)
		}
	}
	return cmp.Or(why, "it has no other location in service")
}

// usesGateways reports whether the requests of a service pass through Meridian's gateways in a location. The
// plan's gateways can also be a user's own servers.
func (p *Runner) usesGateways(l *snapshot.Live, id routing.ProfileID, at routing.LocationName) bool {
	return slices.Contains(l.GatewayLocations(id), at) && slices.ContainsFunc(p.opts.Members.Registered(), members.IsGatewayIn(at))
}

// cacheTime returns how long clients keep using a location that some services have left. Gateways relay them instead.
func (p *Runner) cacheTime(l *snapshot.Live, services []routing.ProfileName, at routing.LocationName) (longest time.Duration) {
	for _, name := range services {
		if id, known := l.Structure.ProfileID(name); known && !p.usesGateways(l, id, at) {
			longest = max(longest, l.Service.FollowTime(id))
		}
	}
	return longest
}

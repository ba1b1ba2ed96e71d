package drillrunner

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/internal/drill"
	"meridian/node/base/members"
	"meridian/node/base/replica"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// termsOf returns the terms for a change whose caller does not wait for other nodes.
func termsOf(by, why string) api.ChangeOptions {
	return api.ChangeOptions{By: by, Reason: why, Wait: api.WaitNone, Timeout: replica.NodeTimeout}
}

// StartDrill starts a drill.
func (d *Runner) StartDrill(ctx context.Context, o api.DrillOrder, t api.ChangeOptions) (api.Change, error) {
	if !routing.LocationName(o.Location).Valid() {
		return api.Change{}, api.Errorf(api.NotFound, "location %q is not in the plan; run `meridian location list` to see the known locations", o.Location)
	}
	if l := d.opts.Snapshots.Load(); l != nil && o.Profile != "" {
		o.Profile = cmp.Or(string(l.Service.ProfileName(o.Profile)), o.Profile)
	}
	spec, err := specOf(o, t, time.Now())
	if err != nil {
		return api.Change{}, api.Errorf(api.Invalid, "%v", err)
	}
	return d.startDrill(ctx, spec, t, nil, t.Timeout)
}

// specOf builds the specification of a drill from an operator's request.
func specOf(o api.DrillOrder, t api.ChangeOptions, now time.Time) (drill.Spec, error) {
	name := routing.LocationName(o.Location)
	length, err := api.ParseDuration(o.For)
	if err != nil {
		return drill.Spec{}, fmt.Errorf("invalid drill duration (for): %w", err)
	}
	spec := drill.Spec{
		ID:       fmt.Sprintf("%s-%s", name, strings.ToLower(now.UTC().Format("20060102t150405.000z"))),
		Location: name, Profile: routing.ProfileName(o.Profile), For: length, Force: o.Force, Reason: t.Reason, By: t.By,
	}
	spec.ID, spec.Limited = strings.ReplaceAll(spec.ID, ".", "-"), len(t.Profiles) > 0
	if o.Profile != "" { // drills of different profiles can start at the same time
		spec.ID = fmt.Sprintf("%s-%08x", spec.ID[max(0, len(spec.ID)-54):], crc32.ChecksumIEEE([]byte(o.Profile)))
	}
	spec.Mode = cmp.Or(drill.Mode(o.Mode), drill.Drain)
	if spec.Share, err = shareOf(o.Share); err != nil {
		return spec, err
	}
	if h := o.Hypothesis; h != nil {
		spec.Hypothesis = drill.Hypothesis{
			MaxErrorRate: h.MaxErrorRate, MaxShiftSeconds: h.MaxShiftSeconds, MaxP99Millis: h.MaxP99Ms,
			MaxDetectionSeconds: h.MaxDetectionSeconds, MaxDNSSeconds: h.MaxDNSSeconds, MaxRecoverySeconds: h.MaxRecoverySeconds,
		}
		if h.MaxErrors != nil {
			spec.Hypothesis.MaxErrors = new(uint64(max(0, *h.MaxErrors)))
		}
	}
	if spec.Signals.Block, err = signalsOf(o.Block); err != nil {
		return spec, err
	}
	if spec.Signals.Abort, err = signalsOf(o.Abort); err != nil {
		return spec, err
	}
	return spec, spec.Validate()
}

func signalsOf(list []api.DrillSignal) ([]drill.Signal, error) {
	var out []drill.Signal
	for _, s := range list {
		x := drill.Signal{Name: s.Name, URL: s.URL, Status: s.Status, Metric: s.Metric, Op: s.Op, Failures: s.Failures}
		if s.Limit != nil {
			x.Threshold = *s.Limit
		}
		if s.Every != "" {
			every, err := api.ParseDuration(s.Every)
			if err != nil {
				return nil, fmt.Errorf("signal %q has an invalid interval (every): %w", s.Name, err)
			}
			x.Every = every
		}
		out = append(out, x)
	}
	return out, nil
}

// startDrill prepares a drill and writes its override.
func (d *Runner) startDrill(ctx context.Context, spec drill.Spec, t api.ChangeOptions, blocked []drill.Interval, wait time.Duration) (api.Change, error) {
	l, err := d.opts.Snapshots.Serving()
	if err != nil {
		return api.Change{}, err
	}
	if err := checkProfile(l, &spec); err != nil {
		return api.Change{}, err
	}
	spec.Context = d.contextOf(l, &spec)
	findings, err := d.prepare(ctx, l, &spec, t, blocked, wait)
	if err != nil {
		return api.Change{}, err
	}
	if slices.ContainsFunc(spec.Scaling, drill.Scaling.Grows) {
		t.Timeout = min(t.Timeout, applyTimeout)
		d.admitting.Lock() // drills that wait for the same gateways become ready together
		defer d.admitting.Unlock()
		l = d.opts.Snapshots.Load()
		if blocking, _ := conflicts(l, &spec); l.DrillStarted(spec) || !spec.Force && len(blocking) > 0 {
			return api.Change{}, api.Errorf(api.Conflict, "cannot start a drill of %s, because another drill started while it waited for new gateways", spec.Subject())
		}
	}
	if t.DryRun && spec.Mode == drill.Outage { // the preview shows the answers once health checks have detected it
		spec.Mode = drill.Loss
	}
	command, err := commandOf(&spec, t)
	if err != nil {
		return api.Change{}, api.Errorf(api.Invalid, "%v", err)
	}
	displaced, err := d.displace(ctx, l, &spec, command, t)
	if err != nil {
		return api.Change{}, err
	}
	out, err := d.opts.Override(ctx, []intent.Command{command}, t)
	out.Kind, out.Object, out.Findings = "drill", "drill/"+spec.ID, slices.Concat(findings, displaced, currentState(out))
	return out, err
}

// currentState returns the findings of a drill's override that its own checks do not have.
func currentState(c api.Change) []api.Finding {
	return slices.DeleteFunc(c.Findings, func(f api.Finding) bool { return f.Rule != api.FindingCurrentState })
}

// displace aborts the drills that make way for spec, and lists them. In a dry run it only lists them.
// It aborts nothing if the command that starts spec is invalid.
func (d *Runner) displace(
	ctx context.Context, l *snapshot.Live, spec *drill.Spec, start intent.Command, t api.ChangeOptions,
) (out []api.Finding, _ error) {
	_, displaced := conflicts(l, spec)
	if len(displaced) > 0 && !t.DryRun {
		preview := t
		preview.DryRun = true
		_, err := d.opts.Override(ctx, []intent.Command{start}, preview)
		if refused, ok := errors.AsType[*api.Error](err); ok && refused.Kind != api.Conflict { // those drills may be the conflict
			return nil, err
		}
	}
	for _, other := range displaced {
		text := fmt.Sprintf("starting this drill aborts drill %s of %s by %s", other.ID, other.Subject(), api.DescribeCaller(other.By))
		out = append(out, api.Finding{Rule: catalogue.CheckOtherDrill, Severity: "warning", Text: text})
		if t.DryRun {
			continue
		}
		const why = "it made way for a drill that affects the same clients"
		if _, err := d.clearDrill(ctx, other.ID, drill.Aborted, why, termsOf(t.By, why)); err != nil && !isNotFound(err) {
			return nil, err
		}
	}
	return out, nil
}

// commandOf returns the command that starts a drill.
func commandOf(spec *drill.Spec, t api.ChangeOptions) (intent.Command, error) {
	detail, err := spec.Encode()
	if err != nil { // long signals can leave no room for the context
		spec.Context = drill.Context{}
		detail, err = spec.Encode()
	}
	disable, shed := intent.DisableGateway, intent.Shed
	if spec.Profile != "" {
		disable, shed = intent.DisableLocation, intent.ShedLocation
	}
	command := intent.Command{
		Object: snapshot.ObjectOf(spec.Profile, spec.Location), Property: disable, Text: snapshot.True,
		For: spec.For, Drill: true, By: t.By, Reason: t.Reason, Bypass: t.Bypass, Detail: detail,
	}
	if spec.Portion() < 1 {
		command.Property, command.Text = shed, fmt.Sprint(int(spec.Portion()*routing.Slots))
	}
	return command, err
}

// precheck runs the safety checks for a drill and returns their findings.
func (d *Runner) precheck(ctx context.Context, l *snapshot.Live, spec drill.Spec, t api.ChangeOptions, blocked []drill.Interval, forecast *drill.Forecast) []drill.Finding {
	in := drill.PrecheckInput{
		Spec: spec, Now: time.Now(), MinEnabled: l.Service.MinEnabledLocations, Blocked: blocked, Forecast: forecast,
		Bypass:   slices.Contains(t.Bypass, catalogue.CheckMinEnabled),
		Standbys: standbyFaults(l, &spec, d.anotherWasLost(spec.Location)),
	}
	loads := d.opts.ClientRates()
	gossip := d.opts.Peers.Gossip()
	for i := range l.Service.Places {
		if p := &l.Service.Places[i]; p.Declared {
			in.Locations = append(in.Locations, d.locationState(l, routing.LocationID(i), loads, gossip))
		}
	}
	if id, known := l.Structure.ProfileID(spec.Profile); known && spec.Profile != "" {
		narrowPrecheck(&in, l, id)
	}
	if in.Running, _ = conflicts(l, &spec); d.opts.Playbooks != nil && spec.Services == nil {
		in.Running = append(in.Running, d.opts.Playbooks(spec.Profile)...)
	}
	if spec.Mode == drill.Outage {
		in.Outage = d.outageInput(l, &spec)
	}
	in.Signals = d.SignalReader().ReadAll(ctx, spec.Signals.Block)
	return drill.Precheck(in)
}

func (d *Runner) locationState(
	l *snapshot.Live, id routing.LocationID, loads map[routing.LocationName]float64, gossip map[cluster.NodeID]cluster.Member,
) drill.LocationState {
	name := l.Service.Places[id].Name
	a := l.Assess(name)
	out := drill.LocationState{
		Name: name, Enabled: !a.Disabled(), Drilled: a.Drill != "", Healthy: a.Usable(),
	}
	out.Load, out.LoadKnown = loads[name]
	for _, r := range l.Service.Regions {
		if r.Name == name {
			out.Internal, out.UnitRPS = r.Internal, float64(r.UnitRPS)
		}
	}
	out.Nodes = gatewaysAt(name, d.opts.Peers.Registered(), gossip)
	return out
}

// gatewaysAt counts the gateways of a location that can accept clients, which are those
// that are reachable and not shutting down.
func gatewaysAt(name routing.LocationName, registered []members.Registration, gossip map[cluster.NodeID]cluster.Member) (n int) {
	for _, r := range registered {
		if r.Place == name && r.CanTakeOver() && gossip[r.ID].State == cluster.Alive {
			n++
		}
	}
	return n
}

func showFindings(list []drill.Finding) []api.Finding {
	var out []api.Finding
	for _, f := range list {
		severity := "warning"
		if f.Severity == drill.Refuse {
			severity = api.Refusal
		}
		out = append(out, api.Finding{Rule: f.Rule, Severity: severity, Text: f.Text})
	}
	return out
}

// AbortDrill ends a running drill. It can be called on any node.
func (d *Runner) AbortDrill(ctx context.Context, id string, t api.ChangeOptions) (api.Change, error) {
	return d.clearDrill(ctx, id, drill.Aborted, t.Reason, t)
}

// clearDrill clears the override of a running drill.
func (d *Runner) clearDrill(ctx context.Context, id string, cause drill.Cause, why string, t api.ChangeOptions) (api.Change, error) {
	l, err := d.opts.Snapshots.Serving()
	if err != nil {
		return api.Change{}, err
	}
	h := snapshot.Drills(l.Outcome)[id]
	if h == nil {
		return api.Change{}, api.Errorf(api.NotFound, "drill %q is not running; run `meridian drill list` to see its state", id)
	}
	spec, _ := drill.DecodeSpec(h.Detail) // Drills has checked it
	detail, err := json.Marshal(drillEnd{Drill: id, Mode: spec.Mode, Cause: cause, Why: why})
	if err != nil {
		return api.Change{}, err
	}
	out, err := d.opts.Override(ctx, []intent.Command{{
		Object: h.Object, Property: h.Property, Reset: true, Drill: true, By: t.By, Reason: t.Reason, Detail: detail,
	}}, t)
	out.Kind, out.Object = "drill", "drill/"+id
	return out, err
}

// shareOf parses a percentage of clients and returns it as a fraction. An empty text
// gives 0, which means all clients.
func shareOf(text string) (float64, error) {
	if text == "" {
		return 0, nil
	}
	var percent float64
	if _, err := fmt.Sscanf(text, "%f%%", &percent); err != nil || percent <= 0 || percent > 100 {
		return 0, fmt.Errorf("share %q must be a percentage between 1%% and 100%%", text)
	}
	return percent / 100, nil
}

package journal

import (
	"cmp"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"meridian/admin"
	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/internal/catalogue"
	"meridian/internal/redact"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// MaxEvents is the number of events that a node retains.
const MaxEvents = 10_000

// catchUpTime is how long after its start, or its first plan, a node may still be learning the state
// of the cluster.
const catchUpTime = 5 * time.Second

// Options are the parameters of New.
type Options struct {
	Node      string
	Clustered bool
	Started   time.Time
	Timeline  func(now time.Time, e api.Event) // must not block
	Redactor  *redact.Redactor                 // optional
	Logger    *slog.Logger
}

// Journal holds the event log and the latest incident of each target. It is safe for
// concurrent use.
type Journal struct {
	*admin.EventLog
	opts Options

	mu          sync.Mutex
	serving     bool
	caughtUp    time.Time                                       // see catchUpTime
	transitions map[healthprobe.TargetID]healthprobe.Transition // latest transitions seen by this node's prober
	incidents   map[healthprobe.TargetID]api.Incident
	faults      map[string][]string // the kinds of the open faults, by subject

	planned map[healthprobe.TargetID]plannedTarget
}

// New returns an empty Journal.
func New(o Options) *Journal {
	return &Journal{
		EventLog:    admin.NewEventLog(fmt.Sprintf("%x", o.Started.UnixNano()), MaxEvents),
		opts:        o,
		transitions: map[healthprobe.TargetID]healthprobe.Transition{},
		incidents:   map[healthprobe.TargetID]api.Incident{},
		faults:      map[string][]string{},
		planned:     map[healthprobe.TargetID]plannedTarget{},
	}
}

// Event records an event. The text is formatted as by fmt.Sprintf.
func (j *Journal) Event(kind, subject, format string, args ...any) {
	// Plans reach the timeline through AddToTimeline, once for each version.
	j.add(api.Event{Kind: kind, Subject: subject, Text: fmt.Sprintf(format, args...)}, kind != catalogue.PlanPublished && kind != catalogue.PlanChanged)
}

// StateEvent is like Event, for a change in state that all nodes share. It is left out of the timeline
// if this node has just started, because the change may be old.
func (j *Journal) StateEvent(kind, subject, format string, args ...any) {
	j.add(api.Event{Kind: kind, Subject: subject, Text: fmt.Sprintf(format, args...)}, !j.catchingUp())
}

// Record records an event with all its fields. e.At may be zero, and applies only to the timeline.
func (j *Journal) Record(e api.Event) { j.add(e, true) }

// AddToTimeline records an event that the log has in another form. It must have a Key.
func (j *Journal) AddToTimeline(e api.Event) {
	j.opts.Timeline(time.Now(), redact.Value(j.opts.Redactor, e))
}

func (j *Journal) add(e api.Event, toTimeline bool) {
	e = redact.Value(j.opts.Redactor, e)
	e.Classify()
	j.trackFault(&e)
	logged := e
	logged.At = time.Now().UTC()
	if e.ID = j.Append(logged); toTimeline {
		j.opts.Timeline(logged.At, e)
	}
}

// Started records that the node has begun to serve.
func (j *Journal) Started(version string) {
	j.mu.Lock()
	j.serving, j.caughtUp = true, time.Now().Add(catchUpTime)
	j.mu.Unlock()
	j.Event(catalogue.NodeStarted, "node/"+j.opts.Node, "node %s has started with version %s", j.opts.Node, version)
}

// Stopping records that the node is shutting down, if it has started.
func (j *Journal) Stopping() {
	j.mu.Lock()
	serving := j.serving
	j.mu.Unlock()
	if serving {
		j.Event(catalogue.NodeStopping, "node/"+j.opts.Node, "node %s is shutting down", j.opts.Node)
	}
}

func (j *Journal) catchingUp() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return !j.serving || j.opts.Clustered && time.Now().Before(j.caughtUp)
}

// Observe records a health transition seen by this node's prober, for the incident
// timeline. It is called with the prober's lock held, so code that holds j.mu must not
// call the prober.
func (j *Journal) Observe(t healthprobe.Transition) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.transitions[t.Target] = t
}

// Published records events for the differences between two published states. prev is
// nil for the first one.
func (j *Journal) Published(prev, next *snapshot.Live) {
	j.recordOverrides(prev, next)
	if prev == nil {
		j.mu.Lock()
		j.caughtUp = time.Now().Add(catchUpTime)
		j.mu.Unlock()
		j.Event(catalogue.PlanPublished, "plan", "plan %d from %s is active (%.12s)", next.Serial, next.Source, next.Service.Hash)
		j.overrideEvents(nil, next)
		return
	}
	j.overrideEvents(prev, next)
	var changed []routing.ProfileID
	if !next.Recompiled(prev) {
		changed = next.Snapshot.Changed(prev.Snapshot)
	} else {
		j.Event(catalogue.PlanPublished, "plan", "plan %d from %s is active (%.12s)", next.Serial, next.Source, next.Service.Hash)
		j.recordRemovals(prev, next)
	}
	isNew := !j.catchingUp()
	for _, id := range next.ChangedTargets() {
		if was, is := prev.Statuses[id].Health, next.Statuses[id].Health; was != is {
			isNew = j.healthChanged(id, was, is, next, changed) || isNew
		}
	}
	for _, id := range changed {
		j.tierEvent(prev, next, id, isNew)
	}
}

// healthChanged records the event and the incident for a changed health status. isNew is false
// if the node has only learned the initial status.
// Such an event, like a target's first successful check, is in this node's log but not in the timeline.
func (j *Journal) healthChanged(id healthprobe.TargetID, from, to routing.Health, l *snapshot.Live, changed []routing.ProfileID) (isNew bool) {
	j.mu.Lock()
	t, known := j.transitions[id]
	in := api.Incident{Target: string(id), From: from.String(), To: to.String(), Verdict: l.At.UTC()}
	known = known && t.New == to && t.At.After(j.incidents[id].Verdict) // otherwise t belongs to an earlier change
	if known {
		in.Reason, in.Verdict = string(t.Reason), t.At.UTC()
		in.FirstProbe = api.Instant(t.First)
	}
	addProfiles(&in, id, l, changed)
	last, changedBefore := j.incidents[id]
	j.incidents[id] = in
	j.mu.Unlock()
	e := healthEvent(l, id, to, t, known)
	if e.Planned = j.trackPlanned(l, id, to, in.FirstProbe); e.Planned && to == routing.Down {
		e.Text += DuringPlannedWork
	} else if from == routing.Unchecked && to == routing.Down && !changedBefore {
		e.Text += "," + api.FirstHealthCheck
	}
	firstUp := from == routing.Unchecked && to == routing.Up && (!changedBefore || last.To == in.To)
	isNew = !firstUp && (known || !j.catchingUp())
	j.add(e, isNew)
	return isNew
}

// healthEvent describes a new health status. If known is true, t is the transition that this node has seen.
func healthEvent(l *snapshot.Live, id healthprobe.TargetID, to routing.Health, t healthprobe.Transition, known bool) api.Event {
	e := api.Event{Kind: "target_" + to.String(), Subject: "target/" + string(id), Text: fmt.Sprintf("%s is %s", id, to)}
	if known {
		e.Reason = cmp.Or(t.Detail, string(t.Reason))
		e.Text += ": " + e.Reason
		if to == routing.Down {
			e.Began = api.Instant(t.First)
		}
	} else if d := l.Statuses[id]; d.Up+d.Down > 0 { // the timeline takes the cause from a node that saw it
		e.Text += fmt.Sprintf(": of %s, %d voted down and %d up", api.Counted(d.Electors, "location"), d.Down, d.Up)
	}
	return e
}

// addProfiles adds the changed profiles that depend on a target to its incident.
func addProfiles(in *api.Incident, id healthprobe.TargetID, l *snapshot.Live, changed []routing.ProfileID) {
	if ttl, affected := l.DependentProfiles(id, changed); len(affected) > 0 {
		in.Profiles = affected
		in.FirstChangedAnswer = api.Instant(l.At)
		in.CachesExpire = api.Instant(l.At.Add(time.Duration(ttl) * time.Second))
	}
}

// tierEvent records an event if a profile's answers now come from a different tier.
func (j *Journal) tierEvent(prev, next *snapshot.Live, id routing.ProfileID, toTimeline bool) {
	was, is := prev.Snapshot.ProfileTier(id), next.Snapshot.ProfileTier(id)
	if was == is {
		return
	}
	name := next.Snapshot.Plan().Profiles[id].Name
	text := fmt.Sprintf("profile %s now returns %s (previously %s)", name, describeTier(is), describeTier(was))
	e := api.Event{Kind: "profile_" + ServingOf(is), Subject: "profile/" + string(name), Text: text}
	e.Planned = next.Snapshot.ProfileSwitch(id) == routing.Off ||
		prev.Snapshot.ProfileSwitch(id) == routing.Off && is == routing.TierAvailable
	j.add(e, toTimeline)
}

// describeTier describes the answers of a profile whose best endpoints are in tier t.
func describeTier(t routing.Tier) string {
	switch t {
	case routing.TierOff:
		return "no DNS records"
	case routing.TierDegraded:
		return "unhealthy endpoints as a last resort"
	case routing.TierDrill:
		return "drained endpoints as a last resort"
	default:
		return "healthy endpoints"
	}
}

// Incident returns the timeline of a target's latest health change, or nil if there is
// none.
func (j *Journal) Incident(id healthprobe.TargetID) *api.Incident {
	j.mu.Lock()
	defer j.mu.Unlock()
	in, ok := j.incidents[id]
	if !ok {
		return nil
	}
	return &in
}

// overrideEvents records new holds, new conflicts and changed settings.
func (j *Journal) overrideEvents(prev, next *snapshot.Live) {
	was := &intent.Outcome{}
	if prev != nil {
		was = prev.Outcome
	}
	j.holdAndConflictEvents(was, next.Outcome)
	j.settingEvents(was, next, prev == nil)
}

// holdAndConflictEvents records the holds and conflicts that are new.
func (j *Journal) holdAndConflictEvents(was, is *intent.Outcome) {
	for _, h := range is.Holds {
		if !safety.HasHold(was, &h) {
			j.StateEvent(catalogue.IntentHeld, string(h.Object), "the override of %s on %s by %s is on hold: %s", h.Property, h.Object, api.DescribeCaller(h.By), h.Why)
		}
	}
	for _, c := range is.Conflicts {
		if !slices.ContainsFunc(was.Conflicts, func(o intent.Conflict) bool { return o.Key == c.Key && slices.Equal(o.IDs, c.IDs) }) {
			j.StateEvent(catalogue.IntentConflict, string(c.Object), "%s of %s was set to different values at the same time; the value that disables it wins: %s", c.Property, c.Object, FormatValues(c.Values))
		}
	}
}

// settingEvents records the settings whose effective value has changed. On the first
// publish it records only those that an operator has overridden.
func (j *Journal) settingEvents(was *intent.Outcome, next *snapshot.Live, first bool) {
	is := next.Outcome
	for t, e := range is.Effective {
		former := was.Effective[t]
		if ramp, _ := e.By.Ramp(); (EffectiveText(&e) != EffectiveText(&former) || ramp.Ended && ByWhom(e.By) != ByWhom(former.By)) && (!first || e.By != nil) {
			j.settingEvent(t, EffectiveText(&e), e.DecidingOverride(), isDelayedEffect(was, &e, &former) && !j.catchingUp())
		}
	}
	for t, former := range was.Effective {
		if _, stays := is.Effective[t]; stays {
			continue
		}
		if plan, known := next.PlanText(t); known && plan != EffectiveText(&former) {
			j.settingEvent(t, plan, nil, false)
		}
	}
}

// isDelayedEffect reports whether an existing override has changed a setting, because its ramp took a
// step or it is no longer on hold. Other changes reach the timeline through recordOverrides.
func isDelayedEffect(was *intent.Outcome, e, former *intent.Effective) bool {
	if e.By == nil || e.Text == former.Text {
		return false
	}
	return former.By != nil && former.By.ID == e.By.ID || slices.ContainsFunc(was.Holds, func(h intent.Hold) bool { return h.ID == e.By.ID })
}

// settingEvent records and logs the new value of a setting. by is nil if no override sets it.
// Every node logs the change, whereas only the node that got the request writes an audit entry.
func (j *Journal) settingEvent(t intent.Target, value string, by *intent.Held, toTimeline bool) {
	text := settingText(t, value, by)
	e := api.Event{Kind: catalogue.Switched, Subject: string(t.Object), Text: text}
	logged := DescribeDefault(t.Property, value)
	if by != nil {
		logged, e.By, e.Reason = value+ByWhom(by), by.By, by.Reason
	}
	j.add(e, toTimeline)
	j.opts.Logger.Info("setting changed", "object", string(t.Object), "setting", string(t.Property), "value", logged, "summary", text)
}

// valueText describes the value of a setting.
func valueText(t intent.Target, value string) string {
	name := string(t.Object)
	if profile, location, ok := t.Object.ProfileLocation(); ok {
		name = "location/" + location + " (profile " + profile + ")"
	}
	text := snapshot.DescribeSetting(name, t.Property, value)
	if t.Property.Sheds() {
		shed, _ := strconv.Atoi(value)
		text = fmt.Sprintf("%s is set to receive %.3g%% of its clients", strings.Replace(name, "/", " ", 1), 100-100*float64(shed)/routing.Slots)
	}
	return text
}

// settingText describes the new value of a setting and its author.
func settingText(t intent.Target, value string, by *intent.Held) string {
	text := valueText(t, value)
	if by != nil || t.Property.InDocument() {
		return text + ByWhom(by)
	}
	return text
}

// DescribeDefault describes the value of a setting that has no override.
func DescribeDefault(p intent.Property, plan string) string {
	switch {
	case plan != "":
		return plan + ", as set in the plan"
	case p == intent.Breaker:
		return "controlled by its circuit breaker rule"
	}
	return "determined by health checks"
}

// FormatValues formats the conflicting values of one setting, with their authors.
func FormatValues(values []intent.Value) string {
	var parts []string
	for _, v := range values {
		text := v.Text
		if v.Clear {
			text = "cleared"
		}
		parts = append(parts, text+" by "+api.DescribeCaller(v.By)+" ("+v.ID.String()+")")
	}
	return strings.Join(parts, ", ")
}

// ServingOf returns the API's name for the serving state of a profile in tier t.
func ServingOf(t routing.Tier) string {
	switch t {
	case routing.TierAvailable:
		return "available"
	case routing.TierDrill:
		return "drill"
	case routing.TierDegraded:
		return "bestEffort"
	default:
		return "off"
	}
}

// EffectiveText returns the effective value of a setting, taking drills into account.
func EffectiveText(e *intent.Effective) string {
	if e.Drill != nil && !e.Drill.Property.Sheds() {
		return snapshot.True
	}
	return e.Text
}

// ByWhom returns a suffix that names the author of an override, or the plan if h is nil.
func ByWhom(h *intent.Held) string {
	if h == nil {
		return ", as set in the plan"
	}
	return Attribution(h.By, h.Reason)
}

// Attribution returns the end of a sentence that names the author of a change, and the reason if there is one.
func Attribution(by, reason string) string {
	if reason == "" {
		return ", by " + api.DescribeCaller(by)
	}
	return ", by " + api.DescribeCaller(by) + ": " + reason
}

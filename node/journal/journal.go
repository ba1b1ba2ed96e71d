package journal

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"meridian/admin"
	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/node/current"
	"meridian/routing"
)

// MaxEvents is how many events the node keeps.
const MaxEvents = 10_000

// Journal records what happened: events, and for each target the timeline of
// its last change.
type Journal struct {
	*admin.EventLog
	log *slog.Logger

	mu          sync.Mutex
	transitions map[healthprobe.TargetID]healthprobe.Transition // of this node's own prober
	incidents   map[healthprobe.TargetID]api.Incident
}

func New(start time.Time, log *slog.Logger) (*Journal, error) {
	events, err := admin.NewEventLog(fmt.Sprintf("%x", start.UnixNano()), MaxEvents)
	return &Journal{
		EventLog:    events,
		log:         log,
		transitions: map[healthprobe.TargetID]healthprobe.Transition{},
		incidents:   map[healthprobe.TargetID]api.Incident{},
	}, err
}

func (j *Journal) Event(kind, subject, format string, args ...any) {
	j.Append(api.Event{At: time.Now().UTC(), Kind: kind, Subject: subject, Text: fmt.Sprintf(format, args...)})
}

// Observe keeps a changed verdict of this node's prober for the timeline. It runs under
// the prober's lock, so nothing that holds mu may call the prober.
func (j *Journal) Observe(t healthprobe.Transition) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.transitions[t.Target] = t
}

// Published records what a publish changed.
func (j *Journal) Published(prev, next *current.Live) {
	if prev == nil {
		j.Event("plan_published", "plan", "plan %d of %s is in service (%.12s)", next.Serial, next.Source, next.Service.Hash)
		j.orderEvents(nil, next)
		return
	}
	j.orderEvents(prev, next)
	var changed []routing.ProfileID
	if !next.Recompiled(prev) {
		changed = next.Snapshot.Changed(prev.Snapshot)
	} else {
		j.Event("plan_published", "plan", "plan %d of %s is in service (%.12s)", next.Serial, next.Source, next.Service.Hash)
	}
	for _, id := range next.NewlyRuled() {
		if was, is := prev.Verdicts[id].Health, next.Verdicts[id].Health; was != is {
			j.turned(id, was, is, next, changed)
		}
	}
	for _, id := range changed {
		j.tierEvent(prev, next, id)
	}
}

// turned records a changed verdict with its timeline.
func (j *Journal) turned(id healthprobe.TargetID, from, to routing.Health, l *current.Live, changed []routing.ProfileID) {
	j.mu.Lock()
	t, known := j.transitions[id]
	in := api.Incident{Target: string(id), From: from.String(), To: to.String(), Verdict: l.At.UTC()}
	known = known && t.New == to && t.At.After(j.incidents[id].Verdict) // else it belongs to an earlier change
	if known {
		in.Reason, in.Verdict = string(t.Reason), t.At.UTC()
		in.FirstProbe = api.Instant(t.First)
	}
	if ttl, affected := l.Concerned(id, changed); len(affected) > 0 {
		in.Profiles = affected
		in.FirstChangedAnswer = api.Instant(l.At)
		in.CachesExpire = api.Instant(l.At.Add(time.Duration(ttl) * time.Second))
	}
	j.incidents[id] = in
	j.mu.Unlock()
	detail := ""
	if known {
		detail = ": " + t.Detail
	}
	j.Event("target_"+to.String(), "target/"+string(id), "%s is %s%s", id, to, detail)
}

// tierEvent records that a profile now answers endpoints of another tier.
func (j *Journal) tierEvent(prev, next *current.Live, id routing.ProfileID) {
	was, is := prev.Snapshot.ProfileTier(id), next.Snapshot.ProfileTier(id)
	if was == is {
		return
	}
	name := next.Snapshot.Plan().Profiles[id].Name
	j.Event("profile_"+ServingOf(is), "profile/"+string(name), "%s now answers endpoints of tier %s, before it was %s", name, is, was)
}

// Incident returns the timeline of a target's last change.
func (j *Journal) Incident(id healthprobe.TargetID) *api.Incident {
	j.mu.Lock()
	defer j.mu.Unlock()
	in, ok := j.incidents[id]
	if !ok {
		return nil
	}
	return &in
}

// orderEvents records what a publish changed of holds, conflicts and switches.
func (j *Journal) orderEvents(prev, next *current.Live) {
	first := prev == nil
	was := &intent.Outcome{}
	if !first {
		was = prev.Outcome
	}
	j.disputed(was, next.Outcome)
	j.switched(was, next, first)
}

// disputed records new holds and conflicts.
func (j *Journal) disputed(was, is *intent.Outcome) {
	for _, h := range is.Holds {
		if !current.HeldIn(was, &h) {
			j.Event("intent_held", string(h.Object), "%s of %s by %s is held: %s", h.Property, h.Object, h.By, h.Why)
		}
	}
	for _, c := range is.Conflicts {
		if !slices.ContainsFunc(was.Conflicts, func(o intent.Conflict) bool { return o.Key == c.Key && slices.Equal(o.IDs, c.IDs) }) {
			j.Event("intent_conflict", string(c.Object), "%s of %s was set to different values at the same time, off wins: %s", c.Property, c.Object, Spell(c.Values))
		}
	}
}

// switched records which settings in force have changed; at the first publish
// only those set by operators.
func (j *Journal) switched(was *intent.Outcome, next *current.Live, first bool) {
	is := next.Outcome
	for t, e := range is.Effective {
		former := was.Effective[t]
		if EffectiveText(&e) != EffectiveText(&former) && (!first || e.By != nil) {
			j.set(t, EffectiveText(&e)+ByWhom(Counting(&e)))
		}
	}
	for t, former := range was.Effective {
		if _, stays := is.Effective[t]; stays {
			continue
		}
		if plan, known := next.PlanText(t); known && plan != EffectiveText(&former) {
			j.set(t, Unordered(t.Property, plan))
		}
	}
}

// set records and logs the new value of a setting, with its origin.
func (j *Journal) set(t intent.Target, value string) {
	j.Event("switched", string(t.Object), "%s of %s is %s", t.Property, t.Object, value)
	j.log.Info("setting changed", "object", string(t.Object), "setting", string(t.Property), "value", value)
}

// Unordered describes what is in force without an operator's order.
func Unordered(p intent.Property, plan string) string {
	switch {
	case plan != "":
		return plan + ", as the plan says"
	case p == intent.Breaker:
		return "what its rule makes it"
	}
	return "what probes find"
}

// Spell lists values of one key.
func Spell(values []intent.Value) string {
	var parts []string
	for _, v := range values {
		text := v.Text
		if v.Clear {
			text = "nothing"
		}
		parts = append(parts, text+" by "+v.By+" ("+v.ID.String()+")")
	}
	return strings.Join(parts, ", ")
}

// ServingOf names what a profile of a tier answers.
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

// Counting returns the order in force; nil: there is none, and the plan
// decides.
func Counting(e *intent.Effective) *intent.Held {
	if e.Drill != nil && (e.By == nil || !e.By.Property.Off(e.Text)) {
		return e.Drill
	}
	return e.By
}

// EffectiveText is the setting in force, drills included.
func EffectiveText(e *intent.Effective) string {
	if e.Drill != nil && e.Drill.Property == intent.DisableGateway {
		return current.True
	}
	return e.Text
}

func ByWhom(h *intent.Held) string {
	switch {
	case h == nil:
		return ", as the plan says"
	case h.Reason != "":
		return ", by " + h.By + ": " + h.Reason
	default:
		return ", by " + h.By
	}
}

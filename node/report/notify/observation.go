package notify

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/healthprobe"
	"meridian/internal/text/duration"
	"meridian/node/state/snapshot"
)

// resultDelay is how long after a drill ends its result is announced. Clients that arrive
// late also count towards the result.
const resultDelay = 100 * time.Second

// observation is the current state, which compare checks against the record.
type observation struct {
	now       time.Time
	polled    time.Time // when this node last looked for problems
	plan      plan
	overrides []overrideChange
	drills    []api.Drill       // newest first
	problems  []problem         // worst first; poll replaces them with their causes
	joins     map[string]string // the open incident that a new problem belongs to, by its key
	absorbed  map[string]bool   // the keys of causes that have become part of a failing service
}

type plan struct {
	serial uint32
	text   string
}

// overrideChange describes an override that was set, cleared or has expired.
type overrideChange struct {
	id, subject, location, text string
	at                          time.Time
}

// problem is a problem that status reports.
type problem struct {
	api.Problem
	location   string // empty if it is not specific to one location
	transient  bool   // too recent to be announced
	ownSubject string // of a problem that only one node has; Subject includes the node

	// These fields are set if it stands for a cause.
	cause, summary   string
	waits            bool // it is not announced yet, whatever its severity
	verdicts, others bool // the categories of its problems
	outages          int  // see Notice
}

// key identifies a problem.
func (p *problem) key() string {
	return (&Notice{Kind: p.Code, Subject: p.Subject, Cause: p.cause}).key()
}

// original returns the problem as a status lists it.
func (p *problem) original() api.Problem {
	out := p.Problem
	out.Subject = cmp.Or(p.ownSubject, p.Subject)
	return out
}

// snapshot reads the state that notifications are about.
func (n *Notifier) snapshot(ctx context.Context, l *snapshot.Live, now time.Time) (*observation, error) {
	found := n.opts.Findings()
	out := &observation{now: now, polled: now.Add(-found.Age), plan: n.plan(l), overrides: overrideChanges(l)}
	out.problems = n.clusterProblems(ctx, l, found, now)
	n.markTransient(out)
	drills, err := n.opts.Drills(ctx, math.MaxInt)
	if err != nil {
		return nil, err
	}
	out.drills = drills.Drills
	for i := range out.drills {
		d := &out.drills[i]
		// The result is announced only in this window: before it a missing log may still
		// arrive, and after it the result is no longer news.
		if d.Hypothesis == nil || d.Ended == nil || now.Sub(*d.Ended) <= resultDelay || now.Sub(*d.Ended) >= 2*resultDelay {
			d.Verdict = ""
		}
	}
	return out, nil
}

// markTransient marks the warnings that have not persisted long enough to be announced.
func (n *Notifier) markTransient(s *observation) {
	seen := map[string]time.Time{}
	for i := range s.problems {
		p := &s.problems[i]
		key := p.key()
		since := cmp.Or(n.seen[key], s.now)
		seen[key] = since
		p.transient = p.Severity != critical && categoryOf(p.Code) == configs.AboutProblems && s.now.Sub(since) < n.opts.Timing.Warning
	}
	n.seen = seen
}

// plan describes the active plan.
func (n *Notifier) plan(l *snapshot.Live) plan {
	out := plan{l.Serial, fmt.Sprintf("plan %d was applied", l.Serial)}
	if head, known := n.opts.Heads.Newest(); known && head.Hash == l.Service.Hash {
		out.text += " by " + api.DescribeCaller(head.By) + because(head.Reason)
	}
	return out
}

// locate returns the location of a problem's subject, or "" if it has none.
func locate(l *snapshot.Live, places map[string]string, subject string) string {
	kind, name, _ := strings.Cut(subject, "/")
	switch kind {
	case "location":
		return name
	case "profileLocation":
		_, rest, _ := strings.Cut(name, "/")
		location, _, _ := strings.Cut(rest, "/")
		return location
	case "node":
		return places[subject]
	case "target":
		if m := l.Index.Monitor[healthprobe.TargetID(name)]; m != nil {
			return string(m.Location)
		}
	}
	return ""
}

// overrideChanges lists the overrides that operators have set, and the expiry of
// temporary ones. Drills and scaling are announced separately.
func overrideChanges(l *snapshot.Live) (out []overrideChange) {
	type part struct {
		id intent.ID
		of intent.Object
	}
	more := map[part]bool{} // commands that change more than an object's traffic share
	for i := range l.Overrides {
		if h := &l.Overrides[i]; !h.Property.Sheds() {
			more[part{h.ID, h.Object}] = true
		}
	}
	for i := range l.Overrides {
		h := &l.Overrides[i]
		scaling := slices.Contains([]intent.Property{intent.Units, intent.RemovedUnits}, h.Property)
		if h.Layer == intent.Drill || scaling || h.Clear && h.Property.Sheds() && more[part{h.ID, h.Object}] {
			continue
		}
		o := overrideChange{id: h.ID.String() + " " + h.Key.String(), subject: string(h.Object), at: h.ID.Time.Wall()}
		var name string
		name, o.location = describeObject(h.Object)
		text := h.Text
		if h.Clear {
			text = l.Outcome.At(h.Target()).Text
		}
		o.text = snapshot.DescribeSetting(name, h.Property, text)
		if h.For > 0 && !h.Clear {
			o.text += " for " + duration.Short(h.For)
		}
		o.text += ", by " + api.DescribeCaller(h.By) + because(h.Reason)
		out = append(out, o)
		if h.Ended() && !h.Clear {
			o.id, o.at = o.id+" ended", o.at.Add(h.For)
			o.text = snapshot.DescribeSetting(name, h.Property, l.Outcome.At(h.Target()).Text) + fmt.Sprintf(" because the override set by %s has expired", api.DescribeCaller(h.By))
			out = append(out, o)
		}
	}
	return out
}

// describeObject returns the name of an object in notifications, and its location if it has one.
func describeObject(o intent.Object) (name, location string) {
	if profile, location, ok := o.ProfileLocation(); ok {
		return "profile " + profile + " in " + location, location
	}
	if o.Kind() == "location" {
		return o.Name(), o.Name()
	}
	return string(o), ""
}

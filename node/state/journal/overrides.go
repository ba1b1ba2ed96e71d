package journal

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/node/state/snapshot"
)

// command identifies the values that one command has written for one object.
type command struct {
	id     intent.ID
	object intent.Object
}

func (c command) key() string { return c.id.String() + "/" + string(c.object) }

// commandsOf groups the stored overrides. Drills are left out, because they have their own events.
func commandsOf(l *snapshot.Live) map[command][]*intent.Held {
	if l == nil {
		return nil
	}
	out := map[command][]*intent.Held{}
	for i := range l.Overrides {
		if h := &l.Overrides[i]; h.Layer != intent.Drill {
			c := command{h.ID, h.Object}
			out[c] = append(out[c], h)
		}
	}
	return out
}

// recordOverrides adds the overrides that were set, cleared or have expired to the timeline. The
// key and the time of each event come from the stored value, so they are the same whenever a node
// learns of it. prev may be nil.
func (j *Journal) recordOverrides(prev, next *snapshot.Live) {
	same := func(a, b intent.Held) bool { return a.ID == b.ID && a.Key == b.Key && a.Ended() == b.Ended() }
	if prev != nil && slices.EqualFunc(prev.Overrides, next.Overrides, same) {
		return
	}
	before, after := commandsOf(prev), commandsOf(next)
	for c, values := range after {
		if before[c] == nil {
			h := values[0]
			j.AddToTimeline(api.Event{
				Key: c.key(), At: c.id.Time.Wall(), Kind: catalogue.Switched, Subject: string(c.object), Text: commandText(values, next), By: h.By, Reason: h.Reason,
			})
		}
		if i := slices.IndexFunc(values, (*intent.Held).Ended); i >= 0 && !slices.ContainsFunc(before[c], (*intent.Held).Ended) {
			j.recordExpiry(c, values[i], next)
		}
	}
}

func (j *Journal) recordExpiry(c command, h *intent.Held, l *snapshot.Live) {
	if h.Clear || slices.ContainsFunc(l.Overrides, func(o intent.Held) bool { return o.Displaces(h.Value) }) {
		return
	}
	j.AddToTimeline(api.Event{
		Key: c.key() + "/expired", At: c.id.Time.Wall().Add(h.For), Kind: catalogue.Switched, Subject: string(c.object), By: h.By, Reason: h.Reason,
		Text: presentText(h.Target(), l) + ", after the expiry of the override" + strings.TrimPrefix(ByWhom(h), ","),
	})
}

// commandText describes the values that a command has set or, if there are none, cleared.
func commandText(values []*intent.Held, l *snapshot.Live) string {
	slices.SortFunc(values, func(a, b *intent.Held) int { return cmp.Compare(a.Property, b.Property) })
	var set []string
	for _, h := range values {
		if h.Clear {
			continue
		}
		text := valueText(h.Target(), h.Text)
		if h.For > 0 {
			text += " for " + h.For.String()
		}
		set = append(set, text)
	}
	h := values[0]
	if len(set) == 0 {
		return presentText(h.Target(), l) + ", after the override was cleared" + strings.TrimPrefix(ByWhom(h), ",")
	}
	return strings.Join(set, ", and ") + ByWhom(h)
}

// OverrideText describes an override with its end and its author. elapsed is the time since its age was taken.
func OverrideText(h *intent.Held, elapsed time.Duration) string {
	text := valueText(h.Target(), h.Text)
	if h.Layer == intent.Drill {
		text += " in a drill"
	}
	if ramp, _ := h.Ramp(); ramp.Over > 0 && !ramp.Ended {
		return text + " in a gradual return" + ByWhom(h)
	}
	if h.For == 0 {
		return text + " until further notice" + ByWhom(h)
	}
	return text + " for another " + max(0, h.Left()-elapsed).Round(time.Second).String() + ByWhom(h)
}

// presentText describes the effective value of a setting, apart from drills.
func presentText(t intent.Target, l *snapshot.Live) string {
	if e := l.Outcome.Effective[t]; e.By != nil {
		return valueText(t, e.Text)
	}
	plan, _ := l.PlanText(t)
	return settingText(t, plan, nil)
}

package scaling

import (
	"encoding/json"
	"strconv"
	"strings"
	"time"
	"unicode"

	"meridian/cluster/intent"
	"meridian/internal/autoscale"
	"meridian/node/current"
	"meridian/node/replica"
	"meridian/routing"
)

const (
	maxChanges = 50  // of a location that are remembered
	maxWhy     = 120 // bytes of a reason that is remembered
)

// change is a past change of the number of units.
type change struct {
	At   time.Time `json:"at"`
	From int       `json:"from"`
	To   int       `json:"to"`
	By   string    `json:"by"`
	Why  string    `json:"why,omitempty"`

	Replaced bool `json:"replaced,omitempty"` // by a later order, before it was carried out
}

// detail is what an order carries beside the number, for the next evaluation.
type detail struct {
	From int `json:"from"` // units before it
	cooldowns
	Earlier []change `json:"earlier,omitempty"` // changes before this one, newest first
}

// cooldowns is the state of the rules, relative to the time of an order.
type cooldowns struct {
	// SinceAction is the time from the last action of a rule to the order. It is nil
	// in orders of older nodes.
	SinceAction *time.Duration `json:"sinceAction,omitempty"`
	// Cooldown is what remains of the cooldown of the rule that acted last. Only older
	// nodes use it, and apply it to all rules.
	Cooldown time.Duration `json:"cooldown,omitempty"`
}

// ordered is the latest order for the units of a location.
type ordered struct {
	intent.Held
	detail
	to int
	at time.Time // when it was given, by this node's clock
}

// orderFor returns the latest order for a location; nil if there was none.
func orderFor(l *current.Live, location routing.LocationName) *ordered {
	e := l.Outcome.At(intent.Target{Object: intent.LocationObject(string(location)), Property: intent.Units})
	h := e.Layers[intent.Standing]
	if h == nil {
		return nil
	}
	o := &ordered{Held: *h, at: l.Folded.Add(-h.Age)}
	o.to, _ = strconv.Atoi(h.Text) // validated by intent
	_ = json.Unmarshal(h.Detail, &o.detail)
	return o
}

// id returns the order's id; the zero id without an order.
func (o *ordered) id() (id intent.ID) {
	if o != nil {
		id = o.ID
	}
	return id
}

// origin says who gave the order, and the reason if there is one.
func (o *ordered) origin() string {
	if o.Reason == "" {
		return o.By
	}
	return o.By + ": " + o.Reason
}

// state returns the state of the rules after this order.
func (o *ordered) state() autoscale.State {
	switch {
	case o == nil:
		return autoscale.State{}
	case o.SinceAction != nil:
		return autoscale.State{LastAction: o.at.Add(-*o.SinceAction)}
	}
	for _, c := range o.changes() {
		if c.byRule() {
			return autoscale.State{LastAction: o.timeOf(c)}
		}
	}
	return autoscale.State{}
}

// byRule reports whether a change that an older node recorded was made by a rule,
// and not by a person, a limit or the default for missing metrics.
func (c change) byRule() bool {
	return c.By == byRules && !strings.Contains(c.Why, ": that is the m") && !strings.Contains(c.Why, " is missing, as ")
}

// timeOf returns the time of one of the order's changes by this node's clock.
func (o *ordered) timeOf(c change) time.Time { return o.at.Add(c.At.Sub(o.ID.Time.Wall())) }

// nextCooldowns returns the cooldowns for an order that follows this one. rule is the
// rule that causes it; with nil, the running cooldowns continue.
func (o *ordered) nextCooldowns(rule *autoscale.Rule, now time.Time) cooldowns {
	if rule != nil {
		return cooldowns{SinceAction: new(time.Duration), Cooldown: rule.Action.Cooldown}
	}
	since := min(now.Sub(o.state().LastAction), autoscale.MaxCooldown)
	out := cooldowns{SinceAction: &since}
	if o != nil {
		out.Cooldown = max(0, o.at.Add(o.Cooldown).Sub(now))
	}
	return out
}

// changes lists the changes up to this order, newest first.
func (o *ordered) changes() []change {
	if o == nil {
		return nil
	}
	latest := change{At: o.ID.Time.Wall().UTC(), From: o.From, To: o.to, By: o.By, Why: replica.Cut(o.Reason, maxWhy)}
	return append([]change{latest}, o.Earlier...)
}

// past lists the changes before an order that follows this one. If this one is open,
// it is replaced.
func (o *ordered) past(open bool) []change {
	all := o.changes()
	if len(all) > 0 {
		all[0].Replaced = open
	}
	return all
}

// command orders a number of units after earlier changes.
func command(location routing.LocationName, from, to int, c cooldowns, by, why string, earlier []change) (intent.Command, error) {
	d := detail{From: from, cooldowns: c, Earlier: earlier}
	d.Earlier = d.Earlier[:min(len(d.Earlier), maxChanges-1)]
	data, err := json.Marshal(d)
	for err == nil && len(data) > intent.MaxDetail && len(d.Earlier) > 0 {
		d.Earlier = d.Earlier[:len(d.Earlier)*3/4]
		data, err = json.Marshal(d)
	}
	return intent.Command{
		Object: intent.LocationObject(string(location)), Property: intent.Units, Text: strconv.Itoa(to), By: by, Reason: why, Detail: data,
	}, err
}

// sentence makes a text of rules one that an order accepts as its reason.
func sentence(text string) string {
	printable := strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, strings.ToValidUTF8(text, "?"))
	return replica.Cut(printable, intent.MaxReason)
}

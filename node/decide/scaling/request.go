package scaling

import (
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/autoscale"
	"meridian/internal/text/printable"
	"meridian/internal/text/shorten"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const (
	maxChanges = 50  // maximum length of a location's scaling history
	maxWhy     = 120 // maximum length of a reason in the history, in bytes
)

// change is an entry in a location's scaling history.
type change struct {
	At   time.Time `json:"at"`
	From int       `json:"from"`
	To   int       `json:"to"`
	By   string    `json:"by"`
	Why  string    `json:"why,omitempty"`

	Replaced bool `json:"replaced,omitempty"` // a later request replaced it before it was executed
}

// detail is the state that is stored with a request, for the next evaluation.
type detail struct {
	From int `json:"from"` // the number of units before the request
	cooldowns
	Earlier []change `json:"earlier,omitempty"` // the earlier changes, newest first
}

// cooldowns is the state of the rules, relative to the time of a request.
type cooldowns struct {
	// SinceAction is the time from the last action of a rule to the request. It is nil in
	// requests that older releases stored.
	SinceAction *time.Duration `json:"sinceAction,omitempty"`
	// Reservation is set if the location has units that were added for a drill.
	Reservation *reservation `json:"reservation,omitempty"`
}

// request is the latest scaling request for a location.
type request struct {
	intent.Held
	detail
	to int
	at time.Time // when the request was made, by this node's clock
}

// latestRequest returns the latest scaling request for a location, or nil if there has
// been none.
func latestRequest(l *snapshot.Live, location routing.LocationName) *request {
	e := l.Outcome.At(intent.Target{Object: intent.LocationObject(string(location)), Property: intent.Units})
	h := e.Layers[intent.Standing]
	if h == nil {
		return nil
	}
	o := &request{Held: *h, at: l.Folded.Add(-h.Age)}
	o.to, _ = strconv.Atoi(h.Text) // validated by intent
	_ = json.Unmarshal(h.Detail, &o.detail)
	return o
}

// id returns the ID of the request, or the zero ID if o is nil.
func (o *request) id() (id intent.ID) {
	if o != nil {
		id = o.ID
	}
	return id
}

// origin returns the author of the request, followed by the reason if there is one.
func (o *request) origin() string {
	if o.Reason == "" {
		return api.DescribeCaller(o.By)
	}
	return api.DescribeCaller(o.By) + ": " + o.Reason
}

// state returns the state of the rules after this request.
func (o *request) state() autoscale.State {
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

// byRule reports whether a change that an older version recorded was made by a rule,
// and not by an operator, a limit or the default for missing metrics. The phrases are
// the ones that older versions wrote, and must not be reworded.
func (c change) byRule() bool {
	return c.By == byRules && !strings.Contains(c.Why, ": that is the m") && !strings.Contains(c.Why, " is missing, as ")
}

// timeOf returns the time of a change in the request's history, by this node's clock.
func (o *request) timeOf(c change) time.Time { return o.at.Add(c.At.Sub(o.ID.Time.Wall())) }

// nextCooldowns returns the cooldowns for the request that follows this one. rule is
// the rule that causes the new request. If it is nil, the running cooldowns continue.
func (o *request) nextCooldowns(rule *autoscale.Rule, now time.Time) cooldowns {
	if rule != nil {
		return cooldowns{SinceAction: new(time.Duration)}
	}
	since := min(now.Sub(o.state().LastAction), autoscale.MaxCooldown)
	return cooldowns{SinceAction: &since}
}

// changes returns the history up to and including this request, newest first.
func (o *request) changes() []change {
	if o == nil {
		return nil
	}
	latest := change{At: o.ID.Time.Wall().UTC(), From: o.From, To: o.to, By: o.By, Why: shorten.To(o.Reason, maxWhy)}
	return append([]change{latest}, o.Earlier...)
}

// history returns the history to store with the request that follows this one. If this
// request is still pending, it is marked as replaced.
func (o *request) history(open bool) []change {
	all := o.changes()
	if len(all) > 0 {
		all[0].Replaced = open
	}
	return all
}

// command builds the override for a scaling request. It shortens the history to fit.
func command(location routing.LocationName, from, to int, c cooldowns, by, why string, earlier []change) (intent.Command, error) {
	d := detail{From: from, cooldowns: c, Earlier: earlier[:min(len(earlier), maxChanges-1)]}
	data, err := json.Marshal(d)
	for err == nil && len(data) > intent.MaxDetail && len(d.Earlier) > 0 {
		d.Earlier = d.Earlier[:len(d.Earlier)*3/4]
		data, err = json.Marshal(d)
	}
	return intent.Command{
		Object: intent.LocationObject(string(location)), Property: intent.Units, Text: strconv.Itoa(to), By: by, Reason: why, Detail: data,
	}, err
}

// sanitizeReason makes a text valid as the reason of an override, by replacing
// unprintable characters and truncating it.
func sanitizeReason(text string) string {
	plain := strings.Map(func(r rune) rune {
		if printable.Rune(r) {
			return r
		}
		return ' '
	}, strings.ToValidUTF8(text, "?"))
	return shorten.To(plain, intent.MaxReason)
}

package notify

import (
	"maps"
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/text/shorten"
)

// drops summarizes the messages that a receiver will never get. Unlike a failure, it is
// not cleared when the receiver accepts a later message.
type drops struct {
	Count  int       `json:"count"`
	Last   time.Time `json:"last"`
	Text   string    `json:"text"`   // start of the last dropped message
	Reason string    `json:"reason"` // why it was dropped
}

// maxDropText limits Text and Reason, in bytes.
const maxDropText = 120

// drop records in r that a receiver will not get a message or a part of it, and reports
// it in the log, the journal and the metrics. text is what the receiver misses.
func (n *Notifier) drop(r *record, receiver, id, text, reason string) {
	now := time.Now()
	maps.DeleteFunc(r.Dropped, func(_ string, d drops) bool { return now.Sub(d.Last) >= failureRetention })
	if r.Dropped == nil {
		r.Dropped = map[string]drops{}
	}
	r.Dropped[receiver] = drops{r.Dropped[receiver].Count + 1, now, shorten.To(text, maxDropText), shorten.To(reason, maxDropText)}

	text = shorten.To(text, maxText)
	n.dropped.Inc()
	n.opts.Logger.Warn("notification dropped", "notification", id, "receiver", receiver, "text", text, "reason", reason)
	n.opts.Event(catalogue.NotificationFailed, subjectOf(receiver), "a message for %s was dropped (%s): %s", receiver, reason, text)
}

// recentDrops returns the drops of a receiver if the last one is recent enough to be shown.
// The warning therefore ends failureRetention after the last drop, unless a successful test clears it sooner.
func (m *record) recentDrops(receiver string, now time.Time) (d drops, ok bool) {
	d, ok = m.Dropped[receiver]
	return d, ok && now.Sub(d.Last) < failureRetention
}

// problem describes the drops of a receiver for status.
func (d drops) problem(receiver string) api.Problem {
	return api.NewProblem(catalogue.NotificationDropped, subjectOf(receiver),
		"%s missed %s, most recently %q (%s); to clear this warning, run: meridian notify test %s",
		receiver, api.Counted(d.Count, "message"), d.Text, d.Reason, receiver).From(api.Instant(d.Last))
}

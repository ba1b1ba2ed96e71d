package notify

import (
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/internal/network/outgoing"
	"meridian/internal/text/shorten"
	"meridian/internal/text/textfile"
	"meridian/routing"
)

// subscribes reports whether a receiver should get a notice.
func subscribes(to *configs.Notification, n *Notice) bool {
	if n.Subject == subjectOf(to.Name) { // a receiver is not notified of its own failure
		return false
	}
	if n.Kind == incidentClosed { // the category of its problems is no longer known
		return slices.Contains(to.Events, configs.AboutProblems) || slices.Contains(to.Events, configs.AboutVerdicts)
	}
	here := to.Locations == nil || n.Location == "" || slices.ContainsFunc(to.Locations, func(l routing.LocationName) bool { return string(l) == n.Location })
	return here && (slices.Contains(to.Events, n.Event) || n.Mixed && slices.Contains(to.Events, configs.AboutProblems))
}

// subjectOf returns the subject of problems with a receiver.
func subjectOf(name string) string { return "notification/" + name }

// part returns the notices of a message that a receiver subscribes to.
func (m *Message) part(to *configs.Notification) (out []Notice) {
	for i := range m.Notices {
		if subscribes(to, &m.Notices[i]) {
			out = append(out, m.Notices[i])
		}
	}
	return out
}

// enqueue queues a message for the receivers that subscribe to any of its notices.
func (m *record) enqueue(out Message, all []configs.Notification) {
	for i := range all {
		if len(out.part(&all[i])) > 0 {
			out.To = append(out.To, all[i].Name)
		}
	}
	if len(out.To) > 0 {
		m.Queue = append(m.Queue, out)
	}
}

// done removes a receiver from a message, and removes the message once no receivers
// remain.
func (m *record) done(name, id string) {
	for i := range m.Queue {
		if m.Queue[i].ID == id {
			m.Queue[i].To = slices.DeleteFunc(m.Queue[i].To, func(to string) bool { return to == name })
		}
	}
	m.Queue = slices.DeleteFunc(m.Queue, func(q Message) bool { return len(q.To) == 0 })
}

// next returns the oldest message that is queued for a receiver, or nil.
func (m *record) next(name string) *Message {
	for i := range m.Queue {
		if slices.Contains(m.Queue[i].To, name) {
			return &m.Queue[i]
		}
	}
	return nil
}

// cancelExcept cancels the deliveries to all receivers except the given ones. It is
// used when a receiver changes or leaves the plan, and when another node becomes the
// sender.
func (n *Notifier) cancelExcept(to []configs.Notification) {
	n.jobsMu.Lock()
	defer n.jobsMu.Unlock()
	for _, j := range n.busy {
		if !slices.ContainsFunc(to, func(c configs.Notification) bool { return reflect.DeepEqual(c, j.to) }) {
			j.cancel()
		}
	}
}

// retryNow cancels the deliveries to failing receivers, so that the next attempt does not
// wait for the rest of a long pause.
// It is called when there is a new critical problem.
func (n *Notifier) retryNow(failing map[string]failure) {
	n.jobsMu.Lock()
	defer n.jobsMu.Unlock()
	for name, j := range n.busy {
		if _, fails := failing[name]; fails {
			j.cancel()
		}
	}
}

// removeReceivers forgets the receivers that have left the plan.
func (n *Notifier) removeReceivers(all []configs.Notification) {
	left := func(name string) bool {
		return !slices.ContainsFunc(all, func(c configs.Notification) bool { return c.Name == name })
	}
	m := n.senderState()
	waiting := slices.ContainsFunc(m.Queue, func(q Message) bool { return slices.ContainsFunc(q.To, left) })
	if !waiting && !slices.ContainsFunc(slices.Collect(maps.Keys(m.Failing)), left) {
		return
	}
	n.update(func(m *record) {
		for i := range m.Queue {
			m.Queue[i].To = slices.DeleteFunc(m.Queue[i].To, left)
		}
		m.Queue = slices.DeleteFunc(m.Queue, func(q Message) bool { return len(q.To) == 0 })
		maps.DeleteFunc(m.Failing, func(name string, _ failure) bool { return left(name) })
	})
}

// deliver starts to send each receiver its oldest queued message. Messages are sent one
// at a time, so that a resolution never arrives before the problem.
func (n *Notifier) deliver(service string, all []configs.Notification) {
	n.removeReceivers(all)
	held := n.reviewOwnViews(all)
	n.jobsMu.Lock()
	defer n.jobsMu.Unlock()
	m := n.senderState() // under jobsMu, or the message of a job that has just finished would be sent again
	for i := range all {
		to, next := &all[i], m.next(all[i].Name)
		if j := n.busy[to.Name]; j != nil && (next == nil || next.ID != j.id) {
			j.cancel() // its message has left the queue
		}
		if next == nil || held[to.Name] || n.busy[to.Name] != nil || time.Now().Before(m.Failing[to.Name].RetryAt) {
			continue
		}
		ctx, cancel := context.WithCancel(n.opts.Group.Context())
		n.busy[to.Name] = &job{*to, next.ID, cancel}
		n.opts.Group.Go(func() {
			n.send(ctx, service, to, next, m.Open)
			cancel()
			n.jobsMu.Lock()
			defer n.jobsMu.Unlock()
			delete(n.busy, to.Name)
		})
	}
}

// send retries a message until the receiver accepts it or rejects it permanently. After
// retryPeriod, only the notices that still matter stay in the queue.
func (n *Notifier) send(ctx context.Context, service string, to *configs.Notification, m *Message, open map[string]Notice) {
	all, err := requestBodies(service, to, m, open)
	retryable := false
	if err == nil {
		var rejected error
		next, post := 0, n.post
		if slices.ContainsFunc(m.part(to), m.blamesOthers) {
			post = n.postOwnView
		}
		err = outgoing.Repeat(ctx, max(lateRetryPeriod, retryPeriod-time.Since(m.At)), func(ctx context.Context) error {
			for ; next < len(all); next++ {
				if _, err := post(ctx, to, m.requestID(next), all[next]); outgoing.IsPermanent(err) {
					rejected = err // the other requests are still sent, since they may resolve alerts
				} else if err != nil {
					return err
				}
			}
			return rejected
		}, func(err error) {
			if ctx.Err() == nil {
				n.retrying(to.Name, err)
			}
		})
		retryable = next < len(all)
	}
	switch {
	case err == nil:
		n.update(func(r *record) {
			r.done(to.Name, m.ID)
			delete(r.Failing, to.Name)
		})
	case ctx.Err() != nil: // the message stays in the queue
	case retryable:
		n.update(func(r *record) {
			r.fail(to.Name, err)
			n.expire(r, to, m.ID, err.Error())
		})
	default:
		n.update(func(r *record) {
			r.fail(to.Name, err)
			r.done(to.Name, m.ID)
			n.drop(r, to.Name, m.ID, strings.Join(linesOf(m.part(to), m.More), "; "), err.Error())
		})
	}
}

// retrying reports a failed attempt that will be repeated. Only the first of a series
// is written to the journal.
func (n *Notifier) retrying(name string, err error) {
	n.opts.Logger.Warn("notification failed", "receiver", name, "error", err)
	first := false
	n.update(func(r *record) { first = r.fail(name, err) })
	if first {
		n.opts.Event(catalogue.NotificationFailed, subjectOf(name), "could not notify %s and will retry: %v", name, err)
	}
}

// fail records a failed attempt, which status shows until the receiver accepts a
// message. It reports whether the receiver was working until now.
func (m *record) fail(name string, err error) (first bool) {
	now := time.Now()
	f, known := m.Failing[name]
	if !known {
		f.Since = now
	}
	f.Last, f.Error, f.RetryAt = now, shorten.To(err.Error(), maxText), time.Time{}
	if busy, ok := errors.AsType[*outgoing.Busy](err); ok {
		f.RetryAt = now.Add(busy.After)
	}
	if m.Failing == nil {
		m.Failing = map[string]failure{}
	}
	m.Failing[name] = f
	return !known
}

// post sends a request to a receiver once.
func (n *Notifier) post(ctx context.Context, to *configs.Notification, id string, body []byte) (answer string, err error) {
	m := outgoing.Message{ID: id, URL: to.URL, Body: body, Timeout: requestTimeout}
	if to.Type == configs.Webhook {
		m.Type = "application/cloudevents+json" // structured mode of the CloudEvents HTTP binding
	}
	if to.Type == configs.Webhook && to.Key != "" {
		if m.Keys, err = textfile.ParseSigningKeys(to.Key); err != nil {
			return "", err
		}
	}
	answer, err = outgoing.Post(ctx, n.opts.Transport, &m)
	if err != nil {
		n.sent.WithLabelValues(resultFailed).Inc()
		return "", outgoing.Credentials(to.URL, to.Key).Error(err)
	}
	n.sent.WithLabelValues(resultDone).Inc()
	return outgoing.Credentials(to.URL, to.Key).Replace(answer), nil
}

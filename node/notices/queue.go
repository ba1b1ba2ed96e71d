package notices

import (
	"context"
	"encoding/json"
	"reflect"
	"slices"
	"time"

	"meridian/configs"
	"meridian/node/replica"
	"meridian/outgoing"
	"meridian/routing"
)

// wants reports whether a receiver subscribes to something.
func wants(to *configs.Notification, n *Notice) bool {
	if n.Subject == subjectOf(to.Name) { // a receiver is not notified of its own failure
		return false
	}
	here := to.Locations == nil || n.Location == "" || slices.ContainsFunc(to.Locations, func(l routing.LocationName) bool { return string(l) == n.Location })
	return here && slices.Contains(to.Events, n.Event)
}

// subjectOf returns the subject of problems with a receiver.
func subjectOf(name string) string { return "notification/" + name }

// part returns the notices of a message that a receiver subscribes to.
func (m *Message) part(to *configs.Notification) (out []Notice) {
	for i := range m.Notices {
		if wants(to, &m.Notices[i]) {
			out = append(out, m.Notices[i])
		}
	}
	return out
}

// enqueue adds a message for those receivers that want something of it.
func (m *record) enqueue(id string, at time.Time, found []Notice, all []configs.Notification) {
	out := Message{ID: id, At: at, Notices: found}
	if extra := len(found) - maxNotices; extra > 0 {
		out.Notices, out.More = found[:maxNotices], extra
	}
	for i := range all {
		if len(out.part(&all[i])) > 0 {
			out.To = append(out.To, all[i].Name)
		}
	}
	if len(out.To) > 0 {
		m.Queue = append(m.Queue, out)
	}
}

// done removes a receiver from a message, and the message once everybody has it.
func (m *record) done(name, id string) {
	for i := range m.Queue {
		if m.Queue[i].ID == id {
			m.Queue[i].To = slices.DeleteFunc(m.Queue[i].To, func(to string) bool { return to == name })
		}
	}
	m.Queue = slices.DeleteFunc(m.Queue, func(q Message) bool { return len(q.To) == 0 })
}

// next returns the oldest message that a receiver does not have; nil: there is none.
func (m *record) next(name string) *Message {
	for i := range m.Queue {
		if slices.Contains(m.Queue[i].To, name) {
			return &m.Queue[i]
		}
	}
	return nil
}

func sizeOf(q []Message) int {
	data, _ := json.Marshal(q)
	return len(data)
}

// dropped reports a message that had no room any more.
func (n *Notices) dropped(m *Message) {
	n.Log.Warn("notification dropped", "notification", m.ID, "receivers", m.To, "reason", "too many others wait")
	n.Journal.Event("notification_failed", "notification/"+m.To[0], "%d receivers were not notified of %s: too many other messages wait", len(m.To), m.Notices[0].Text)
}

// cancelExcept ends the deliveries to all receivers but these: the others have
// changed, are gone from the plan, or are another node's.
func (n *Notices) cancelExcept(to []configs.Notification) {
	n.jobs.Lock()
	defer n.jobs.Unlock()
	for _, j := range n.busy {
		if !slices.ContainsFunc(to, func(c configs.Notification) bool { return reflect.DeepEqual(c, j.to) }) {
			j.cancel()
		}
	}
}

// deliver begins to send each receiver the oldest message that it does not have. It gets
// the next one after that, so that what ends never comes before what has begun.
func (n *Notices) deliver(service string, all []configs.Notification) {
	m := n.record()
	for _, waiting := range m.Queue {
		for _, name := range waiting.To {
			if !slices.ContainsFunc(all, func(c configs.Notification) bool { return c.Name == name }) {
				n.change(func(now *record) { now.done(name, waiting.ID) }) // it is gone from the plan
				return
			}
		}
	}
	n.jobs.Lock()
	defer n.jobs.Unlock()
	for i := range all {
		to, next := &all[i], m.next(all[i].Name)
		if next == nil || n.busy[to.Name] != nil {
			continue
		}
		ctx, cancel := context.WithCancel(n.Running())
		n.busy[to.Name] = &job{*to, cancel}
		n.Spawn(func() {
			n.send(ctx, service, to, next, m.Open)
			cancel()
			n.jobs.Lock()
			defer n.jobs.Unlock()
			delete(n.busy, to.Name)
		})
	}
}

// send sends a message until the receiver accepts it, for keepTime at most.
func (n *Notices) send(ctx context.Context, service string, to *configs.Notification, m *Message, open map[string]Notice) {
	all, err := bodies(service, to, m, open)
	if err == nil {
		err = outgoing.Repeat(ctx, max(time.Second, keepTime-time.Since(m.At)), func(ctx context.Context) error {
			for len(all) > 0 {
				if _, err := n.post(ctx, to, m.ID, all[0]); err != nil {
					return err
				}
				all = all[1:]
			}
			return nil
		}, func(err error) { n.failed(to.Name, err, "it is tried again") })
	}
	switch {
	case err != nil && ctx.Err() != nil: // cancelled: the message stays in the queue
	case err != nil:
		n.failed(to.Name, err, "it is not tried again")
		n.change(func(m2 *record) { m2.done(to.Name, m.ID) })
	default:
		n.change(func(m2 *record) {
			m2.done(to.Name, m.ID)
			delete(m2.Failing, to.Name)
		})
	}
}

// failed reports that a receiver did not accept a message: as an event the first time in
// a row and when it is given up, and in status until it accepts one.
func (n *Notices) failed(name string, err error, next string) {
	n.Log.Warn("notification failed", "receiver", name, "next", next, "error", err)
	known := false
	n.change(func(m *record) {
		f, was := m.Failing[name]
		known = was
		if !was {
			f.Since = time.Now()
		}
		f.Last, f.Error = time.Now(), replica.Cut(err.Error(), maxText)
		if m.Failing == nil {
			m.Failing = map[string]failure{}
		}
		m.Failing[name] = f
	})
	if !known || next != "it is tried again" {
		n.Journal.Event("notification_failed", subjectOf(name), "%s was not notified, %s: %v", name, next, err)
	}
}

// post sends a request to a receiver once.
func (n *Notices) post(ctx context.Context, to *configs.Notification, id string, body []byte) (answer string, err error) {
	m := outgoing.Message{ID: id, URL: to.URL, Body: body, Timeout: requestTimeout}
	if to.Type == configs.Webhook && to.Key != "" {
		if m.Keys, err = keysOf(to.Key); err != nil {
			return "", err
		}
	}
	answer, err = outgoing.Post(ctx, n.via, &m)
	if err != nil {
		n.sent.WithLabelValues(resultFailed).Inc()
		return "", &hiddenError{hide(to, err.Error()), err}
	}
	n.sent.WithLabelValues(resultDone).Inc()
	return hide(to, answer), nil
}

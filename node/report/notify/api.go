package notify

import (
	"context"
	"crypto/rand"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/node/state/snapshot"
)

// Notifications lists the receivers of the plan.
func (n *Notifier) Notifications(context.Context) ([]api.Notification, error) {
	l, err := n.opts.Serving()
	if err != nil {
		return nil, err
	}
	m := n.record()
	var out []api.Notification
	for i := range l.Service.Notifications {
		c := &l.Service.Notifications[i]
		one := api.Notification{Name: c.Name, Type: c.Type, Events: c.Events}
		for _, name := range c.Locations {
			one.Locations = append(one.Locations, string(name))
		}
		for k := range m.Queue {
			if slices.Contains(m.Queue[k].To, c.Name) {
				one.Waiting++
			}
		}
		if f, failing := m.Failing[c.Name]; failing {
			one.Since, one.Error = api.Instant(f.Since), f.Error
		}
		if d, ok := m.recentDrops(c.Name, time.Now()); ok {
			one.Dropped = &api.DroppedNotifications{Count: d.Count, Last: d.Last.UTC(), Text: d.Text, Reason: d.Reason}
		}
		out = append(out, one)
	}
	return out, nil
}

// testEvent is the category of a test message.
const testEvent = "test"

// TestNotification sends a message to a receiver once, from this node.
func (n *Notifier) TestNotification(ctx context.Context, name string) (api.NotificationTest, error) {
	out := api.NotificationTest{Name: name, Node: n.opts.Node}
	l, err := n.opts.Serving()
	if err != nil {
		return out, err
	}
	i := slices.IndexFunc(l.Service.Notifications, func(c configs.Notification) bool { return c.Name == name })
	if i < 0 {
		return out, api.Errorf(api.NotFound, "receiver %q is not in the plan; run meridian notify list to see the receivers", name)
	}
	to := l.Service.Notifications[i]
	to.Events, to.Locations = []string{testEvent}, nil
	m := Message{ID: rand.Text(), At: time.Now(), Notices: []Notice{testNotice(n.opts.Node)}}
	if to.Type == configs.PagerDuty { // resolve the alert immediately, so that nobody is woken up
		end := m.Notices[0]
		end.State = over
		m.Notices = append(m.Notices, end)
	}
	all, err := requestBodies(l.Service.Name, &to, &m, nil)
	if err != nil {
		return out, err
	}
	for _, body := range all {
		answer, err := n.post(ctx, &to, m.ID, body)
		if out.Answer = answer; err != nil {
			out.Answer = err.Error()
			return out, nil //nolint:nilerr // it is what the test shows
		}
	}
	out.Accepted = true
	if r := n.record(); !r.Failing[name].Last.IsZero() || r.Dropped[name].Count > 0 {
		n.editRecord(func(r *record) {
			delete(r.Failing, name)
			delete(r.Dropped, name)
		})
	}
	return out, nil
}

// testNotice returns the notice for a test message.
func testNotice(node string) Notice {
	return Notice{
		Event: testEvent, Kind: "test", State: begun, Severity: "info", Subject: "node/" + node, Incident: "test-" + node,
		Text: "this is a test notification from node " + node + "; no action is needed",
	}
}

// Problems reports receivers that accept no messages or have missed some.
func (n *Notifier) Problems(l *snapshot.Live, now time.Time) (out []api.Problem) {
	if len(l.Service.Notifications) == 0 {
		return nil
	}
	r := n.record()
	for i := range l.Service.Notifications {
		name := l.Service.Notifications[i].Name
		if f, known := r.Failing[name]; known && now.Sub(f.Last) < failureRetention {
			out = append(out, api.NewProblem(catalogue.NotificationFailing, subjectOf(name),
				"notifications to %s are failing: %s. After fixing the receiver, run: meridian notify test %s", name, f.Error, name).From(api.Instant(f.Since)))
		}
		if d, ok := r.recentDrops(name, now); ok {
			out = append(out, d.problem(name))
		}
	}
	return out
}

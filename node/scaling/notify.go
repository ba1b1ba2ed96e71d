package scaling

import (
	"context"
	"errors"
	"time"

	"meridian/admin/api"
	"meridian/internal/autoscale/driver"
	"meridian/internal/network/outgoing"
)

const (
	// notifyTime is how long a notification that fails is repeated.
	notifyTime = 10 * time.Minute
	// maxNotifying is how many notifications are sent or wait to be repeated at once.
	maxNotifying = 100
)

// notify sends a change to webhooks in the background.
func (s *Scaling) notify(hooks []driver.Webhook, task driver.Order) {
	for i := range hooks {
		select {
		case s.notifying <- struct{}{}:
		default:
			s.unsent(task, errors.New("too many others wait to be repeated"))
			continue
		}
		s.Spawn(func() {
			defer func() { <-s.notifying }()
			err := outgoing.Repeat(s.Running(), notifyTime, func(ctx context.Context) error {
				_, err := driver.Notify(ctx, &hooks[i], task)
				return err
			}, nil)
			if err != nil {
				s.unsent(task, err)
			}
		})
	}
}

// unsent reports that a webhook was not notified of a change.
func (s *Scaling) unsent(task driver.Order, err error) {
	s.Log.Warn("autoscale notification failed", "location", task.Location, "error", err)
	s.Journal.Event("notification_failed", "location/"+task.Location, "a webhook was not notified that %s has %s: %v",
		task.Display, api.Counted(task.To, "unit"), err)
}

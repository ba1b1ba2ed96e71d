package scaling

import (
	"context"
	"errors"
	"time"

	"meridian/admin/api"
	"meridian/internal/autoscale/driver"
	"meridian/internal/catalogue"
	"meridian/internal/network/outgoing"
)

const (
	// notifyRetryPeriod is how long a failing notification is retried.
	notifyRetryPeriod = 10 * time.Minute
	// maxNotifying is the maximum number of notifications that are in flight or waiting for
	// a retry.
	maxNotifying = 100
)

// notify sends a change to webhooks in the background.
// A failed request is retried with the same webhook-id, unless it gets a permanent 4xx status.
func (s *Scaler) notify(hooks []driver.Webhook, task driver.Request) {
	for i := range hooks {
		select {
		case s.notifying <- struct{}{}:
		default:
			s.notificationFailed(task, errors.New("too many earlier notifications are waiting to be retried"))
			continue
		}
		s.opts.Group.Go(func() {
			defer func() { <-s.notifying }()
			err := outgoing.Repeat(s.opts.Group.Context(), notifyRetryPeriod, func(ctx context.Context) error {
				_, err := driver.Notify(ctx, s.opts.Transport, &hooks[i], task)
				return err
			}, nil)
			if err != nil {
				s.notificationFailed(task, err)
			}
		})
	}
}

// notificationFailed reports that a webhook was not notified of a change.
func (s *Scaler) notificationFailed(task driver.Request, err error) {
	s.opts.Logger.Warn("autoscale notification failed", "location", task.Location, "error", err)
	s.opts.Event(catalogue.NotificationFailed, "location/"+task.Location, "could not notify a webhook that %s was scaled to %s: %v",
		task.Location, api.Counted(task.To, "unit"), err)
}

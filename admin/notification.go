package admin

import (
	"context"
	"net/http"

	"meridian/admin/api"
)

// NotificationPath names a receiver.
type NotificationPath struct {
	Name string `path:"name" minLength:"1" maxLength:"63" doc:"Name of the receiver" example:"ops"`
}

func (r *routes) addNotifications() {
	needs := source{"notifications", r.sources.Notified != nil}
	add(r, spec{
		method: http.MethodGet, path: "/v1/notifications", id: "listNotifications", summary: "Receivers of notifications, and whether delivery works", needs: needs,
		detail: "Without URLs and keys.",
	}, func(ctx context.Context, _ *struct{}) (api.Notifications, error) {
		all, err := r.sources.Notified.Notifications(ctx)
		return api.Notifications{Notifications: all}, err
	})
	add(r, spec{
		method: http.MethodPost, path: "/v1/notifications/{name}/test", id: "testNotification", summary: "Send a test message", role: api.Operator, needs: needs,
		detail: "The node that is asked sends it once, and shows the answer. For PagerDuty it is an alert that is resolved at once.",
	}, func(ctx context.Context, in *NotificationPath) (api.NotificationTest, error) {
		return r.sources.Notified.TestNotification(ctx, in.Name)
	})
}

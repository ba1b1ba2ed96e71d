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
	add(r, spec{
		method: http.MethodGet, path: "/v1/notifications", id: "listNotifications", summary: "List notification receivers and their delivery status",
		detail: "URLs and keys are never returned.",
	}, func(ctx context.Context, _ *struct{}) (api.Notifications, error) {
		all, err := r.sources.Notified.Notifications(ctx)
		return api.Notifications{Notifications: all}, err
	})
	add(r, spec{
		method: http.MethodPost, path: "/v1/notifications/{name}/test", id: "testNotification", summary: "Send a test message", role: api.Operator,
		detail: "This node sends the message once and returns the receiver's response. For PagerDuty, it triggers an alert and resolves it immediately.",
	}, func(ctx context.Context, in *NotificationPath) (api.NotificationTest, error) {
		return r.sources.Notified.TestNotification(ctx, in.Name)
	})
}

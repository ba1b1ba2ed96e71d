package admin_test

import (
	"context"

	"meridian/admin/api"
)

func (c *fakeCluster) Notifications(context.Context) ([]api.Notification, error) {
	return []api.Notification{{
		Name: "ops", Type: "Slack", Events: []string{"verdicts", "orders"}, Locations: []string{"westus2"}, Waiting: 1,
		Since: new(at("2026-01-02T03:04:05Z")), Error: "hooks.slack.com answered 404 Not Found: no_service",
	}}, nil
}

func (c *fakeCluster) TestNotification(_ context.Context, name string) (api.NotificationTest, error) {
	if name != "ops" {
		return api.NotificationTest{}, api.Errorf(api.NotFound, "notification %q: there is ops", name)
	}
	return api.NotificationTest{Name: name, Node: "us-1", Accepted: true, Answer: "200 OK: ok"}, nil
}

// notificationRequests are those about receivers of notifications.
func notificationRequests() []orderRequest {
	return []orderRequest{
		{"GET", "/v1/notifications", "", 200, false, ""},
		{"POST", "/v1/notifications/ops/test", "", 200, false, ""},
		{"POST", "/v1/notifications/nobody/test", "", 404, false, ""},
	}
}

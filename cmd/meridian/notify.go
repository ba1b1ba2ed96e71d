package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
)

func newNotify(a *adminAccess) *cobra.Command {
	cmd := &cobra.Command{Use: "notify", Short: "Receivers of notifications: chats, pagers, programs"}
	test := verb("test NAME", "Send a test message, and show the answer",
		judges(a, firstArgument((*client.Client).TestNotification), writeNotificationTest, func(t *api.NotificationTest) bool { return t.Accepted }))
	test.Long = "The node that is asked sends a message to a receiver of the plan, once. PagerDuty gets\n" +
		"an alert that is resolved at once. The exit code is 1 if the message is not accepted."
	cmd.AddCommand(
		verb("list", "All receivers, and whether they take messages", shows(a, noArgument((*client.Client).Notifications), writeNotifications)),
		test,
	)
	return cmd
}

func writeNotifications(w io.Writer, all *api.Notifications) {
	if len(all.Notifications) == 0 {
		fmt.Fprintln(w, "the plan has no notifications: nobody is notified")
		return
	}
	tableOf(w, []any{"NAME", "TYPE", "EVENTS", "LOCATIONS", "WAITING", "FAILING SINCE", "ERROR"}, all.Notifications, func(n *api.Notification) []any {
		return []any{
			n.Name, n.Type, strings.Join(n.Events, ", "), dash(strings.Join(n.Locations, ", ")), n.Waiting, moment(n.Since), dash(n.Error),
		}
	})
	for i := range all.Notifications {
		if d := all.Notifications[i].Dropped; d != nil {
			say(w, "%s missed %s, most recently at %s (%s): %s", all.Notifications[i].Name, api.Counted(d.Count, "message"), moment(&d.Last), d.Reason, d.Text)
		}
	}
}

func writeNotificationTest(w io.Writer, t *api.NotificationTest) {
	if t.Accepted {
		say(w, "%s has accepted a test message from %s: %s", t.Name, t.Node, t.Answer)
		return
	}
	say(w, "%s did not accept the test message from %s: %s", t.Name, t.Node, t.Answer)
}

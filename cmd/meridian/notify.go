package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
)

func newNotify(a *globalFlags) *cobra.Command {
	test := subcommand("test NAME",
		runCheck(a, firstArgument((*client.Client).TestNotification), writeNotificationTest, func(t *api.NotificationTest) bool { return t.Accepted }))
	return group("notify",
		subcommand("list", runQuery(a, noArgument((*client.Client).Notifications), writeNotifications)),
		test,
	)
}

func writeNotifications(w io.Writer, all *api.Notifications) {
	if len(all.Notifications) == 0 {
		fmt.Fprintln(w, "the plan has no notification receivers")
		return
	}
	output.Table(w, []any{"NAME", "TYPE", "EVENTS", "LOCATIONS", "WAITING", "FAILING SINCE", "ERROR"}, all.Notifications, func(n *api.Notification) []any {
		return []any{
			n.Name, n.Type, strings.Join(n.Events, ", "), orDash(strings.Join(n.Locations, ", ")), n.Waiting, formatTime(n.Since), orDash(n.Error),
		}
	})
	for i := range all.Notifications {
		if d := all.Notifications[i].Dropped; d != nil {
			output.Line(w, "%s missed %s, most recently at %s (%s): %s", all.Notifications[i].Name, api.Counted(d.Count, "message"), formatTime(&d.Last), d.Reason, d.Text)
		}
	}
}

func writeNotificationTest(w io.Writer, t *api.NotificationTest) {
	if t.Accepted {
		output.Line(w, "%s accepted the test message from %s: %s", t.Name, t.Node, t.Answer)
		return
	}
	output.Line(w, "%s did not accept the test message from %s: %s", t.Name, t.Node, t.Answer)
}

package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
)

func newBreaker(a *adminAccess) *cobra.Command {
	cmd := &cobra.Command{Use: "breaker", Short: "Circuit breakers of backends: see which are open, trip them, reset them (backend show NAME shows all of one)"}
	cmd.AddCommand(
		verb("list", "Breakers that are not closed, at every gateway, as last reported", shows(a, noArgument((*client.Client).Breakers), writeBreakers)),
		newBreakerTrip(a), newBreakerReset(a),
	)
	return cmd
}

func writeBreakers(w io.Writer, all *api.Breakers) {
	if len(all.Breakers) == 0 {
		fmt.Fprintln(w, "no breaker is known to be open")
	} else {
		tableOf(w, []any{"BACKEND", "STATE", "LOCATION", "NODE", "SINCE", "UNTIL", "CAUSE", "LAST ERROR", "AGE"}, all.Breakers, breakerLine)
	}
	for i := range all.Nodes {
		writeBreakerNews(w, &all.Nodes[i])
	}
}

func breakerLine(o *api.OpenBreaker) []any {
	state, since, cause := o.Breaker.State, moment(o.Breaker.Since), dash(o.Breaker.Cause)
	if o.Disabled && state == "closed" {
		since, cause = "-", "-" // these are of the breaker, which lets requests pass
	}
	if o.Disabled {
		state += ", disabled"
	}
	return []any{
		o.Backend, state, place(o.Location), o.Node, since, moment(o.Breaker.Until), cause,
		dash(failureText(o.Breaker.LastError)), fmt.Sprintf("%.0fs", o.AgeSeconds),
	}
}

// writeBreakerNews reports that a gateway's breakers are missing or outdated in
// the list.
func writeBreakerNews(w io.Writer, n *api.BreakerNews) {
	if n.Omitted > 0 {
		fmt.Fprintf(w, "%s in %s: %d more are not shown\n", n.Node, place(n.Location), n.Omitted)
	}
	switch {
	case n.Problem != "" && n.At != nil:
		fmt.Fprintf(w, "%s in %s, %.0fs ago: %s\n", n.Node, place(n.Location), n.AgeSeconds, n.Problem)
	case n.Problem != "":
		fmt.Fprintf(w, "%s in %s: %s\n", n.Node, place(n.Location), n.Problem)
	}
}

func newBreakerTrip(a *adminAccess) *cobra.Command {
	o := api.BreakerTrip{}
	cmd := a.orderReasoned(&cobra.Command{
		Use: "trip NAME --for 10m --reason WHY", Short: "Open a backend's breaker at every gateway, for a time", Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, c *client.Client, args []string, t api.Terms) (api.Change, error) {
		return c.TripBreaker(ctx, args[0], o, t)
	})
	cmd.Flags().StringVar(&o.For, "for", "", "how long, such as 10m; then it recovers as after a trip of its own")
	_ = cmd.MarkFlagRequired("for")
	return cmd
}

func newBreakerReset(a *adminAccess) *cobra.Command {
	o := api.BreakerReset{}
	cmd := a.orderSafe(&cobra.Command{
		Use: "reset NAME", Short: "Close a backend's breaker at every gateway; its rule counts from zero", Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, c *client.Client, args []string, t api.Terms) (api.Change, error) {
		return c.ResetBreaker(ctx, args[0], o, t)
	})
	cmd.Flags().StringVar(&o.For, "for", "", "how long nothing trips it, such as 10m (default 10s)")
	return cmd
}

package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
)

func newBreaker(a *globalFlags) *cobra.Command {
	return group("breaker",
		subcommand("list", runQuery(a, noArgument((*client.Client).Breakers), writeBreakers)),
		newBreakerTrip(a), newBreakerReset(a),
	)
}

func writeBreakers(w io.Writer, all *api.Breakers) {
	if len(all.Breakers) == 0 {
		fmt.Fprintln(w, "no gateway reports an open circuit breaker")
	} else {
		output.Table(w, []any{"BACKEND", "STATE", "LOCATION", "NODE", "SINCE", "UNTIL", "CAUSE", "LAST ERROR", "AGE"}, all.Breakers, breakerRow)
	}
	for i := range all.Nodes {
		writeBreakerWarnings(w, &all.Nodes[i])
	}
}

func breakerRow(o *api.OpenBreaker) []any {
	state, since, cause := o.Breaker.State, formatTime(o.Breaker.Since), orDash(o.Breaker.Cause)
	if o.Disabled && state == "closed" {
		since, cause = "-", "-" // they describe the closed breaker, not the override
	}
	if o.Disabled {
		state += ", disabled"
	}
	return []any{
		o.Backend, state, locationLabel(o.Location), o.Node, since, formatTime(o.Breaker.Until), cause,
		orDash(failureText(o.Breaker.LastError)), fmt.Sprintf("%.0fs", o.AgeSeconds),
	}
}

// writeBreakerWarnings warns if a gateway's report is incomplete, outdated or missing.
func writeBreakerWarnings(w io.Writer, n *api.BreakerNews) {
	if n.Omitted > 0 {
		fmt.Fprintf(w, "%s in %s: %d more breakers are not shown\n", n.Node, locationLabel(n.Location), n.Omitted)
	}
	switch {
	case n.Problem != "" && n.At != nil:
		fmt.Fprintf(w, "%s in %s, %.0fs ago: %s\n", n.Node, locationLabel(n.Location), n.AgeSeconds, n.Problem)
	case n.Problem != "":
		fmt.Fprintf(w, "%s in %s: %s\n", n.Node, locationLabel(n.Location), n.Problem)
	}
}

func newBreakerTrip(a *globalFlags) *cobra.Command {
	o := api.BreakerTrip{}
	cmd := a.mutationWithReason(command("trip NAME --for DURATION --reason TEXT"), func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
		return c.TripBreaker(ctx, args[0], o, t)
	})
	cmd.Flags().StringVar(&o.For, "for", "", "how long to keep the breaker open, such as 10m")
	_ = cmd.MarkFlagRequired("for")
	return cmd
}

func newBreakerReset(a *globalFlags) *cobra.Command {
	o := api.BreakerReset{}
	cmd := a.guardedMutation(command("reset NAME"), func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
		return c.ResetBreaker(ctx, args[0], o, t)
	})
	cmd.Flags().StringVar(&o.For, "for", "", "how long to prevent the breaker from tripping again, such as 10m (default 10s)")
	return cmd
}

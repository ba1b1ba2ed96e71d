package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
)

func newLocation(a *adminAccess) *cobra.Command {
	cmd := &cobra.Command{Use: "location", Short: "Locations of the service: see them, take them out of service, add and remove them"}
	cmd.AddCommand(
		verb("list", "All locations: what counts, what the plan says, what operators ordered",
			shows(a, noArgument((*client.Client).Locations), writeLocations)),
		verb("show NAME", "One location: switches, gateways, and what still arrives",
			shows(a, firstArgument((*client.Client).Location), writeLocation)),
		newLocationAdd(a), newLocationRemove(a), newLocationScale(a),
	)
	cmd.AddCommand(a.switches(switchable{
		argument: "NAME", shares: true, disable: "Take a location out of service", enable: "Put a location back into service",
		reset: "Remove the overrides of a location: the plan counts",
		long: "Takes a location out of service, at whichever node is asked: its name servers'\n" +
			"answers leave it out, and requests that still arrive are carried elsewhere.\n" +
			"The exit code is 0 when all reachable nodes serve it (see --wait), 3 when it is\n" +
			"accepted and some do not yet, 1 when it is refused, and 4 when that is unknown.",
		order: func(ctx context.Context, c *client.Client, name string, p api.EndpointPatch, t api.Terms) (api.Change, error) {
			return c.PatchLocation(ctx, name, api.LocationPatch{DisableGateway: isDisabled(p.Status), For: p.For, Share: p.Share}, t)
		},
	})...)
	cmd.AddCommand(newEdits(a, locationKind())...)
	return cmd
}

// isDisabled reports whether a status is Disabled; nil for none.
func isDisabled(status *string) *bool {
	if status == nil {
		return nil
	}
	return new(*status == "Disabled")
}

func writeLocations(w io.Writer, all *api.Locations) {
	tableOf(w, []any{"LOCATION", "NAME", "STATUS", "EFFECTIVE", "PLAN", "INTENT", "WHY"}, all.Locations, func(l *api.Location) []any {
		return slices.Concat([]any{l.ID, l.Name, l.Status}, locationColumns(l), []any{l.Why})
	})
}

// locationColumns are the columns of disableGateway; if the node reports no
// operators' orders, the value in force.
func locationColumns(l *api.Location) []any {
	if len(l.Settings) == 0 {
		return []any{word("disableGateway", strconv.FormatBool(l.DisableGateway)), "-", "-"}
	}
	return columns(l.Settings, "disableGateway")
}

func writeLocation(w io.Writer, l *api.Location) {
	say(w, "%s (%s), %s: %s", l.ID, l.Name, l.Status, l.Why)
	fmt.Fprintf(w, "capacity %s, live nodes %d of %d: %s\n", cmp.Or(number(l.Capacity), "not set"), l.LiveNodes, len(l.Nodes), dash(strings.Join(l.Nodes, " ")))
	writeSettings(w, l.Settings)
	tableOf(w, []any{"NODE", "GATEWAY", "VERDICT", "STATE"}, l.Gateways, func(g *api.Gateway) []any {
		return []any{g.Node, g.Address, gatewayVerdict(g), dash(g.State)}
	})
	if n := l.Arrivals; n != nil {
		fmt.Fprintf(w, "arrivals: %d served, %d relayed, %d refused, last late %s\n", n.Served, n.Relayed, n.Refused, moment(n.LastLate))
		if n.T50 != nil && n.T95 != nil && n.T99 != nil {
			fmt.Fprintf(w, "half of the late requests came within %.0f s after it was disabled, 95 %% within %.0f s, 99 %% within %.0f s\n", *n.T50, *n.T95, *n.T99)
		}
		if n.PastTTL > 0 {
			fmt.Fprintf(w, "%s kept DNS answers for longer than the TTL: %s\n", api.Counted(n.PastTTL, "network"), strings.Join(n.PastFrom, " "))
		}
		writeOpenTraffic(w, n)
		fmt.Fprintln(w, n.Text)
	}
}

// gatewayVerdict is the verdict on a gateway, with how far it has warmed up.
func gatewayVerdict(g *api.Gateway) string {
	if g.Behind {
		return g.Verdict + ", behind the load balancer"
	}
	if g.Warmup == 0 {
		return g.Verdict
	}
	return fmt.Sprintf("%s, warming up, %d/%d", g.Verdict, g.Warmup, api.WarmupSteps)
}

func newLocationAdd(a *adminAccess) *cobra.Command {
	o := api.LocationOrder{}
	disabled := true
	var latitude, longitude float64
	cmd := &cobra.Command{Use: "add NAME", Short: "Add a location to the plan; it starts disabled", Args: cobra.ExactArgs(1)}
	f := cmd.Flags()
	f.StringVar(&o.ID, "id", "", "its id, of letters a to z and digits; follows from the name without")
	f.IntVar(&o.Capacity, "capacity", 0, "nodes it shall have")
	f.StringSliceVar((*[]string)(&o.Zones), "zones", nil, "its zones")
	f.BoolVar(&disabled, "disabled", true, "start out of service")
	f.Float64Var(&latitude, "latitude", 0, "where it is; not needed for well-known cloud regions")
	f.Float64Var(&longitude, "longitude", 0, "where it is")
	cmd.MarkFlagsRequiredTogether("latitude", "longitude")
	return a.order(cmd, func(ctx context.Context, c *client.Client, args []string, t api.Terms) (api.Change, error) {
		o.Name, o.Disabled = args[0], &disabled
		if f.Changed("latitude") {
			o.Latitude, o.Longitude = &latitude, &longitude
		}
		return c.AddLocation(ctx, o, t)
	})
}

func newLocationRemove(a *adminAccess) *cobra.Command {
	now := false
	cmd := a.orderSafe(&cobra.Command{
		Use: "remove NAME", Short: "Take a location out of the plan, once nobody arrives there", Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, c *client.Client, args []string, t api.Terms) (api.Change, error) {
		return c.RemoveLocation(ctx, args[0], now, t)
	})
	cmd.Flags().BoolVar(&now, "now", false, "do not wait until arrivals end")
	return cmd
}

func newLocationScale(a *adminAccess) *cobra.Command {
	return a.order(&cobra.Command{
		Use: "scale NAME N", Short: "Say how many nodes a location shall have", Args: cobra.ExactArgs(2),
	}, func(ctx context.Context, c *client.Client, args []string, t api.Terms) (api.Change, error) {
		n, err := strconv.Atoi(args[1])
		if err != nil || n < 1 {
			return api.Change{}, fmt.Errorf("capacity %q: want a number of nodes from 1", args[1])
		}
		return c.ScaleLocation(ctx, args[0], n, t)
	})
}

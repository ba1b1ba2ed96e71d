package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
	"meridian/cmd/meridian/setup"
)

func newLocation(a *globalFlags) *cobra.Command {
	set := setCommand(a, "location", "NAME")
	set.SuggestFor = []string{"scale"}
	cmd := group("location",
		subcommand("list", runQuery(a, noArgument((*client.Client).Locations), writeLocations)),
		subcommand("show NAME", runQuery(a, firstArgument((*client.Client).Location), writeLocation)),
		newLocationAdd(a), newLocationRemove(a), getCommand(a, "location", "NAME"), set,
	)
	var profile string
	var share, over string
	switches := a.switchCommands(switchable{
		argument: "NAME", shares: true, confirms: true,
		patch: func(ctx context.Context, c *client.Client, name string, p api.EndpointPatch, t api.ChangeOptions) (api.Change, error) {
			patch := api.LocationPatch{DisableGateway: isDisabled(p.Status), For: p.For, Share: cmp.Or(p.Share, share), Over: over}
			if profile != "" {
				return c.PatchProfileLocation(ctx, profile, name, patch, t)
			}
			return c.PatchLocation(ctx, name, patch, t)
		},
	})
	for _, s := range switches {
		s.Flags().Var((*profileFlag)(&profile), "profile", s.Name()+" the location only for this profile")
		if s.Name() == "enable" {
			s.Flags().Var((*nonEmptyFlag)(&share), "share", "give the location only this percentage of its clients, such as 5%")
			s.Flags().Var((*nonEmptyFlag)(&over), "over", "raise its share to 100% in steps over this time, such as 10m; stops if errors rise")
		}
		a.addLocationPlaybook(s)
	}
	cmd.AddCommand(switches...)
	return cmd
}

// isDisabled reports whether status is "Disabled". It returns nil if status is nil.
func isDisabled(status *string) *bool {
	if status == nil {
		return nil
	}
	return new(*status == "Disabled")
}

func writeLocations(w io.Writer, all *api.Locations) {
	output.Table(w, []any{"LOCATION", "NAME", "STATUS", "EFFECTIVE", "PLAN", "OVERRIDE", "WHY"}, all.Locations, func(l *api.Location) []any {
		row := []any{l.ID, l.Name, orFailing(w, l.Status, l.Failing)}
		return slices.Concat(row, settingCells(l.Settings, "disableGateway"), []any{l.Why})
	})
}

func writeLocation(w io.Writer, l *api.Location) {
	output.Line(w, "%s (%s), %s: %s", l.ID, l.Name, orFailing(w, l.Status, l.Failing), l.Why)
	fmt.Fprintf(w, "capacity %s, live nodes %d of %d: %s\n", cmp.Or(nonZero(l.Capacity), "not set"), l.LiveNodes, len(l.Nodes), orDash(strings.Join(l.Nodes, " ")))
	writeSettings(w, l.Settings)
	for _, p := range l.Profiles {
		for i := range p.Settings {
			for _, line := range overrideLines(&p.Settings[i]) {
				output.Line(w, "profile %s: %s", p.Profile, line)
			}
		}
	}
	output.Table(w, []any{"NODE", "GATEWAY", "HEALTH", "STATE"}, l.Gateways, func(g *api.Gateway) []any {
		state := orDash(g.State)
		if len(g.Nodes) > 0 {
			state = "load balancer for " + strings.Join(g.Nodes, " ")
		}
		return []any{g.Node, g.Address, gatewayHealth(g), state}
	})
	if n := l.Arrivals; n != nil {
		writeArrivalCounts(w, n, l.Gateways)
		if n.T50 != nil && n.T95 != nil && n.T99 != nil {
			fmt.Fprintf(w, "50%% of the late requests arrived within %.0f s of disabling the location, 95%% within %.0f s, 99%% within %.0f s\n", *n.T50, *n.T95, *n.T99)
		}
		if n.PastTTL > 0 {
			fmt.Fprintf(w, "%s cached DNS answers for longer than the TTL: %s\n", api.Counted(n.PastTTL, "network"), strings.Join(n.PastFrom, " "))
		}
		writeOpenTraffic(w, n)
		fmt.Fprintln(w, n.Text)
	}
}

// gatewayHealth formats the health status of a gateway, with its warm-up progress.
func gatewayHealth(g *api.Gateway) string {
	if g.Behind {
		return g.Verdict + ", behind the load balancer"
	}
	if g.Warmup == 0 {
		return g.Verdict
	}
	return fmt.Sprintf("%s, warming up, %d/%d", g.Verdict, g.Warmup, api.WarmupSteps)
}

func newLocationRemove(a *globalFlags) *cobra.Command {
	now, o := false, &additionFlags{global: a}
	cmd := command("remove NAME")
	cmd.SuggestFor = []string{"delete"}
	cmd.RunE = a.withClient(func(cmd *cobra.Command, args []string, c *client.Client) error {
		o.build = func(x *setup.Addition, name string) error { // a file that removes an enabled location would be held
			drain, err := c.RemoveLocation(cmd.Context(), name, false, o.terms(a))
			x.Changes = drain.Deletions
			x.Step("Remove the location's name servers from the parent zone, and stop its nodes after the TTL.")
			return err
		}
		if cmd.Flags().Changed("file") && !now {
			return errors.New("--file requires --now")
		}
		if p, err := c.Plan(cmd.Context()); cmd.Flags().Changed("file") || now && err == nil && isOwnFile(&p) {
			return o.run(cmd, args)
		}
		change, err := c.RemoveLocation(cmd.Context(), args[0], now, o.terms(a))
		if err != nil {
			return err
		}
		return a.showChange(cmd.OutOrStdout(), &change)
	})
	o.addFlags(cmd)
	o.addBypass(cmd)
	cmd.Flags().StringVar(&o.file, "file", "", "with --now, disable the location and delete it from this service document")
	cmd.Flags().BoolVar(&now, "now", false, "delete the location immediately, without waiting for its traffic to end")
	return cmd
}

// writeArrivalCounts writes nothing for a location whose requests pass through no node.
func writeArrivalCounts(w io.Writer, n *api.Arrivals, gateways []api.Gateway) {
	hasNodes := slices.ContainsFunc(gateways, func(g api.Gateway) bool { return g.State != "" || len(g.Nodes) > 0 })
	if hasNodes || n.Served+n.Relayed+n.Refused > 0 {
		output.Line(w, "arrivals: %d served, %d relayed, %d refused, last late request at %s",
			n.Served, n.Relayed, n.Refused, formatTime(n.LastLate))
	}
}

func newLocationAdd(a *globalFlags) *cobra.Command {
	l := &setup.LocationAdd{}
	o := &additionFlags{global: a, build: l.Build}
	cmd := command("add NAME")
	cmd.SuggestFor = []string{"create"}
	f := cmd.Flags()
	f.StringVar(&l.ID, "id", "", "ID of the location, consisting of a-z and 0-9 (default: derived from the name)")
	f.IntVar(&l.Capacity, "capacity", 0, "number of nodes that the location is expected to have")
	f.StringSliceVar((*[]string)(&l.Zones), "zones", nil, "availability zones of the location")
	l.Disabled = f.Bool("disabled", true, "add the location in the disabled state")
	latitude := f.Float64("latitude", 0, "latitude in degrees; not needed for well-known cloud regions")
	longitude := f.Float64("longitude", 0, "longitude in degrees; not needed for well-known cloud regions")
	f.StringArrayVar(&l.Nodes, "node", nil, "machine that will run Meridian, as IP, or PUBLIC_IP/PRIVATE_IP behind NAT; "+
		"append +IPV6 for dual stack (repeatable)")
	f.StringArrayVar(&l.Backends, "backend", nil, "server that the gateways forward requests to, as URL, SERVICE=URL or POOL=URL (repeatable)")
	f.StringArrayVar(&l.Targets, "target", nil, "server that clients connect to directly, as HOST, or SERVICE=HOST for a service with its own targets (repeatable)")
	f.StringArrayVar(&l.Profiles, "profile", nil, "another profile that should use the location's addresses (repeatable)")
	f.StringVar(&l.Like, "like", "", "node file of an existing node, on which the new ones are based (default: one next to the service document or in the current directory)")
	f.StringVar(&l.Out, "out", "", "directory for the new node files (default: that of the service document, or the current one)")
	o.addFile(cmd)
	cmd.MarkFlagsRequiredTogether("latitude", "longitude")
	locationOnly := a.mutationWithFlags(cmd, &o.mutationFlags, func(ctx context.Context, c *client.Client, _ []string, t api.ChangeOptions) (api.Change, error) {
		return c.AddLocation(ctx, l.LocationOrder, t)
	}).RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if l.Name = args[0]; f.Changed("latitude") {
			l.Latitude, l.Longitude = latitude, longitude
		}
		if len(l.Nodes) == 0 && l.Like+l.Out != "" {
			return errors.New("--like and --out require --node")
		}
		if slices.ContainsFunc([]string{"node", "backend", "target", "profile", "file", "bypass"}, f.Changed) {
			return o.run(cmd, args)
		}
		return locationOnly(cmd, args)
	}
	return cmd
}

// writeOpenTraffic lists the connections that stopping a location would cut off.
func writeOpenTraffic(w io.Writer, a *api.Arrivals) {
	if a.Open != nil {
		fmt.Fprintf(w, "open at its gateways: %s\n", a.Open)
	}
	if len(a.Unknown) > 0 {
		output.Line(w, "not counted: %s", strings.Join(a.Unknown, ", "))
	}
	if len(a.Backends) == 0 {
		return
	}
	output.Table(w, []any{"BACKEND", "USED BY", "LOCATION", "OPEN", "LAST USED"}, a.Backends, func(b *api.BackendTraffic) []any {
		return []any{b.Backend, b.Node, locationLabel(b.Location), b.Open.String(), formatTime(b.LastUsed)}
	})
}

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
	"meridian/cmd/meridian/setup"
)

func newProfile(a *globalFlags) *cobra.Command {
	cmd := group("profile",
		subcommand("list", runQuery(a, noArgument((*client.Client).Profiles), writeProfiles)),
		subcommand("show NAME", runQuery(a, firstArgument((*client.Client).Profile), writeProfile)),
		newProfileActivate(a), newProfileSwitchover(a), newProfileRelease(a), newProfileMaintenance(a),
	)
	cmd.AddCommand(a.switchCommands(switchable{
		argument: "NAME",
		patch: func(ctx context.Context, c *client.Client, name string, p api.EndpointPatch, t api.ChangeOptions) (api.Change, error) {
			return c.PatchProfile(ctx, name, api.ProfilePatch{Status: p.Status, For: p.For}, t)
		},
	})...)
	cmd.AddCommand(editCommands(a, "profile", "NAME")...)
	return cmd
}

func writeProfiles(w io.Writer, all *api.Profiles) {
	header := []any{"PROFILE", "METHOD", "TTL", "STATUS", "SERVING", "WHY"}
	output.Table(w, header, all.Profiles, func(p *api.Profile) []any {
		return []any{p.Name, p.Method, p.TTL, orFailing(w, p.MonitorStatus, p.FailingIn), p.Serving, p.Why}
	})
}

func writeProfile(w io.Writer, p *api.Profile) {
	fmt.Fprintf(w, "%s %s, ttl %d, %s, serving %s\n", p.FQDN, p.Method, p.TTL,
		orFailing(w, p.MonitorStatus, p.FailingIn), p.Serving)
	if p.Active != nil {
		fmt.Fprintln(w, p.Active.Text)
	}
	if f := p.Failover; f != nil {
		fmt.Fprintf(w, "failover time: %.0f to %.0f s for new queries, %.0f to %.0f s for clients with cached answers\n",
			f.DetectionBest, f.DetectionWorst, f.ClientsBest, f.ClientsWorst)
	}
	writeSettings(w, p.Settings)
	output.Table(w, []any{"ENDPOINT", "TARGET", "STATUS", "TIER", "CANDIDATE", "WHY"}, p.Endpoints, func(e *api.Endpoint) []any {
		status := e.MonitorStatus
		if slices.Contains(p.FailingIn, e.Home) {
			status = orFailing(w, status, []string{e.Home})
		}
		return []any{e.Name, targetOf(e), status, e.Tier, e.Candidate, e.Why}
	})
	for _, location := range slices.Sorted(maps.Keys(p.DirectNames)) {
		output.Line(w, "direct name in %s: %s", location, p.DirectNames[location])
	}
}

// orFailing replaces the status Online if the application fails in the named services or locations.
// TSV is read by scripts, so it has the same status as JSON.
func orFailing(w io.Writer, status string, names []string) string {
	const maxNames = 3
	if status != "Online" || len(names) == 0 || output.PrinterOf(w).TSV {
		return status
	}
	if len(names) > maxNames {
		names = append(names[:maxNames:maxNames], "…")
	}
	return "Failing(" + strings.Join(names, ",") + ")"
}

// targetOf returns the location, address or nested profile to which an endpoint points.
func targetOf(e *api.Endpoint) string {
	if e.Location != "" {
		return locationLabel(e.Location)
	}
	return e.Target + e.Profile
}

func newService(a *globalFlags) *cobra.Command {
	s := &setup.ServiceAdd{}
	o := &additionFlags{global: a, build: s.Build}
	add := &cobra.Command{Use: "add NAME", Args: cobra.ExactArgs(1), RunE: o.run}
	o.addFlags(add)
	o.addFile(add)
	f := add.Flags()
	f.StringVar(&o.into, "into", "", "included file to write the service to, relative to the service document")
	f.StringArrayVar(&s.Hostnames, "hostname", nil, "additional host name of the service; point it to NAME.ZONE with a CNAME record (repeatable)")
	f.StringArrayVar(&s.BackendFlags, "backend", nil, "server that the gateways forward requests to, as LOCATION=URL (repeatable)")
	f.StringArrayVar(&s.TargetFlags, "target", nil, "server that clients connect to directly, as LOCATION=IP or LOCATION=HOSTNAME (repeatable)")
	f.StringArrayVar(&s.Locations, "location", nil, "location whose addresses the service shares (repeatable; default: all)")
	f.StringVar(&s.Method, "routing-method", "Performance", "how a location is chosen for each client: Performance, Priority or Weighted")
	f.StringVar(&s.Protocol, "protocol", "", "protocol of the health check: HTTP, HTTPS or TCP (default: HTTP with --target, otherwise that of the location)")
	f.IntVar(&s.Port, "port", 0, "port of the health check (default: 80 or 443 with --target, otherwise that of the location)")
	f.StringVar(&s.ProbePath, "path", "", pathUsage)
	add.MarkFlagsMutuallyExclusive("backend", "target", "location")
	add.MarkFlagsMutuallyExclusive("backend", "port")
	cmd := group("service", add, subcommand("list", runQuery(a, listServices, writeProfiles)))
	addProfileCommands(cmd, newProfile(a))
	return cmd
}

func listServices(ctx context.Context, c *client.Client, _ []string) (api.Profiles, error) {
	all, err := c.Profiles(ctx)
	return withoutGenerated(all), err
}

// withoutGenerated removes the profiles of individual locations and gateways.
func withoutGenerated(all api.Profiles) api.Profiles {
	listed := len(all.Profiles)
	all.Profiles = slices.DeleteFunc(all.Profiles, func(p api.Profile) bool { return p.Generated })
	all.Total -= listed - len(all.Profiles)
	return all
}

// autoLocation is the argument that removes the override of "profile activate".
const autoLocation = "auto"

// activationCommand returns a command whose arguments are a profile and one of its locations, or a keyword.
func activationCommand(a *globalFlags, use string, keywords ...string) *cobra.Command {
	notEmpty := func(_ *cobra.Command, args []string) error {
		if slices.Contains(args, "") {
			return errors.New("PROFILE and LOCATION must not be empty")
		}
		return nil
	}
	cmd := &cobra.Command{Use: use, Args: cobra.ExactArgs(2), PreRunE: notEmpty}
	cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
		var names []string
		switch len(args) {
		case 0:
			names = a.fetchNames(cmd.Context(), namesFrom((*client.Client).Profiles, "profiles[?active].name"))
		case 1:
			profile := func(c *client.Client, ctx context.Context) (api.Profile, error) { return c.Profile(ctx, args[0]) }
			names = append(a.fetchNames(cmd.Context(), namesFrom(profile, "endpoints[].location")), keywords...)
		}
		return names, cobra.ShellCompDirectiveNoFileComp
	}
	return cmd
}

func newProfileSwitchover(a *globalFlags) *cobra.Command {
	var s api.Switchover
	cmd := activationCommand(a, "switchover PROFILE LOCATION")
	cmd.Flags().BoolVar(&s.Pause, "pause", false, "return once the active location is drained, and keep holding requests")
	return a.mutation(cmd, func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
		if s.Location = args[1]; !cmd.Flags().Changed("timeout") {
			t.Timeout = 31 * time.Second // longer than requests are held
		}
		return c.Switchover(ctx, args[0], s, t)
	})
}

func newProfileRelease(a *globalFlags) *cobra.Command {
	cmd := activationCommand(a, "release PROFILE LOCATION")
	return a.mutation(cmd, func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
		return c.ReleaseLocation(ctx, args[0], args[1], t)
	})
}

func newProfileActivate(a *globalFlags) *cobra.Command {
	var p api.ActivationPatch
	cmd := activationCommand(a, "activate PROFILE LOCATION|auto", autoLocation)
	send := func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
		if args[1] != autoLocation {
			p.Location = &args[1]
		}
		return c.PatchActivation(ctx, args[0], p, t)
	}
	ask := confirmation{api.FindingOutOfContact, "nodes of other locations are out of contact", "Continue?"}
	a.guardedMutation(cmd, confirming(cmd, ask, send))
	cmd.Flags().StringVar(&p.For, "for", "", "duration of the override, such as 30m (default: until you set it to auto)")
	return cmd
}

// activationSubject is changeSubject for setting or clearing an active location.
func activationSubject(c *api.Change) string {
	profile := strings.TrimPrefix(c.Object, "profileActivation/")
	if c.Value == "" {
		return "choose the active location of profile " + profile + " automatically"
	}
	return "activate " + locationLabel(c.Value) + " for profile " + profile
}

// roleText describes the role of one of a service's locations. It is empty without singleActive.
func roleText(a *api.ActiveLocation, location string) string {
	switch {
	case a == nil:
		return ""
	case a.NoMajority:
		return "role unknown"
	case a.Location == location:
		return "active"
	case a.Deposed != nil && slices.Contains(*a.Deposed, location):
		return "deposed"
	}
	return "standby"
}

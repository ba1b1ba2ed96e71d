package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
)

func newProfile(a *adminAccess) *cobra.Command {
	cmd := &cobra.Command{Use: "profile", Short: "Profiles: see them, switch them"}
	cmd.AddCommand(
		verb("list", "All profiles", shows(a, noArgument(newest((*client.Client).Profiles)), writeProfiles)),
		verb("show NAME", "One profile with its endpoints", shows(a, firstArgument((*client.Client).Profile), writeProfile)),
	)
	cmd.AddCommand(a.switches(switchable{
		argument: "NAME", disable: "Switch a profile off: its name is answered by nothing", enable: "Switch a profile on again",
		reset: "Remove the overrides of a profile: the plan counts",
		order: func(ctx context.Context, c *client.Client, name string, p api.EndpointPatch, t api.Terms) (api.Change, error) {
			return c.PatchProfile(ctx, name, api.ProfilePatch{Status: p.Status, For: p.For}, t)
		},
	})...)
	cmd.AddCommand(newEdits(a, profileKind())...)
	return cmd
}

func writeProfiles(w io.Writer, all *api.Profiles) {
	tableOf(w, []any{"PROFILE", "METHOD", "TTL", "STATUS", "SERVING", "WHY"}, all.Profiles, func(p *api.Profile) []any {
		return []any{p.Name, p.Method, p.TTL, p.MonitorStatus, p.Serving, p.Why}
	})
}

func writeProfile(w io.Writer, p *api.Profile) {
	fmt.Fprintf(w, "%s %s, ttl %d, %s, serving %s\n", p.FQDN, p.Method, p.TTL, p.MonitorStatus, p.Serving)
	if f := p.Failover; f != nil {
		fmt.Fprintf(w, "a dead endpoint is left after %.0f to %.0f s by new answers, %.0f to %.0f s by clients with caches\n",
			f.DetectionBest, f.DetectionWorst, f.ClientsBest, f.ClientsWorst)
	}
	writeSettings(w, p.Settings)
	tableOf(w, []any{"ENDPOINT", "TARGET", "STATUS", "TIER", "CANDIDATE", "WHY"}, p.Endpoints, func(e *api.Endpoint) []any {
		return []any{e.Name, targetOf(e), e.MonitorStatus, e.Tier, e.Candidate, e.Why}
	})
}

// targetOf returns the target of an endpoint.
func targetOf(e *api.Endpoint) string {
	if e.Location != "" {
		return place(e.Location)
	}
	return e.Target + e.Profile
}

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
)

var errNoEndpoint = errors.New("there is no such endpoint")

func newEndpoint(a *adminAccess) *cobra.Command {
	cmd := &cobra.Command{Use: "endpoint", Short: "Endpoints of profiles, as PROFILE/ENDPOINT"}
	cmd.AddCommand(newEndpointList(a), newEndpointShow(a))
	cmd.AddCommand(a.switches(switchable{
		argument: "PROFILE/ENDPOINT", shares: true, disable: "Take an endpoint out of service", enable: "Put an endpoint back into service",
		reset: "Remove the overrides of an endpoint: the plan counts",
		order: func(ctx context.Context, c *client.Client, name string, p api.EndpointPatch, t api.Terms) (api.Change, error) {
			profile, endpoint, err := splitEndpoint(name)
			if err != nil {
				return api.Change{}, err
			}
			return c.PatchEndpoint(ctx, profile, endpoint, p, t)
		},
	})...)
	cmd.AddCommand(newEdits(a, endpointKind())...)
	return cmd
}

// splitEndpoint reads PROFILE/ENDPOINT.
func splitEndpoint(arg string) (profile, endpoint string, err error) {
	profile, endpoint, found := strings.Cut(arg, "/")
	if !found || profile == "" || endpoint == "" {
		return "", "", fmt.Errorf("endpoint %q: want PROFILE/ENDPOINT, such as shop/us", arg)
	}
	return profile, endpoint, nil
}

func newEndpointList(a *adminAccess) *cobra.Command {
	return verb("list PROFILE", "The endpoints of a profile", a.with(func(cmd *cobra.Command, args []string, c *client.Client) error {
		p, err := c.Profile(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		return a.show(cmd.OutOrStdout(), p.Endpoints, func(w io.Writer) {
			tableOf(w, []any{"ENDPOINT", "STATUS", "EFFECTIVE", "PLAN", "INTENT", "WHY"}, p.Endpoints, func(e *api.Endpoint) []any {
				return slices.Concat([]any{p.Name + "/" + e.Name, e.MonitorStatus}, columns(e.Settings, "endpointStatus"), []any{e.Why})
			})
		})
	}))
}

func newEndpointShow(a *adminAccess) *cobra.Command {
	return verb("show PROFILE/ENDPOINT", "One endpoint", a.with(func(cmd *cobra.Command, args []string, c *client.Client) error {
		profile, name, err := splitEndpoint(args[0])
		if err != nil {
			return err
		}
		p, err := c.Profile(cmd.Context(), profile)
		if err != nil {
			return err
		}
		for i := range p.Endpoints {
			if e := &p.Endpoints[i]; e.Name == name {
				return a.show(cmd.OutOrStdout(), e, func(w io.Writer) {
					fmt.Fprintf(w, "%s/%s %s, %s: %s\n", profile, name, targetOf(e), e.MonitorStatus, e.Why)
					writeSettings(w, e.Settings)
				})
			}
		}
		return fmt.Errorf("endpoint %q: %w in profile %s", name, errNoEndpoint, profile)
	}))
}

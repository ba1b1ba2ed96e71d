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
	"meridian/cmd/meridian/output"
)

var errNoEndpoint = errors.New("not found")

func newEndpoint(a *globalFlags) *cobra.Command {
	cmd := group("endpoint", newEndpointList(a), newEndpointShow(a))
	cmd.AddCommand(a.switchCommands(switchable{
		argument: "PROFILE/ENDPOINT", shares: true, confirms: true,
		patch: func(ctx context.Context, c *client.Client, name string, p api.EndpointPatch, t api.ChangeOptions) (api.Change, error) {
			profile, endpoint, err := splitEndpoint(name)
			if err != nil {
				return api.Change{}, err
			}
			return c.PatchEndpoint(ctx, profile, endpoint, p, t)
		},
	})...)
	cmd.AddCommand(editCommands(a, "endpoint", "PROFILE/ENDPOINT")...)
	return cmd
}

// splitEndpoint parses PROFILE/ENDPOINT.
func splitEndpoint(arg string) (profile, endpoint string, err error) {
	profile, endpoint, found := strings.Cut(arg, "/")
	if !found || profile == "" || endpoint == "" {
		return "", "", fmt.Errorf("invalid endpoint %q: must be PROFILE/ENDPOINT, such as shop/us", arg)
	}
	return profile, endpoint, nil
}

func newEndpointList(a *globalFlags) *cobra.Command {
	return subcommand("list PROFILE", a.withClient(func(cmd *cobra.Command, args []string, c *client.Client) error {
		p, err := c.Profile(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		return a.show(cmd.OutOrStdout(), p.Endpoints, func(w io.Writer) {
			header := []any{"ENDPOINT", "TARGET", "STATUS", "EFFECTIVE", "PLAN", "OVERRIDE", "WHY"}
			output.Table(w, header, p.Endpoints, func(e *api.Endpoint) []any {
				row := []any{p.Name + "/" + e.Name}
				if !output.PrinterOf(w).TSV { // scripts depend on the positions of the columns
					row = append(row, targetOf(e))
				}
				return slices.Concat(row, []any{e.MonitorStatus}, settingCells(e.Settings, "endpointStatus"), []any{e.Why})
			})
		})
	}))
}

func newEndpointShow(a *globalFlags) *cobra.Command {
	return subcommand("show PROFILE/ENDPOINT", a.withClient(func(cmd *cobra.Command, args []string, c *client.Client) error {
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
		return fmt.Errorf("endpoint %q %w in profile %s", name, errNoEndpoint, profile)
	}))
}

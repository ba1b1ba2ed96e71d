package main

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/configs"
	"meridian/dnsserver"
)

func newZone(a *globalFlags) *cobra.Command {
	cmd := &cobra.Command{Use: "zone"}
	var signed bool
	cmd.AddCommand(
		subcommand("delegation", runQuery(a, func(ctx context.Context, c *client.Client, _ []string) (api.List[string], error) {
			z, err := c.Zone(ctx)
			signed = z.Signed
			return z.Lines, err
		}, func(w io.Writer, lines *api.List[string]) {
			for _, line := range *lines {
				fmt.Fprintln(w, line)
			}
			if signed {
				fmt.Fprintln(w, "; DNSSEC is enabled: also add the DS record that `meridian dnssec ds` prints")
			}
		})),
		newZoneCheck(a), newZoneCompare(a), newZoneExport(a),
	)
	return cmd
}

// selectZone returns the served zone with a name, or the main zone if name is empty.
func selectZone(cmd *cobra.Command, s *configs.Service, name string) (*dnsserver.Zone, error) {
	var names []string
	for i, z := range s.Zones {
		if strings.EqualFold(string(z.Origin), strings.TrimSuffix(name, ".")+".") {
			return &s.Zones[i], nil
		}
		names = append(names, string(z.Origin))
	}
	if name != "" {
		return nil, fmt.Errorf("%q is not a zone of this service; must be one of %s", name, strings.Join(names, ", "))
	}
	if len(names) > 1 {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: this covers only %s; repeat the command for %s\n", names[0], strings.Join(names[1:], ", "))
	}
	return &s.Zones[0], nil
}

package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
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
		subcommand("check",
			runCheck(a, noArgument((*client.Client).CheckZone), writeZoneCheck, func(z *api.ZoneCheck) bool { return z.OK })),
	)
	return cmd
}

func writeZoneCheck(w io.Writer, z *api.ZoneCheck) {
	tableOf(w, []any{"SERVER", "ROLE", "TRANSPORT", "", "DETAIL"}, z.Asked, func(p *api.ZoneProbe) []any {
		return []any{p.Server, p.Role, p.Transport, map[bool]string{true: "ok", false: "FAILED"}[p.OK], p.Detail}
	})
	for _, t := range z.Text {
		printLine(w, "%s", t)
	}
	for _, note := range z.Notes {
		printLine(w, "note: %s", note)
	}
	if z.OK {
		fmt.Fprintln(w, "parent and name servers agree")
	}
}

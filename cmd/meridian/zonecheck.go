package main

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
)

func newZoneCheck(a *globalFlags) *cobra.Command {
	var strict bool
	passed := func(z *api.ZoneCheck) bool { return z.OK && (!strict || z.Hosts != nil && z.Hosts.OK) }
	cmd := subcommand("check", runCheck(a, noArgument((*client.Client).CheckZone), writeZoneCheck, passed))
	cmd.Flags().BoolVar(&strict, "strict", false, "also exit 1 if a host name has a warning or could not be checked")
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
	writeHostChecks(w, z.Hosts)
}

// writeHostChecks prints the warnings last, where a long list cannot hide them.
func writeHostChecks(w io.Writer, hosts *api.HostChecks) {
	if hosts == nil {
		fmt.Fprintln(w, "note: host names were not checked, because this node runs an earlier release")
		return
	}
	write := func(result api.HostResult, label string) (count int) {
		for _, c := range hosts.Checks {
			if c.Result == result {
				printLine(w, "%s: %s (%s): %s", label, c.Host, c.Check, c.Detail)
				count++
			}
		}
		return count
	}
	write(api.HostOK, "ok")
	if failed := write(api.HostNotChecked, "NOT CHECKED") + write(api.HostWarning, "WARNING"); failed > 0 {
		fmt.Fprintf(w, "%d of %d host name checks did not pass; see docs/start/current-provider.md\n",
			failed, len(hosts.Checks))
	}
}

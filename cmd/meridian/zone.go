package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
	"meridian/cmd/meridian/zoneexport"
	"meridian/configs"
	"meridian/dnsserver"
)

func newZone(a *globalFlags) *cobra.Command {
	var signed bool
	return group("zone",
		subcommand("delegation", runQuery(a, func(ctx context.Context, c *client.Client, _ []string) (api.List[string], error) {
			z, err := c.Zone(ctx)
			signed = z.Signed
			return z.Lines, err
		}, func(w io.Writer, lines *api.List[string]) {
			output.UnwrappedLines(w, "", *lines)
			if signed {
				fmt.Fprintln(w, "; DNSSEC is enabled: also add the DS record that `meridian dnssec ds` prints")
			}
		})),
		newZoneCheck(a), newZoneCompare(a), newZoneExport(a),
	)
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

func newZoneCheck(a *globalFlags) *cobra.Command {
	var strict bool
	passed := func(z *api.ZoneCheck) bool { return z.OK && (!strict || z.Hosts != nil && z.Hosts.OK) }
	cmd := subcommand("check", runCheck(a, noArgument((*client.Client).CheckZone), writeZoneCheck, passed))
	cmd.Flags().BoolVar(&strict, "strict", false, "also exit 1 if a host name has a warning or could not be checked")
	return cmd
}

// writeZoneCheck ends with the errors, if there are any. It then lists only the queries that failed.
func writeZoneCheck(w io.Writer, z *api.ZoneCheck) {
	all := z.OK || output.PrinterOf(w).TSV
	asked := slices.DeleteFunc(slices.Clone(z.Asked), func(p api.ZoneProbe) bool { return p.OK && !all })
	if all || len(asked) > 0 {
		output.Table(w, []any{"SERVER", "ROLE", "TRANSPORT", "", "DETAIL"}, asked, func(p *api.ZoneProbe) []any {
			return []any{p.Server, p.Role, p.Transport, map[bool]string{true: "ok", false: "FAILED"}[p.OK], p.Detail}
		})
	} else {
		fmt.Fprintf(w, "queries answered: %d\n", len(z.Asked))
	}
	output.Lines(w, "note: ", z.Notes)
	if z.OK {
		fmt.Fprintln(w, "parent and name servers agree")
	}
	writeHostChecks(w, z.Hosts)
	output.Lines(w, "error: ", z.Text)
}

// writeHostChecks prints the warnings last, where a long list cannot hide them.
func writeHostChecks(w io.Writer, hosts *api.HostChecks) {
	if hosts == nil {
		return
	}
	write := func(result api.HostResult, label string) (count int) {
		for _, c := range hosts.Checks {
			if c.Result == result {
				output.Line(w, "%s: %s (%s): %s", label, c.Host, c.Check, c.Detail)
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

func newZoneExport(a *globalFlags) *cobra.Command {
	cmd := command("export [ZONE]")
	file := cmd.Flags().StringP("file", "f", "", "service document to export, instead of the plan of a running node")
	dir := cmd.Flags().String("out", "", "directory in which to write one file for each zone (default: print one zone)")
	cmd.RunE = a.withClient(func(cmd *cobra.Command, args []string, c *client.Client) error {
		o := zoneexport.Options{Serial: uint32(time.Now().Unix()), Lookup: func(host string) []netip.Addr {
			ctx, cancel := context.WithTimeout(cmd.Context(), a.timeout)
			defer cancel()
			addrs, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host) // the export warns about the name
			for i := range addrs {
				addrs[i] = addrs[i].Unmap()
			}
			return addrs
		}}
		s, err := zoneexport.Load(cmd.Context(), c, *file, &o)
		if err != nil {
			return err
		}
		x, files := zoneexport.New(s, o), []zoneexport.File{}
		if *dir != "" && len(args) == 0 {
			for i := range s.Zones {
				files = append(files, x.Export(&s.Zones[i]))
			}
			return writeZoneFiles(cmd, a, files, *dir)
		}
		z, err := selectZone(cmd, s, cmp.Or(args...))
		if err != nil {
			return err
		}
		return writeZoneFiles(cmd, a, append(files, x.Export(z)), *dir)
	})
	return cmd
}

func writeZoneFiles(cmd *cobra.Command, a *globalFlags, files []zoneexport.File, dir string) (err error) {
	text := files[0].Text
	if dir != "" {
		if text, err = zoneexport.Save(files, dir); err != nil {
			return err
		}
	}
	if a.structuredOutput() {
		err = a.show(cmd.OutOrStdout(), files, nil)
	} else {
		_, err = io.WriteString(cmd.OutOrStdout(), text)
	}
	for _, f := range files {
		output.UnwrappedLines(cmd.ErrOrStderr(), "warning: ", f.Warnings)
		if !f.Complete && err == nil {
			err = exitError(exitRefused)
		}
	}
	return err
}

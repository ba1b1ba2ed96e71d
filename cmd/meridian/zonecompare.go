package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
	"meridian/cmd/meridian/remoteplan"
	"meridian/cmd/meridian/zonecompare"
	"meridian/configs"
	"meridian/dnsserver"
)

type zoneCompareFlags struct {
	*globalFlags
	with, clients     []string
	meridian, oldZone string
	rate              int
}

// zoneComparison is the output of "zone compare".
type zoneComparison struct {
	OK      bool                  `json:"ok"`
	Servers []*zonecompare.Report `json:"servers"`
}

func newZoneCompare(a *globalFlags) *cobra.Command {
	z := &zoneCompareFlags{globalFlags: a}
	cmd := command("compare [ZONE]")
	cmd.RunE = runCheck(a, func(ctx context.Context, c *client.Client, args []string) (zoneComparison, error) {
		return z.run(ctx, cmd, c, cmp.Or(args...))
	}, writeZoneComparison, func(r *zoneComparison) bool { return r.OK })
	f := cmd.Flags()
	f.StringSliceVar(&z.with, "with", nil, "old name server, as host or host:port (required; can be repeated)")
	f.StringVar(&z.meridian, "meridian", "", "Meridian name server, as host or host:port (default: the node's DNS listener, or else one of nameServers)")
	f.StringVar(&z.oldZone, "old-zone", "", "zone file or Route 53 listing with the names of the old zone, if its server refuses zone transfers")
	f.StringSliceVar(&z.clients, "client", nil, "additional client address or network for steered names (can be repeated)")
	f.IntVar(&z.rate, "rate", 500, "maximum number of queries per second to each server")
	return cmd
}

func (z *zoneCompareFlags) run(ctx context.Context, cmd *cobra.Command, c *client.Client, name string) (out zoneComparison, err error) {
	if len(z.with) == 0 {
		return out, errors.New("--with is required; set it to one of the zone's old name servers")
	}
	if z.rate < 1 {
		return out, fmt.Errorf("--rate %d: must be at least 1", z.rate)
	}
	b, _, err := remoteplan.Fetch(ctx, c, "")
	if err != nil {
		return out, err
	}
	s, err := b.Compile(configs.Options{})
	if err != nil {
		return out, err
	}
	zone, err := selectZone(cmd, s, name)
	if err != nil {
		return out, err
	}
	o, err := z.options(s, zone)
	if err != nil {
		return out, err
	}
	out.OK = true
	for _, host := range z.with {
		if o.Old, err = zonecompare.Connect(ctx, host, zone.Origin, z.rate); err != nil {
			return out, fmt.Errorf("--with %s: %w", host, err)
		}
		if o.Meridian, err = z.findMeridian(ctx, c, zone, o.Old); err != nil {
			return out, err
		}
		o.Progress = compareProgress(cmd.ErrOrStderr())
		r := zonecompare.Compare(ctx, o)
		out.OK, out.Servers = out.OK && r.OK, append(out.Servers, r)
	}
	return out, nil
}

func (z *zoneCompareFlags) options(s *configs.Service, zone *dnsserver.Zone) (zonecompare.Options, error) {
	o := zonecompare.OptionsFor(s, zone)
	for _, text := range z.clients {
		network, err := parseClient(text)
		if err != nil {
			return o, err
		}
		if network.IsValid() {
			o.Clients = append(o.Clients, network)
		}
	}
	if o.HasOldNames = z.oldZone != ""; o.HasOldNames {
		return o, zonecompare.AddOldNames(o.Names, z.oldZone, zone.Origin)
	}
	return o, nil
}

// findMeridian returns a name server that serves the node's plan. It does not use the delegation,
// which still leads to the old provider.
func (z *zoneCompareFlags) findMeridian(ctx context.Context, c *client.Client, zone *dnsserver.Zone, old *zonecompare.Server) (*zonecompare.Server, error) {
	status, err := c.Status(ctx)
	if err != nil {
		return nil, err
	}
	hosts := []string{z.meridian}
	if z.meridian == "" {
		hosts = zonecompare.NameServerHosts(z.serverList(), status.Listeners, zone.NameServers)
	}
	var errs []error
	for _, host := range hosts {
		s, err := zonecompare.Connect(ctx, host, zone.Origin, z.rate)
		switch {
		case err != nil:
		case s.Address == old.Address, z.meridian == "" && s.SOA == old.SOA:
			return nil, fmt.Errorf("%s and %s have the same SOA record; --with must be a server of the other provider, and --meridian one of Meridian's", old.Address, s.Address)
		case s.Serial != status.Plan.Serial:
			err = fmt.Errorf("%s has the SOA serial %d, but the plan has %d", s.Address, s.Serial, status.Plan.Serial)
		default:
			return s, nil
		}
		errs = append(errs, err)
	}
	return nil, fmt.Errorf("no Meridian name server answers with the current plan; use --meridian to name one:\n%w", errors.Join(errs...))
}

// compareProgress returns a function that updates one line on a terminal, and otherwise prints a
// line every few seconds.
func compareProgress(w io.Writer) func(done, total int) {
	terminal, interval := output.IsTerminal(w), 3*time.Second
	if terminal {
		interval = 200 * time.Millisecond
	}
	var mu sync.Mutex
	last := time.Now()
	return func(done, total int) {
		mu.Lock()
		defer mu.Unlock()
		if done < total && time.Since(last) < interval {
			return
		}
		last = time.Now()
		end := "\n"
		if terminal && done < total {
			end = "\r"
		}
		fmt.Fprintf(w, "comparing: %d%%%s", 100*done/total, end)
	}
}

func writeZoneComparison(w io.Writer, c *zoneComparison) {
	for _, r := range c.Servers {
		output.Line(w, "%s at %s (old) and %s (Meridian): %s, %d queries", r.Zone, r.Old, r.Meridian, api.Counted(r.Names, "name"), r.Queries)
		writeZoneDifferences(w, r.Expected, " (expected)")
		writeZoneDifferences(w, r.Differences, "")
		fmt.Fprintln(w)
		for _, f := range r.Unanswered {
			output.Line(w, "unanswered: %s: %s", f.Name, f.Error)
		}
		output.Lines(w, "note: ", r.Notes)
		if len(r.Differences) > 0 {
			output.Line(w, "%s", api.Counted(len(r.Differences), "unexpected difference"))
		}
		switch failed := len(r.Unanswered) + r.Skipped; {
		case failed > 0:
			output.Line(w, "incomplete: %s could not be compared; check both servers, or lower --rate", api.Counted(failed, "name"))
		case r.OK && r.OldNames == "none":
			output.Line(w, "no unexpected differences in the names that Meridian has")
		case r.OK:
			output.Line(w, "no unexpected differences")
		}
	}
}

func writeZoneDifferences(w io.Writer, differences []zonecompare.Difference, suffix string) {
	kinds := map[string]string{
		"missing": "missing in Meridian", "extra": "only in Meridian", "rcode": "different response code",
		"data": "different data", "ttl": "different TTL", "share": "different shares of the answers",
	}
	for _, d := range differences {
		fmt.Fprintf(w, "\n%s %s: %s%s\n  old:      %s\n  Meridian: %s\n", d.Name, d.Type, kinds[d.Kind], suffix, output.Sanitize(d.Old.String()), output.Sanitize(d.Meridian.String()))
		if len(d.Clients) > 0 {
			fmt.Fprintf(w, "  clients:  %s\n", strings.Join(d.Clients, ", "))
		}
	}
}

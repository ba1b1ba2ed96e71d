package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/netip"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
)

func newResolve(a *globalFlags) *cobra.Command {
	var from, through, rrtype string
	var explain bool
	var at timeFlag
	cmd := command("resolve NAME")
	cmd.RunE = runQuery(a, func(ctx context.Context, c *client.Client, args []string) (out api.ResolveResult, err error) {
		q := api.ResolveRequest{Name: args[0], Type: strings.ToUpper(rrtype), Explain: explain, At: at.Time}
		if q.Client, err = parseClient(from); err != nil {
			return out, err
		}
		if through != "" {
			if q.Resolver, err = netip.ParseAddr(through); err != nil {
				return out, fmt.Errorf("invalid resolver %q: must be an IP address", through)
			}
		}
		return c.Resolve(ctx, q)
	}, writeResolve)
	f := cmd.Flags()
	f.StringVar(&from, "client", "", "IP address or network of the client, sent as the EDNS client subnet")
	f.StringVar(&through, "resolver", "", "IP address of the resolver, used if --client is private or not set (default 127.0.0.1)")
	f.StringVar(&rrtype, "type", "A", "DNS record type to query")
	f.BoolVar(&explain, "explain", false, "show every routing step, and why each endpoint was selected or skipped")
	f.Var(&at, "at", "replay the answers of an earlier time, such as \"2026-12-28 14:05\" (UTC) or 90m (ago)")
	return cmd
}

// parseClient parses a network or an address. An address is widened to the /24 or /56
// that resolvers commonly send.
func parseClient(s string) (netip.Prefix, error) {
	if s == "" {
		return netip.Prefix{}, nil
	}
	if p, err := netip.ParsePrefix(s); err == nil {
		return p, nil
	}
	addr, err := netip.ParseAddr(s)
	if err != nil {
		return netip.Prefix{}, fmt.Errorf("invalid client %q: must be an IP address or a network in CIDR notation", s)
	}
	bits := 24
	if addr.Unmap().Is6() {
		bits = 56
	}
	return addr.Unmap().Prefix(bits)
}

func writeResolve(w io.Writer, r *api.ResolveResult) {
	if r.At != nil {
		writeReplay(w, r)
		return
	}
	printIfSet(w, "%s\n", r.TraceText)
	if other := r.WithoutSubnet; other != nil {
		var data []string
		for _, rr := range other.Answers {
			data = append(data, rr.Data)
		}
		fmt.Fprintf(w, "if resolver %s sends no client subnet, it gets %s\n\n",
			other.Resolver, cmp.Or(strings.Join(data, ", "), "no records"))
	}
	fmt.Fprintf(w, "%s %s: %s", r.Name, r.Type, r.Rcode)
	if r.Client != "" {
		fmt.Fprintf(w, " for %s, scope /%d", r.Client, r.Scope)
	}
	if r.Profile != "" {
		fmt.Fprintf(w, ", by profile %s (%s)", r.Profile, r.Reason)
	}
	fmt.Fprintln(w)
	if len(r.Answers) == 0 && r.Why != "" {
		fmt.Fprint(w, "no records")
		printIfSet(w, " (negative TTL %s)", nonZero(int(r.TTL)))
		fmt.Fprintf(w, ", because %s\n", r.Why)
	}
	for _, rr := range r.Answers {
		fmt.Fprintf(w, "%s %d IN %s %s\n", rr.Name, rr.TTL, rr.Type, rr.Data)
	}
}

func writeReplay(w io.Writer, r *api.ResolveResult) {
	asker := cmp.Or(r.Client, "resolver "+r.Resolver)
	fmt.Fprintf(w, "%s %s for %s at %s UTC\n", r.Name, r.Type, asker, r.At.UTC().Format(time.DateTime))
	output.UnwrappedLines(w, "Note: ", r.Notes)
	for i := range r.Groups {
		writeReplayGroup(w, &r.Groups[i])
	}
}

func writeReplayGroup(w io.Writer, g *api.ResolveGroup) {
	fmt.Fprintf(w, "\n%s: %s", strings.Join(g.Nodes, ", "), g.Status)
	if g.Plan != nil {
		fmt.Fprintf(w, ", plan %d", g.Plan.Seq)
	}
	if g.Isolated {
		fmt.Fprint(w, ", cut off from most locations")
	}
	fmt.Fprintln(w)
	for _, p := range g.Possible {
		fmt.Fprintf(w, "  %5.4g%%  %s", 100*p.Probability, p.Rcode)
		if len(p.Endpoints) > 0 {
			fmt.Fprintf(w, " from %s", strings.Join(p.Endpoints, ", "))
		}
		if p.Explored {
			fmt.Fprint(w, " (to measure its latency)")
		} else if p.Reason != "" {
			fmt.Fprintf(w, " (%s)", p.Reason)
		}
		fmt.Fprintln(w)
		for _, rr := range p.Answers {
			fmt.Fprintf(w, "          %s %d IN %s %s\n", rr.Name, rr.TTL, rr.Type, rr.Data)
		}
	}
	for line := range strings.Lines(g.TraceText) {
		fmt.Fprint(w, "  ", line)
	}
	for _, e := range g.Causes {
		fmt.Fprintf(w, "  Cause: %s  %s\n", e.At.UTC().Format(time.DateTime), output.Sanitize(e.Text))
	}
	output.UnwrappedLines(w, "  Note: ", g.Notes)
}

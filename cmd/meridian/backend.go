package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
)

func newBackend(a *globalFlags) *cobra.Command {
	cmd := group("backend",
		subcommand("list", runQuery(a, noArgument((*client.Client).Backends), writeBackends)),
		subcommand("show NAME", runQuery(a, firstArgument((*client.Client).Backend), writeBackend)),
	)
	var closeConnections bool
	switches := a.switchCommands(switchable{
		argument: "NAME", confirms: true,
		patch: func(ctx context.Context, c *client.Client, name string, p api.EndpointPatch, t api.ChangeOptions) (api.Change, error) {
			return c.PatchBackend(ctx, name, api.BackendPatch{Disabled: isDisabled(p.Status), For: p.For, CloseConnections: closeConnections}, t)
		},
	})
	for _, c := range switches {
		if c.Name() == "disable" {
			c.Flags().BoolVar(&closeConnections, "close-connections", false, "also close the open TCP connections and WebSockets to the backend")
		}
	}
	cmd.AddCommand(switches...)
	cmd.AddCommand(editCommands(a, "backend", "NAME")...)
	return cmd
}

func writeBackends(w io.Writer, all *api.Backends) {
	if len(all.Backends) == 0 {
		fmt.Fprintln(w, "the plan has no backends")
		return
	}
	var lines [][]any
	for i := range all.Backends {
		lines = append(lines, backendRows(&all.Backends[i])...)
	}
	header := []any{"BACKEND", "EFFECTIVE", "LOCATION", "NODE", "BREAKER", "UNTIL", "FAILURES", "LAST ERROR", "PROBES"}
	if !slices.ContainsFunc(all.Backends, isProbed) {
		header = header[:len(header)-1]
		for i := range lines {
			lines[i] = lines[i][:len(header)]
		}
	}
	output.Rows(w, header, lines)
	for i := range all.Backends {
		writeLocationState(w, &all.Backends[i])
	}
	writeSilentGateways(w, all.Backends[0].Silent)
}

func writeSilentGateways(w io.Writer, names []string) {
	if len(names) > 0 {
		fmt.Fprintln(w)
		output.Line(w, "these gateways did not respond, so their state is out of date or missing: %s", strings.Join(names, ", "))
	}
}

// writeLocationState explains why a backend is avoided or lost. It writes nothing for
// other backends.
func writeLocationState(w io.Writer, b *api.Backend) {
	switch b.LocationState {
	case "disabled":
		output.Line(w, "%s: location %s is disabled, so pools use it only if no other member is available", b.Name, b.Region)
	case "lost":
		output.Line(w, "%s: a drill is simulating the loss of location %s, so requests to this backend fail", b.Name, b.Region)
	}
}

func isProbed(b api.Backend) bool {
	return slices.ContainsFunc(b.Nodes, func(n api.BackendState) bool { return n.Probe != nil })
}

// probeText formats the probe result of a backend on one line.
func probeText(p *api.BackendProbe) string {
	switch {
	case p == nil:
		return ""
	case p.Standby && p.Reason == "ok":
		return p.Health + ", on standby"
	case p.Reason == "ok" || p.Reason == p.Health:
		return p.Health
	}
	return p.Health + ", " + p.Reason
}

// backendRows returns one table row for each gateway, or a single row if no gateway has
// reported on the backend.
func backendRows(b *api.Backend) (lines [][]any) {
	name, effective := b.Name, "Enabled"
	switch {
	case b.Disabled:
		effective = "Disabled"
	case b.LocationState == "disabled":
		effective = "Avoided"
	case b.LocationState == "lost":
		effective = "Lost"
	}
	for i := range b.Nodes {
		n := &b.Nodes[i]
		lines = append(lines, []any{
			name, effective, locationLabel(n.Location), n.Node, n.Breaker.State, formatTime(n.Breaker.Until),
			failureCount(&n.Breaker, n.Recent), orDash(failureText(n.Breaker.LastError)), orDash(probeText(n.Probe)),
		})
	}
	if len(lines) == 0 {
		return [][]any{{name, effective, "-", "-", "-", "-", "-", "-", "-"}}
	}
	return lines
}

// failureCount formats the number of failed attempts out of all attempts. If the breaker has
// counted none, it uses recent, which may be nil.
func failureCount(b *api.Breaker, recent *api.AttemptCounts) string {
	if b.Attempts == 0 && recent != nil {
		return fmt.Sprintf("%d of %d", recent.Errors+recent.Abandoned, recent.Attempts)
	}
	return fmt.Sprintf("%d of %d", b.Failures, b.Attempts)
}

func writeAttempts(w io.Writer, period string, n *api.AttemptCounts) {
	if n != nil {
		fmt.Fprintf(w, "%s: attempts %d, errors %d, abandoned %d\n", period, n.Attempts, n.Errors, n.Abandoned)
	}
}

// failureText formats a failed attempt on one line.
func failureText(e *api.BackendError) string {
	if e == nil {
		return ""
	}
	words := []string{formatTime(&e.At), nonZero(e.Status), e.Reason, e.Text}
	return strings.Join(slices.DeleteFunc(words, func(word string) bool { return word == "" }), " ")
}

func writeBackend(w io.Writer, b *api.Backend) {
	fmt.Fprintf(w, "%s %s", b.Name, b.URL)
	printIfSet(w, " in %s", b.Region)
	fmt.Fprintln(w)
	writeLocationState(w, b)
	fmt.Fprintf(w, "breaker rule: %s\n", cmp.Or(b.Rule, "none (the breaker can only be tripped manually)"))
	for _, p := range b.Pools {
		fmt.Fprintf(w, "member of %s, priority %d, weight %d\n", p.Pool, p.Priority, p.Weight)
	}
	writeSettings(w, b.Settings)
	for i := range b.Nodes {
		writeBackendState(w, &b.Nodes[i])
	}
	writeSilentGateways(w, b.Silent)
}

func writeBackendState(w io.Writer, n *api.BackendState) {
	fmt.Fprintf(w, "\nat %s in %s: %s\n", n.Node, locationLabel(n.Location), breakerText(&n.Breaker, n.Recent))
	writeAttempts(w, "last minute", n.Recent)
	writeAttempts(w, "total", n.Total)
	for _, o := range n.Outliers {
		fmt.Fprintf(w, "since %s: %s\n", formatTime(&o.Since), output.Sanitize(o.Text))
	}
	printIfSet(w, "last error: %s\n", output.Sanitize(failureText(n.Breaker.LastError)))
	if p := n.Probe; p != nil {
		fmt.Fprintf(w, "probes: %s since %s", probeText(p), formatTime(p.Since))
		printIfSet(w, " (%s)", output.Sanitize(p.Text))
		fmt.Fprintln(w)
	}
	printIfSet(w, "lookup: %s\n", n.Lookup)
	if len(n.Addresses) == 0 {
		return
	}
	output.Table(w, []any{"ADDRESS", "SOURCE", "AGE", "STATE", "IN FLIGHT", "LAST ERROR"}, n.Addresses, func(d *api.BackendAddress) []any {
		state := "used"
		if d.Stale {
			state = "stale"
		}
		if d.EjectedUntil != nil {
			state = "ejected until " + formatTime(d.EjectedUntil)
		}
		lastError := d.LastError
		if p := d.Probe; p != nil && p.Health != "up" && p.Reason != "ok" {
			lastError = cmp.Or(p.Text, lastError)
		}
		if d.Probe != nil && d.Probe.Health == "down" {
			state = probeText(d.Probe)
		}
		source := d.Source
		if d.Pod != "" {
			source = "pod/" + d.Pod
		}
		return []any{d.Address, source, fmt.Sprintf("%.0fs", d.AgeSeconds), state, d.InFlight, orDash(lastError)}
	})
}

// breakerText formats the state of a circuit breaker on one line.
func breakerText(b *api.Breaker, recent *api.AttemptCounts) string {
	text := b.State
	if b.Cause != "" {
		text += " (" + b.Cause + ")"
	}
	if b.Since != nil {
		text += " since " + formatTime(b.Since)
	}
	if b.Until != nil {
		text += " until " + formatTime(b.Until)
	}
	if b.Share > 0 && b.Share < 1 {
		text += fmt.Sprintf(", allows %.0f%% of requests", b.Share*100)
	}
	return text + ", " + failureCount(b, recent) + " attempts failed"
}

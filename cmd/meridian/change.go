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

// showChange prints a change. The command exits 3 if some of the requested nodes have
// not applied it yet.
func (a *globalFlags) showChange(w io.Writer, c *api.Change) error {
	err := a.show(w, c, func(w io.Writer) { writeChange(w, c) })
	return cmp.Or(err, incomplete(c))
}

func incomplete(c *api.Change) error {
	if c.Reached || c.Noop || c.DryRun {
		return nil
	}
	return exitError(exitIncomplete)
}

func writeChange(w io.Writer, c *api.Change) {
	for i := range c.Findings {
		output.Line(w, "%s: %s", c.Findings[i].Severity, c.Findings[i].Text)
	}
	writeChangeSummary(w, c)
	lineIfSet(w, "held: %s", c.Held)
	output.Lines(w, "", c.Notes)
	if c.Answers != nil {
		writeAnswerChanges(w, c.Answers)
	}
	if c.Forecast != nil {
		fmt.Fprintln(w)
		writeForecast(w, c.Forecast)
	}
	lineIfSet(w, "to apply this only if nothing has changed, add --if-state %s", c.State)
	writeChangeProgress(w, c)
	if incomplete(c) != nil && c.ID != "" {
		fmt.Fprintf(w, "accepted, but not yet applied on all requested nodes. To keep waiting, run: meridian change wait %s\n", c.ID)
	}
}

// writeChangeProgress lists the nodes that have applied a change, and those that have
// not.
func writeChangeProgress(w io.Writer, c *api.Change) {
	if len(c.Applied) > 0 {
		output.Table(w, []any{"APPLIED AT", "LOCATION", "MS"}, c.Applied, func(n *api.Applied) []any {
			return []any{n.Name, locationLabel(n.Location), fmt.Sprintf("%.1f", n.Ms)}
		})
	}
	for i := range c.Missing {
		writeMissing(w, &c.Missing[i])
	}
}

func writeChangeSummary(w io.Writer, c *api.Change) {
	what := changeSubject(c)
	switch {
	case c.DryRun:
		fmt.Fprintf(w, "%s: dry run, nothing was changed\n", what)
		return
	case c.Noop:
		fmt.Fprintf(w, "%s: no change needed\n", what)
		return
	case c.Property == "switchover", c.Property == "release": // the notes give the result
		return
	case c.Property == "activeLocation" && c.ID == "":
		fmt.Fprintf(w, "%s: already requested\n", what)
		return
	case c.ID == "":
		fmt.Fprintf(w, "%s: done by %s\n", what, c.Node)
		return
	}
	fmt.Fprintf(w, "%s: accepted by %s as %s, saved on %s", what, c.Node, c.ID, api.Counted(c.Durable, "node"))
	if c.Until != nil {
		fmt.Fprintf(w, ", until %s", formatTime(c.Until))
	}
	fmt.Fprintln(w)
}

// changeSubject describes the object and the value that a change sets.
func changeSubject(c *api.Change) string {
	switch c.Property {
	case "steeringStopped":
		return steeringSubject(c)
	case "activeLocation":
		return activationSubject(c)
	case "maintenance":
		_, profile, _ := strings.Cut(c.Object, "/")
		if c.Value == "" {
			return "end maintenance of " + profile
		}
		return "maintenance of " + profile
	}
	text := c.Object
	if c.Kind == "drill" && c.Value != "" {
		return text + " started"
	}
	if id, is := strings.CutPrefix(text, "location/"); is {
		text = "location/" + locationLabel(id)
	}
	if words := valueText(c.Property, c.Value); words != c.Value {
		return text + " " + words
	}
	if c.Property != "" {
		text += " " + c.Property
	}
	switch {
	case c.Value != "":
		return text + " " + c.Value
	case c.Property != "" && !c.Noop && !c.DryRun:
		return text + " override removed"
	}
	return text
}

// steeringSubject is changeSubject for stopping or resuming automatic steering.
func steeringSubject(c *api.Change) string {
	scope := "all profiles"
	if profile, one := strings.CutPrefix(c.Object, "profileSteering/"); one {
		scope = "profile " + profile
	}
	if c.Value == "" {
		return "resume steering of " + scope
	}
	return "stop steering of " + scope
}

func writeMissing(w io.Writer, m *api.Missing) {
	fmt.Fprintf(w, "missing at %s", m.Name)
	if m.Location != "" {
		fmt.Fprintf(w, " in %s", locationLabel(m.Location))
	}
	if m.UnreachableSince != nil {
		fmt.Fprintf(w, ", unreachable since %s", formatTime(m.UnreachableSince))
	}
	fmt.Fprintf(w, ": %s\n", m.Reason)
}

// writeAnswerChanges describes how DNS answers change.
func writeAnswerChanges(w io.Writer, d *api.AnswerChanges) {
	if d.Text != "" {
		fmt.Fprintln(w, strings.TrimSuffix(d.Text, "\n"))
		return
	}
	if len(d.Profiles)+len(d.Zone) == 0 {
		fmt.Fprintf(w, "no DNS answers change (%s compared)\n", api.Counted(d.Groups, "client group"))
	}
	for i := range d.Profiles {
		p := &d.Profiles[i]
		fmt.Fprintf(w, "%s %s (%d of %s)\n", p.Name, p.Kind, p.Groups, api.Counted(d.Groups, "client group"))
		for _, e := range p.Examples {
			fmt.Fprintf(w, "  %s %s: %s -> %s\n", e.Client, e.Geo, e.Before, e.After)
		}
	}
	output.UnwrappedLines(w, "", d.Zone)
}

func newChange(a *globalFlags) *cobra.Command {
	return group("change",
		listCommand(a, &cobra.Command{Use: "list"}, "changes", (*client.Client).Changes, writeChanges),
		subcommand("show ID", runQuery(a, func(ctx context.Context, c *client.Client, args []string) (api.Change, error) {
			return findChange(ctx, c, args[0], api.ChangeOptions{})
		}, writeChange)),
		newChangeWait(a),
	)
}

func writeChanges(w io.Writer, all *api.Changes) {
	output.Table(w, []any{"CHANGE", "AT", "OBJECT", "PROPERTY", "VALUE", "BY", "APPLIED", "REASON"}, all.Changes, func(c *api.Change) []any {
		return []any{c.ID, formatTime(&c.At), c.Object, c.Property, c.Value, c.By, fmt.Sprintf("%d of %d", len(c.Applied), len(c.Applied)+len(c.Missing)), c.Reason}
	})
}

// findChange returns the change with the given ID, after waiting as specified by t. The ID may
// have been truncated in a table, as in "01a296ab479...".
func findChange(ctx context.Context, c *client.Client, id string, t api.ChangeOptions) (api.Change, error) {
	start, short := strings.CutSuffix(id, output.Ellipsis)
	if !short {
		return c.Change(ctx, id, t)
	}
	all, err := c.Changes(ctx, api.MaxLogLimit)
	if err != nil {
		return api.Change{}, err
	}
	found := slices.DeleteFunc(all.Changes, func(other api.Change) bool { return !strings.HasPrefix(other.ID, start) })
	if len(found) != 1 {
		return api.Change{}, fmt.Errorf(
			"shortened change ID %q matches %d recent changes; use the full ID from \"meridian change list -o tsv\"",
			id, len(found))
	}
	return c.Change(ctx, found[0].ID, t)
}

func newChangeWait(a *globalFlags) *cobra.Command {
	var wait string
	cmd := subcommand("wait ID",
		a.withClient(func(cmd *cobra.Command, args []string, c *client.Client) error {
			change, err := findChange(cmd.Context(), c, args[0], api.ChangeOptions{Wait: wait, Timeout: a.timeout})
			if err != nil {
				return err
			}
			return a.showChange(cmd.OutOrStdout(), &change)
		}))
	cmd.Flags().StringVar(&wait, "wait", api.WaitReachable, "which nodes must apply the change: reachable or all")
	return cmd
}

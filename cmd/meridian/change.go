package main

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
)

// showChange shows a change. If it has not reached the awaited nodes, the exit
// code is another one.
func (a *adminAccess) showChange(w io.Writer, c *api.Change) error {
	if err := a.show(w, c, func(w io.Writer) { writeChange(w, c) }); err != nil {
		return err
	}
	return incomplete(c)
}

func incomplete(c *api.Change) error {
	if c.Reached || c.Noop || c.DryRun {
		return nil
	}
	return exitError(exitIncomplete)
}

func writeChange(w io.Writer, c *api.Change) {
	for i := range c.Findings {
		say(w, "%s: %s", c.Findings[i].Severity, c.Findings[i].Text)
	}
	writeHead(w, c)
	if c.Held != "" {
		say(w, "held: %s", c.Held)
	}
	for _, note := range c.Notes {
		say(w, "%s", note)
	}
	if c.Answers != nil {
		writeAnswers(w, c.Answers)
	}
	if c.Forecast != nil {
		fmt.Fprintln(w)
		writeForecast(w, c.Forecast)
	}
	writeNodesOf(w, c)
	if incomplete(c) != nil {
		fmt.Fprintf(w, "accepted and not yet everywhere; it stands. See: meridian change wait %s\n", c.ID)
	}
}

// writeNodesOf writes which nodes have a change in service, and which do not.
func writeNodesOf(w io.Writer, c *api.Change) {
	if len(c.Applied) > 0 {
		tableOf(w, []any{"APPLIED AT", "LOCATION", "MS"}, c.Applied, func(n *api.Applied) []any {
			return []any{n.Name, place(n.Location), fmt.Sprintf("%.1f", n.Ms)}
		})
	}
	for i := range c.Missing {
		writeMissing(w, &c.Missing[i])
	}
}

func writeHead(w io.Writer, c *api.Change) {
	what := subject(c)
	switch {
	case c.DryRun:
		fmt.Fprintf(w, "%s: dry run, nothing has changed\n", what)
		return
	case c.Noop:
		fmt.Fprintf(w, "%s: nothing had to change\n", what)
		return
	case c.ID == "":
		fmt.Fprintf(w, "%s: done by %s\n", what, c.Node)
		return
	}
	fmt.Fprintf(w, "%s: accepted by %s as %s, on disk at %s", what, c.Node, c.ID, api.Counted(c.Durable, "node"))
	if c.Until != nil {
		fmt.Fprintf(w, ", until %s", moment(c.Until))
	}
	fmt.Fprintln(w)
}

// subject describes the object of a change.
func subject(c *api.Change) string {
	text := c.Object
	if id, is := strings.CutPrefix(text, "location/"); is {
		text = "location/" + place(id)
	}
	if c.Property != "" {
		text += " " + c.Property
	}
	switch {
	case c.Property == "shed" && c.Value != "":
		return text + " " + word(c.Property, c.Value)
	case c.Value != "":
		return text + " " + c.Value
	case c.Property != "" && !c.Noop && !c.DryRun:
		return text + " order removed"
	}
	return text
}

func writeMissing(w io.Writer, m *api.Missing) {
	fmt.Fprintf(w, "missing at %s", m.Name)
	if m.Location != "" {
		fmt.Fprintf(w, " in %s", place(m.Location))
	}
	if m.UnreachableSince != nil {
		fmt.Fprintf(w, ", unreachable since %s", moment(m.UnreachableSince))
	}
	fmt.Fprintf(w, ": %s\n", m.Reason)
}

// writeAnswers writes a change in answers.
func writeAnswers(w io.Writer, d *api.AnswerChanges) {
	if d.Text != "" {
		fmt.Fprintln(w, strings.TrimSuffix(d.Text, "\n"))
		return
	}
	if len(d.Profiles)+len(d.Zone) == 0 {
		fmt.Fprintf(w, "no answer changes, of %s\n", api.Counted(d.Groups, "client group"))
	}
	for i := range d.Profiles {
		p := &d.Profiles[i]
		fmt.Fprintf(w, "%s %s (%d of %s)\n", p.Name, p.Kind, p.Groups, api.Counted(d.Groups, "client group"))
		for _, e := range p.Examples {
			fmt.Fprintf(w, "  %s %s: %s -> %s\n", e.Client, e.Geo, e.Before, e.After)
		}
	}
	for _, line := range d.Zone {
		fmt.Fprintln(w, line)
	}
}

func newChange(a *adminAccess) *cobra.Command {
	cmd := &cobra.Command{Use: "change", Short: "Accepted changes, and which nodes serve them"}
	cmd.AddCommand(
		lists(a, &cobra.Command{Use: "list", Short: "Changes that the asked node has accepted since its start, newest first"}, "changes", (*client.Client).Changes, writeChanges),
		verb("show ID", "One change, as it stands", shows(a, func(ctx context.Context, c *client.Client, args []string) (api.Change, error) {
			return findChange(ctx, c, args[0], api.Terms{})
		}, writeChange)),
		newChangeWait(a),
	)
	return cmd
}

func writeChanges(w io.Writer, all *api.Changes) {
	tableOf(w, []any{"CHANGE", "AT", "OBJECT", "PROPERTY", "VALUE", "BY", "APPLIED", "REASON"}, all.Changes, func(c *api.Change) []any {
		return []any{c.ID, moment(&c.At), c.Object, c.Property, c.Value, c.By, fmt.Sprintf("%d of %d", len(c.Applied), len(c.Applied)+len(c.Missing)), c.Reason}
	})
}

// findChange returns a change, after waiting for as long as the terms demand.
func findChange(ctx context.Context, c *client.Client, text string, t api.Terms) (api.Change, error) {
	id, err := changeID(ctx, c, text)
	if err != nil {
		return api.Change{}, err
	}
	return c.Change(ctx, id, t)
}

// changeID returns the id of a change from the whole id or its beginning, as a
// table shows it: "01a296ab479...".
func changeID(ctx context.Context, c *client.Client, text string) (string, error) {
	start, short := strings.CutSuffix(text, cutMark)
	if !short {
		return text, nil
	}
	all, err := c.Changes(ctx, 0)
	if err != nil {
		return "", err
	}
	var found []string
	for i := range all.Changes {
		if strings.HasPrefix(all.Changes[i].ID, start) {
			found = append(found, all.Changes[i].ID)
		}
	}
	if len(found) != 1 {
		return "", fmt.Errorf("change %q: it is the beginning of %d of the latest changes: want a whole number, as -o tsv has it", text, len(found))
	}
	return found[0], nil
}

func newChangeWait(a *adminAccess) *cobra.Command {
	var wait string
	cmd := verb("wait ID", "Wait up to --timeout until nodes serve a change; exit 3 if they do not",
		a.with(func(cmd *cobra.Command, args []string, c *client.Client) error {
			change, err := findChange(cmd.Context(), c, args[0], api.Terms{Wait: wait, Timeout: a.timeout})
			if err != nil {
				return err
			}
			return a.showChange(cmd.OutOrStdout(), &change)
		}))
	cmd.Flags().StringVar(&wait, "wait", api.WaitReachable, "nodes to wait for: reachable or all")
	return cmd
}

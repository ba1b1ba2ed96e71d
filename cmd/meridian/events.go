package main

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
)

const (
	maxEventLimit  = 10_000
	maxListedNodes = 5
)

func newEvents(a *globalFlags) *cobra.Command {
	var (
		follow       bool
		local        bool
		since, until timeFlag
		q            api.EventQuery
	)
	cmd := command("events")
	list := runQuery(a, func(ctx context.Context, c *client.Client, _ []string) (api.Events, error) {
		if local {
			return c.Events(ctx, "", maxEventLimit) // the whole log
		}
		q.Since, q.Until = since.Time, until.Time
		return c.Timeline(ctx, q)
	}, func(w io.Writer, all *api.Events) {
		for i := range all.Events {
			writeEvent(w, &all.Events[i])
		}
		if !local {
			writeEventNotes(cmd.ErrOrStderr(), all)
		}
	})
	stream := a.withClient(func(cmd *cobra.Command, _ []string, c *client.Client) error {
		q.Since = since.Time
		return followEvents(cmd, c, q, func(e api.Event) error {
			return a.show(cmd.OutOrStdout(), e, func(w io.Writer) { writeEvent(w, &e) })
		})
	})
	cmd.RunE = ifFlag(&follow, stream, list)
	f := cmd.Flags()
	f.BoolVarP(&follow, "follow", "f", false, "stream new events as they happen")
	f.Var(&since, "since", "start of the period, as a time in UTC or an age such as 90m or 7d")
	f.Var(&until, "until", "end of the period, in the same format as --since")
	f.StringVar(&q.Profile, "profile", "", "show only events that concern this profile")
	f.StringVar(&q.Location, "location", "", "show only events that concern this location")
	f.StringVar(&q.Type, "type", "", "show only events of this type: failure, recovery, change or other")
	f.IntVar(&q.Limit, "limit", 1000, "maximum number of past events to list, up to 10000")
	f.BoolVar(&local, "local", false, "list the connected node's own log instead of the cluster's timeline")
	cmd.MarkFlagsMutuallyExclusive("follow", "until")
	for _, filter := range []string{"since", "until", "profile", "location", "type", "limit"} {
		cmd.MarkFlagsMutuallyExclusive("local", filter)
	}
	return cmd
}

// followEvents streams the node's event log. With a filter or a limit, the past events come from
// the timeline instead.
func followEvents(cmd *cobra.Command, c *client.Client, q api.EventQuery, show func(api.Event) error) error {
	ctx := cmd.Context()
	if !q.Filtered() && !cmd.Flags().Changed("limit") {
		return c.Stream(ctx, "", show)
	}
	log, err := c.Events(ctx, "", maxEventLimit) // first, so that no event is missed
	if err != nil {
		return err
	}
	past, err := c.Timeline(ctx, q)
	if err != nil {
		return err
	}
	writeEventNotes(cmd.ErrOrStderr(), &past)
	after, shown := "", map[string]bool{}
	if n := len(log.Events); n > 0 {
		after = log.Events[n-1].ID
	}
	for _, e := range past.Events {
		shown[e.ID] = true
		if err := show(e); err != nil {
			return err
		}
	}
	return c.StreamMatching(ctx, after, q, func(e api.Event) error {
		if shown[e.ID] {
			return nil
		}
		return show(e)
	})
}

func writeEvent(w io.Writer, e *api.Event) {
	seen := ""
	if n := len(e.Nodes); n > 0 && e.By == "" {
		seen = strings.Join(e.Nodes[:min(n, maxListedNodes)], ", ")
		if n > maxListedNodes {
			seen += fmt.Sprintf(" and %d more", n-maxListedNodes)
		}
		seen = "  [" + seen + "]"
	}
	text := output.Sanitize(e.Text)
	if e.OwnView {
		text = "own view of a cut-off node: " + text
	}
	fmt.Fprintf(w, "%s  %-20s %s%s\n", e.At.Format("2006-01-02 15:04:05.000Z"), e.Kind, text, seen)
}

func writeEventNotes(w io.Writer, all *api.Events) {
	if all.More {
		fmt.Fprintln(w, "note: there are earlier events; use --until or --limit to see them")
	}
	output.UnwrappedLines(w, "note: ", all.Notes)
}

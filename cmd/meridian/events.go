package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
)

func newEvents(a *globalFlags) *cobra.Command {
	var follow bool
	list := runQuery(a, func(ctx context.Context, c *client.Client, _ []string) (api.Events, error) {
		return c.Events(ctx, "", 0)
	}, func(w io.Writer, all *api.Events) {
		for i := range all.Events {
			writeEvent(w, &all.Events[i])
		}
	})
	stream := a.withClient(func(cmd *cobra.Command, _ []string, c *client.Client) error {
		return c.Stream(cmd.Context(), "", func(e api.Event) error {
			return a.show(cmd.OutOrStdout(), e, func(w io.Writer) { writeEvent(w, &e) })
		})
	})
	cmd := &cobra.Command{Use: "events", Args: cobra.NoArgs, RunE: ifFlag(&follow, stream, list)}
	cmd.Flags().BoolVarP(&follow, "follow", "f", false, "stream new events as they happen")
	return cmd
}

func writeEvent(w io.Writer, e *api.Event) {
	fmt.Fprintf(w, "%s  %-20s %s\n", e.At.Format("2006-01-02 15:04:05.000Z"), e.Kind, e.Text)
}

package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
)

func newChallenge(a *globalFlags) *cobra.Command {
	cmd := group("challenge")
	cmd.SuggestFor = []string{"record"}
	list := runQuery(a, noArgument((*client.Client).Records), func(w io.Writer, all *api.TextRecords) {
		if writeChallenges(w, all); len(all.Records) == 0 {
			fmt.Fprintln(cmd.ErrOrStderr(), "There are no temporary TXT records.")
		}
	})
	cmd.AddCommand(subcommand("list", list), newChallengeSet(a), newChallengeDelete(a))
	return cmd
}

func writeChallenges(w io.Writer, all *api.TextRecords) {
	output.Table(w, []any{"RECORD", "TEXT", "TTL", "UNTIL", "BY"}, all.Records, func(r *api.TextRecord) []any {
		return []any{r.Name, r.Text, r.TTL, formatTime(&r.Expires), r.By}
	})
}

func newChallengeSet(a *globalFlags) *cobra.Command {
	var o api.RecordOrder
	var ttl int
	cmd := command("set NAME --text TEXT")
	a.mutation(cmd, func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
		o.TTL = &ttl
		return c.SetRecord(ctx, args[0], o, t)
	})
	cmd.Flags().StringVar(&o.Text, "text", "", "text of the record")
	cmd.Flags().StringVar(&o.For, "for", "1h", "how long to serve the record, at most 7 days")
	cmd.Flags().IntVar(&ttl, "ttl", 60, "TTL of the record, in seconds")
	_ = cmd.MarkFlagRequired("text")
	return cmd
}

func newChallengeDelete(a *globalFlags) *cobra.Command {
	var text string
	cmd := a.mutation(command("delete NAME"), func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
		return c.DeleteRecord(ctx, args[0], text, t)
	})
	cmd.Flags().StringVar(&text, "text", "", "delete only the record with this text (default: all records with the name)")
	return cmd
}

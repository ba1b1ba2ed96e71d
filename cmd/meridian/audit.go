package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/node"
)

// defaultDataDir is the data directory of the packaged unit.
const defaultDataDir = "/var/lib/meridian"

func newAudit(a *adminAccess) *cobra.Command {
	list := newAuditList(a)
	cmd := &cobra.Command{
		Use: "audit", Short: "Who changed what at a node, and who was refused", Args: cobra.NoArgs, RunE: list.RunE,
		Long: "Lists the audit log of the node that is asked, and verifies the log in its files.\n" +
			"Each node keeps its own log of what was asked of it.",
	}
	cmd.Flags().AddFlagSet(list.Flags())
	cmd.AddCommand(list, newAuditVerify(a))
	return cmd
}

func newAuditList(a *adminAccess) *cobra.Command {
	var after uint64
	var limit int
	cmd := &cobra.Command{Use: "list", Short: "Entries of the log, oldest first", Args: cobra.NoArgs}
	cmd.Flags().Uint64Var(&after, "after", 0, "list the entries behind this number; 0 lists the newest")
	cmd.Flags().IntVar(&limit, "limit", 100, "most entries to list, 1 to 1000")
	cmd.RunE = shows(a, func(ctx context.Context, c *client.Client, _ []string) (api.Audit, error) {
		return c.Audit(ctx, after, limit)
	}, writeAudit)
	return cmd
}

func writeAudit(w io.Writer, page *api.Audit) {
	tableOf(w, []any{"SEQ", "AT", "WHO", "FROM", "OPERATION", "TARGET", "OUTCOME", "REASON"}, page.Entries, func(e *api.AuditEntry) []any {
		return []any{
			e.Seq, moment(&e.At), dash(e.Principal), dash(e.Remote), e.Operation,
			strings.TrimSpace(cmp.Or(e.Target, e.Path, "-") + " " + e.Set), outcomeOf(e), cmp.Or(e.Reason, e.Note, "-"),
		}
	})
	fmt.Fprintf(w, "head %d:%s\n", page.Head.Seq, page.Head.Hash)
	if page.Head.Missed > 0 {
		fmt.Fprintf(w, "%d entries could not be written since\n", page.Head.Missed)
	}
}

func outcomeOf(e *api.AuditEntry) string {
	text := strings.TrimSpace(e.Outcome + " " + number(e.Status))
	if e.DryRun {
		text += " (dry run)"
	}
	return text
}

func newAuditVerify(a *adminAccess) *cobra.Command {
	var dir, head string
	cmd := &cobra.Command{
		Use: "verify", Short: "Check that no entry was edited, removed, reordered or cut off", Args: cobra.NoArgs,
		Long: "Reads the log's files on this machine; no node need run. Exit code 1: an entry does\n" +
			"not hold, and the first one is named. A chain by itself cannot show that all of it\n" +
			"was rewritten: note the head that status shows elsewhere, and give it with --head.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := a.check(); err != nil {
				return err
			}
			noted, err := parseHead(head)
			if err != nil {
				return err
			}
			report, err := node.VerifyAudit(dir, noted)
			if err != nil {
				return err
			}
			if err := a.show(cmd.OutOrStdout(), report, func(w io.Writer) { writeAuditReport(w, &report) }); err != nil || report.OK {
				return err
			}
			return exitError(exitRefused)
		},
	}
	cmd.Flags().StringVar(&dir, "dir", node.AuditDir(defaultDataDir), "directory of the audit log: audit in a node's data directory")
	cmd.Flags().StringVar(&head, "head", "", "a head noted earlier, as SEQ:HASH")
	return cmd
}

// parseHead reads SEQ:HASH; the zero head for "".
func parseHead(text string) (api.AuditHead, error) {
	if text == "" {
		return api.AuditHead{}, nil
	}
	number, hash, _ := strings.Cut(text, ":")
	seq, err := strconv.ParseUint(number, 10, 64)
	if err != nil || seq == 0 || len(hash) != 64 {
		return api.AuditHead{}, fmt.Errorf("head %.100q: want SEQ:HASH, a number from 1 and 64 hexadecimal digits", text)
	}
	return api.AuditHead{Seq: seq, Hash: strings.ToLower(hash)}, nil
}

func writeAuditReport(w io.Writer, r *api.AuditReport) {
	for _, warning := range r.Warnings {
		fmt.Fprintf(w, "warning: %s\n", warning)
	}
	if r.Bad != nil {
		fmt.Fprintf(w, "%s:%d: entry %d %s: %s\n", r.Bad.File, r.Bad.Line, r.Bad.Seq, r.Bad.What, r.Bad.Text)
	}
	fmt.Fprintf(w, "%d entries in %d files hold, from %d to head %d:%s\n", r.Entries, r.Files, r.First, r.Head.Seq, r.Head.Hash)
}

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

// defaultDataDir is the data directory of the packaged systemd unit.
const defaultDataDir = "/var/lib/meridian"

func newAudit(a *globalFlags) *cobra.Command {
	list := newAuditList(a)
	cmd := newClusterAudit(a, list)
	cmd.AddCommand(list, newAuditVerify(a))
	return cmd
}

func newAuditList(a *globalFlags) *cobra.Command {
	var after uint64
	var limit int
	cmd := &cobra.Command{Use: "list", Args: cobra.NoArgs}
	cmd.Flags().Uint64Var(&after, "after", 0, "list the connected node's entries after this sequence number")
	cmd.Flags().IntVar(&limit, "limit", 100, "maximum number of entries to list, between 1 and 1000")
	cmd.RunE = runQuery(a, func(ctx context.Context, c *client.Client, _ []string) (api.Audit, error) {
		return c.Audit(ctx, after, limit)
	}, writeAudit)
	return cmd
}

func writeAudit(w io.Writer, page *api.Audit) {
	tableOf(w, auditColumns(), page.Entries, auditRow)
	writeAuditHead(w, page.Head)
}

func auditColumns() []any {
	return []any{"SEQ", "AT", "WHO", "FROM", "OPERATION", "TARGET", "OUTCOME", "REASON"}
}

func auditRow(e *api.AuditEntry) []any {
	return []any{
		e.Seq, formatTime(&e.At), orDash(e.Principal), orDash(e.Remote), e.Operation,
		strings.TrimSpace(cmp.Or(e.Target, e.Path, "-") + " " + e.Set), outcomeOf(e), cmp.Or(e.Reason, e.Note, "-"),
	}
}

func writeAuditHead(w io.Writer, head api.AuditHead) {
	fmt.Fprintf(w, "head %d:%s\n", head.Seq, head.Hash)
	if head.Missed > 0 {
		fmt.Fprintf(w, "%d later entries could not be written to the log\n", head.Missed)
	}
}

func outcomeOf(e *api.AuditEntry) string {
	text := strings.TrimSpace(e.Outcome + " " + nonZero(e.Status))
	if e.DryRun {
		text += " (dry run)"
	}
	return text
}

func newAuditVerify(a *globalFlags) *cobra.Command {
	var dir, head string
	cmd := &cobra.Command{
		Use: "verify", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := a.validate(); err != nil {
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
	cmd.Flags().StringVar(&dir, "dir", node.AuditDir(defaultDataDir), "directory of the audit log, which is \"audit\" in the node's data directory")
	cmd.Flags().StringVar(&head, "head", "", "a previously saved head that the log must still contain, as SEQ:HASH")
	return cmd
}

// parseHead parses SEQ:HASH. It returns the zero head for an empty string.
func parseHead(text string) (api.AuditHead, error) {
	if text == "" {
		return api.AuditHead{}, nil
	}
	number, hash, _ := strings.Cut(text, ":")
	seq, err := strconv.ParseUint(number, 10, 64)
	if err != nil || seq == 0 || len(hash) != 64 {
		return api.AuditHead{}, fmt.Errorf("invalid head %.100q: must be SEQ:HASH, a positive number followed by 64 hexadecimal digits", text)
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
	fmt.Fprintf(w, "%d entries in %d files are intact, from entry %d to head %d:%s\n", r.Entries, r.Files, r.First, r.Head.Seq, r.Head.Hash)
}

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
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
	cmd := command("list")
	cmd.Flags().Uint64Var(&after, "after", 0, "list the connected node's entries after this sequence number")
	cmd.Flags().IntVar(&limit, "limit", 100, "maximum number of entries to list, between 1 and 1000")
	cmd.RunE = runQuery(a, func(ctx context.Context, c *client.Client, _ []string) (api.Audit, error) {
		return c.Audit(ctx, after, limit)
	}, writeAudit)
	return cmd
}

func writeAudit(w io.Writer, page *api.Audit) {
	output.Table(w, auditColumns(), page.Entries, auditRow)
	writeAuditHead(w, page.Head)
	if page.Head.Skipped > 0 {
		fmt.Fprintf(w, "%d later rejected requests were skipped because of rate limiting\n", page.Head.Skipped)
	}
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
	if e.Skipped > 0 {
		text += fmt.Sprintf(" (after %d skipped)", e.Skipped)
	}
	return text
}

func newAuditVerify(a *globalFlags) *cobra.Command {
	var dir, head string
	cmd := subcommand("verify", func(cmd *cobra.Command, _ []string) error {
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
	})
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
	output.UnwrappedLines(w, "warning: ", r.Warnings)
	if r.Bad != nil {
		fmt.Fprintf(w, "%s:%d: entry %d %s: %s\n", r.Bad.File, r.Bad.Line, r.Bad.Seq, r.Bad.What, r.Bad.Text)
	}
	fmt.Fprintf(w, "%d entries in %d files are intact, from entry %d to head %d:%s\n", r.Entries, r.Files, r.First, r.Head.Seq, r.Head.Hash)
}

// newClusterAudit returns the command that merges the logs of all nodes. It shares the flags of
// local, and runs that command for scripts, which rely on the sequence numbers of a single node.
func newClusterAudit(a *globalFlags, local *cobra.Command) *cobra.Command {
	var (
		all          bool
		since, until timeFlag
		q            api.AuditQuery
	)
	cmd := command("audit")
	f := cmd.Flags()
	f.AddFlagSet(local.Flags())
	f.BoolVar(&all, "all", false, "list the entries of all nodes in every output format")
	f.StringVar(&q.Node, "node", "", "show only the entries of this node")
	f.StringVar(&q.Caller, "caller", "", "show only the entries of this caller, such as token:ci or just ci")
	f.StringVar(&q.Operation, "operation", "", "show only the entries of this operation, such as patchLocation")
	f.Var(&since, "since", "start of the period, as a time in UTC or an age such as 90m or 7d")
	f.Var(&until, "until", "end of the period, in the same format as --since")
	f.StringVar(&q.Before, "before", "", "list older entries, from the cursor that the previous page printed")
	filters := []string{"node", "caller", "operation", "since", "until", "before"}
	required := func() bool { return all || slices.ContainsFunc(filters, f.Changed) }

	merged := a.withClient(func(cmd *cobra.Command, _ []string, c *client.Client) error {
		q.Limit, _ = f.GetInt("limit") // local defines it
		q.Since, q.Until = since.Time, until.Time
		page, err := c.ClusterAudit(cmd.Context(), q)
		if err != nil {
			return err
		}
		defer writeAuditNotes(cmd.ErrOrStderr(), &page)
		err = a.show(cmd.OutOrStdout(), page, func(w io.Writer) {
			if writeClusterAudit(w, &page); a.format != "tsv" {
				writeAuditChains(w, &page)
			}
		})
		return cmp.Or(err, checkVerified(&page))
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case required() && f.Changed("after"):
			return errors.New("--after lists one node's log, so it cannot be combined with --all or a filter")
		case !required() && (f.Changed("after") || a.structuredOutput() || a.format == "tsv"):
			return local.RunE(cmd, args)
		}
		return merged(cmd, args)
	}
	return cmd
}

// checkVerified returns an error if the log of any node has failed verification.
func checkVerified(page *api.ClusterAudit) error {
	for _, n := range page.Nodes {
		if slices.ContainsFunc(n.Chains, func(c api.AuditChain) bool { return c.Fault != nil }) {
			return fmt.Errorf("the audit log of node %s failed verification", output.Sanitize(n.Name))
		}
	}
	return nil
}

func writeClusterAudit(w io.Writer, page *api.ClusterAudit) {
	output.Table(w, slices.Insert(auditColumns(), 0, "NODE"), page.Entries, func(e *api.ClusterAuditEntry) []any {
		row := auditRow(&e.AuditEntry)
		if e.Conflict {
			row[0] = fmt.Sprintf("%d (conflict)", e.Seq)
		}
		return append([]any{e.Node}, row...)
	})
}

func writeAuditChains(w io.Writer, page *api.ClusterAudit) {
	fmt.Fprintln(w)
	var chains [][]any
	var faults []string
	for _, n := range page.Nodes {
		if len(n.Chains) == 0 {
			chains = append(chains, []any{n.Name, n.State, "-", "-", "-", "-"})
		}
		for _, c := range n.Chains {
			result := "verified"
			if f := c.Fault; f != nil {
				result = "not verified"
				faults = append(faults,
					fmt.Sprintf("%s, chain %.8s: entry %d %s: %s", n.Name, c.ID, f.Seq, f.What, f.Text))
			}
			id, entries := fmt.Sprintf("%.8s", c.ID), fmt.Sprintf("%d-%d", c.First, c.Head.Seq)
			chains = append(chains, []any{n.Name, n.State, id, entries, formatTime(&c.LastAt), result})
		}
	}
	output.Rows(w, []any{"NODE", "STATE", "CHAIN", "ENTRIES", "LAST", "RESULT"}, chains)
	output.UnwrappedLines(w, "", faults)
	writeAuditHead(w, page.Head)
}

func writeAuditNotes(w io.Writer, page *api.ClusterAudit) {
	for _, note := range page.Notes {
		fmt.Fprintf(w, "note: %s\n", output.Sanitize(note))
	}
	printIfSet(w, "note: to list older entries, add --before %s\n", output.Sanitize(page.Older))
}

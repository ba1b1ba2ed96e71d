package main

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
)

// newClusterAudit returns the command that merges the logs of all nodes. It shares the flags of
// local, and runs that command for scripts, which rely on the sequence numbers of a single node.
func newClusterAudit(a *globalFlags, local *cobra.Command) *cobra.Command {
	var (
		all          bool
		since, until timeFlag
		q            api.AuditQuery
	)
	cmd := &cobra.Command{Use: "audit", Args: cobra.NoArgs}
	f := cmd.Flags()
	f.AddFlagSet(local.Flags())
	f.BoolVar(&all, "all", false, "list the entries of all nodes in every output format")
	f.StringVar(&q.Node, "node", "", "show only the entries of this node")
	f.StringVar(&q.Caller, "caller", "", "show only the entries of this caller, such as user:alice@example.com")
	f.Var(&since, "since", "start of the period, as a time in UTC or an age such as 90m or 7d")
	f.Var(&until, "until", "end of the period, in the same format as --since")
	f.StringVar(&q.Before, "before", "", "list older entries, from the cursor that the previous page printed")
	filters := []string{"node", "caller", "since", "until", "before"}
	required := func() bool { return all || slices.ContainsFunc(filters, f.Changed) }

	merged := a.withClient(func(cmd *cobra.Command, _ []string, c *client.Client) error {
		q.Limit, _ = f.GetInt("limit") // local defines it
		if !required() {
			own, err := c.Audit(cmd.Context(), 0, q.Limit)
			if err != nil {
				return err
			}
			if !own.PreferMerged {
				fmt.Fprintln(cmd.ErrOrStderr(), "note: this is one node's log; add --all for the entries of all nodes")
				return a.show(cmd.OutOrStdout(), own, func(w io.Writer) { writeAudit(w, &own) })
			}
		}
		q.Since, q.Until = since.Time, until.Time
		page, err := c.ClusterAudit(cmd.Context(), q)
		if client.KindOf(err) == api.NotFound {
			return errors.New("this node runs an earlier release, which lists only its own audit log; " +
				"connect to an upgraded node")
		} else if err != nil {
			return err
		}
		defer writeAuditNotes(cmd.ErrOrStderr(), &page)
		return a.show(cmd.OutOrStdout(), page, func(w io.Writer) {
			if writeClusterAudit(w, &page); a.format != "tsv" {
				writeAuditChains(w, &page)
			}
		})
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

func writeClusterAudit(w io.Writer, page *api.ClusterAudit) {
	tableOf(w, slices.Insert(auditColumns(), 0, "NODE"), page.Entries, func(e *api.ClusterAuditEntry) []any {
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
	rows(w, []any{"NODE", "STATE", "CHAIN", "ENTRIES", "LAST", "RESULT"}, chains)
	for _, fault := range faults {
		fmt.Fprintln(w, fault)
	}
	writeAuditHead(w, page.Head)
}

func writeAuditNotes(w io.Writer, page *api.ClusterAudit) {
	for _, note := range page.Notes {
		fmt.Fprintf(w, "note: %s\n", sanitize(note))
	}
	if page.Older != "" {
		fmt.Fprintf(w, "note: to list older entries, add --before %s\n", sanitize(page.Older))
	}
}

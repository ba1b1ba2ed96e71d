package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
	"meridian/cmd/meridian/remoteplan"
	"meridian/internal/backoff"
)

func newPlan(a *globalFlags) *cobra.Command {
	return group("plan",
		newPlanShow(a), newPlanApply(a),
		newPlanPull(a),
		listCommand(a, &cobra.Command{Use: "history"}, "plans", (*client.Client).PlanHistory, writePlans),
		newPlanDiff(a),
		newPlanCheck(a),
		a.mutationWithReason(command("rollback [VERSION] --reason TEXT"),
			func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
				return c.RollbackPlan(ctx, append(args, api.PreviousPlan)[0], t)
			}),
		a.mutationWithReason(command("undo CHANGE --reason TEXT"), mutateNamed((*client.Client).UndoChange)),
		a.mutation(command("dismiss VERSION"), mutateNamed((*client.Client).DismissPlan)),
	)
}

func newPlanShow(a *globalFlags) *cobra.Command {
	var out, version string
	cmd := subcommand("show", a.withClient(func(cmd *cobra.Command, _ []string, c *client.Client) error {
		if out != "" {
			return exportPlan(cmd, a, c, version, out)
		}
		p, err := c.Plan(cmd.Context())
		if err != nil {
			return err
		}
		return a.show(cmd.OutOrStdout(), p, func(w io.Writer) { writePlanState(w, &p) })
	}))
	cmd.Flags().StringVar(&out, "out", "", "export the service document and its files to this directory")
	cmd.Flags().StringVar(&version, "version", "", "plan version to export with --out (default: the active plan)")
	return cmd
}

// exportPlan writes a plan's service document and files to dir.
func exportPlan(cmd *cobra.Command, a *globalFlags, c *client.Client, version, dir string) error {
	b, found, err := remoteplan.Fetch(cmd.Context(), c, version)
	if err != nil {
		return err
	}
	document := filepath.Join(dir, "service.json")
	if err := b.WriteTo(dir); err != nil {
		return err
	}
	if err := remoteplan.MarkExported(document, found); err != nil {
		return err
	}
	name := "plan"
	if found != nil {
		name += " " + found.Text
	}
	return a.show(cmd.OutOrStdout(), map[string]any{"version": found, "document": document, "files": len(b.Files)}, func(w io.Writer) {
		fmt.Fprintf(w, "%s written to %s, with %s\n", name, document, api.Counted(len(b.Files), "file"))
	})
}

func writePlanState(w io.Writer, p *api.PlanState) {
	writePlanHead(w, p)
	output.Table(w, []any{"NODE", "LOCATION", "SERVES", "CURRENT", "REACHABLE", "SEEN"}, p.Nodes, func(n *api.PlanNode) []any {
		version := "-"
		if n.Version != nil {
			version = n.Version.Text
		}
		return []any{n.Name, locationLabel(n.Location), version, n.Current, n.Reachable, formatTime(n.LastSeen)}
	})
	for i := range p.Nodes {
		if r := p.Nodes[i].Refusal; r != nil {
			writeRefusals(w, *r)
		}
	}
	for i := range p.Schedules {
		s := &p.Schedules[i]
		fmt.Fprintf(w, "drill %s of %s: %s, next %s %s\n", s.Name, locationLabel(s.Location), s.Window, formatTime(s.Next), s.Blocked)
	}
}

// writePlanHead writes the version of the active plan, the primary, and any problems.
func writePlanHead(w io.Writer, p *api.PlanState) {
	fmt.Fprintf(w, "plan %s, committed %s by %s", p.Version.Text, formatTime(p.At), orDash(api.DescribeCaller(p.By)))
	printIfSet(w, " %q", p.Reason)
	fmt.Fprintf(w, "\nplanSource %s\n", strings.TrimSpace(p.Source+" "+p.File))
	fmt.Fprintf(w, "primary %s: %s\n", orDash(p.Writer.Name), p.Writer.Why)
	if p.Provisional {
		fmt.Fprintln(w, "PROVISIONAL: this node read the plan from a file, and has not received one from the primary yet")
	}
	if p.Fork {
		fmt.Fprintln(w, "FORK: two different plans have the same version number")
	}
	printIfSet(w, "TRIAL: %s\n", p.Trial)
	if r := p.Rejected; r != nil {
		fmt.Fprintf(w, "REJECTED since %s: %s on node %s was not applied, so the plan above remains active: %s\n", formatTime(&r.Since), r.File, r.Node, r.Why)
	}
	if h := p.Held; h != nil {
		fmt.Fprintf(w, "HELD since %s: %s\n", formatTime(&h.Since), h.Why)
		writeRefusals(w, h.Problems...)
	}
}

func writeRefusals(w io.Writer, all ...api.PlanRefusal) {
	for _, r := range all {
		for i := range r.Problems {
			fmt.Fprintf(w, "%s: ", r.Name+r.Node)
			writeProblem(w, &r.Problems[i])
		}
	}
}

func writeProblem(w io.Writer, p *api.PlanProblem) {
	if p.File != "" {
		fmt.Fprintf(w, "%s:%d:%d: ", p.File, p.Line, p.Column)
	}
	if p.Warning {
		fmt.Fprint(w, "warning: ")
	}
	printIfSet(w, "%s: ", p.Path)
	fmt.Fprintln(w, p.Message)
}

func writePlans(w io.Writer, all *api.PlanHistory) {
	header := []any{"PLAN", "COMMITTED", "PRIMARY", "BY", "SERVING", "PARENT", "REASON", "CHANGED"}
	output.Table(w, header, all.Plans, func(p *api.PlanEntry) []any {
		parent := "-"
		if p.Parent != nil {
			parent = fmt.Sprintf("%d.%d", p.Parent.Term, p.Parent.Seq)
		}
		const shown = 5
		changed := strings.Join(p.Objects[:min(len(p.Objects), shown)], " ")
		if more := len(p.Objects) - shown; p.MoreObjects {
			changed += fmt.Sprintf(" and over %d more", more)
		} else if more > 0 {
			changed += fmt.Sprintf(" and %d more", more)
		}
		return []any{p.Version.Text, formatTime(&p.At), p.Writer, p.By, p.Serving, parent, p.Reason, changed}
	})
	for i := range all.Plans {
		switch p := &all.Plans[i]; {
		case p.Restore != "":
			output.Line(w, "plan %s was superseded. To restore it, run: %s", p.Version.Text, p.Restore)
		case p.Superseded:
			output.Line(w, "plan %s was superseded", p.Version.Text)
		}
	}
}

// documentFlags say how a file is merged into the plan.
type documentFlags struct {
	source    string
	overwrite []string
}

func addSourceFlag(cmd *cobra.Command) *documentFlags {
	f := &documentFlags{}
	cmd.Flags().StringVar(&f.source, "source", "", "name under which the document is remembered (default: the name of the file)")
	return f
}

func addDocumentFlags(cmd *cobra.Command) *documentFlags {
	f := addSourceFlag(cmd)
	cmd.Flags().StringSliceVar(&f.overwrite, "overwrite", nil, "replace what others have changed in these objects, such as backend/pay-eu")
	cmd.Flags().Lookup("overwrite").NoOptDefVal = api.OverwriteAll
	return f
}

// read reads a file, and names its source. The service document of the node that c calls is a source of its own.
func (f *documentFlags) read(ctx context.Context, c *client.Client, file string) (api.Bundle, error) {
	b, err := remoteplan.Read(file)
	if err != nil {
		return b, err
	}
	if p, err := c.Plan(ctx); err == nil && p.LocalFile != nil {
		given, _ := os.Stat(file)
		if local, err := os.Stat(p.LocalFile.Path); err == nil && os.SameFile(given, local) {
			b.Source, b.Version = p.LocalFile.Source, nil
		}
	}
	b.Source, b.Overwrite = cmp.Or(f.source, b.Source), f.overwrite
	return b, nil
}

func newPlanCheck(a *globalFlags) *cobra.Command {
	cmd := command("check FILE")
	document := addDocumentFlags(cmd)
	cmd.RunE = runCheck(a, func(ctx context.Context, c *client.Client, args []string) (api.PlanCheck, error) {
		b, err := document.read(ctx, c, args[0])
		if err != nil {
			return api.PlanCheck{}, err
		}
		found, err := c.CheckPlan(ctx, b)
		remoteplan.LocateProblems(args[0], &found)
		return found, err
	}, writePlanCheck, func(found *api.PlanCheck) bool { return found.OK })
	return cmd
}

func newPlanApply(a *globalFlags) *cobra.Command {
	var version string
	cmd := command("apply FILE")
	document := addDocumentFlags(cmd)
	apply := func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
		b, err := document.read(ctx, c, args[0])
		if err != nil {
			return api.Change{}, err
		}
		defer followTrial(ctx, c, cmd.ErrOrStderr())()
		out, err := c.PutPlan(ctx, b, version, t)
		return out, remoteplan.LocateError(args[0], err)
	}
	cmd.Flags().StringVar(&version, "if-version", "", "apply only if this version is still active")
	return a.guardedMutation(cmd, apply)
}

func writePlanCheck(w io.Writer, p *api.PlanCheck) {
	for i := range p.Problems {
		writeProblem(w, &p.Problems[i])
	}
	writeRefusals(w, p.Nodes...)
	output.UnwrappedLines(w, "held: ", p.Rules)
	for i := range p.Hidden {
		h := &p.Hidden[i]
		fmt.Fprintf(w, "hidden: the plan sets %s %s to %s, but an override takes precedence: %s\n", h.Object, h.Property, h.Plan, overrideText(h.Property, &h.Intent))
	}
	output.Lines(w, "", p.Notes)
	if p.Answers != nil {
		writeAnswerChanges(w, p.Answers)
	}
	if p.OK {
		fmt.Fprintln(w, "ok")
	}
}

// followTrial prints the progress of a plan's trial until stop is called.
func followTrial(ctx context.Context, c *client.Client, w io.Writer) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var polling sync.WaitGroup
	polling.Go(func() {
		for last := ""; backoff.Sleep(ctx.Done(), time.Second); {
			if p, err := c.Plan(ctx); err == nil && p.Trial != "" && p.Trial != last {
				last = p.Trial
				output.Line(w, "%s", last)
			}
		}
	})
	return func() { cancel(); polling.Wait() }
}

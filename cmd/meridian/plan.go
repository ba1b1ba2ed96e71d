package main

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/configs"
)

func newPlan(a *adminAccess) *cobra.Command {
	cmd := &cobra.Command{Use: "plan", Short: "The plan: what is in service, its history, and changing it"}
	cmd.AddCommand(
		newPlanShow(a), newPlanApply(a),
		lists(a, &cobra.Command{Use: "history", Short: "All plans, newest first"}, "plans", (*client.Client).PlanHistory, writePlans),
		&cobra.Command{
			Use: "diff [FROM [TO]]", Short: "What differs between two plans, in answers", Args: cobra.MaximumNArgs(2),
			RunE: shows(a, func(ctx context.Context, c *client.Client, args []string) (api.PlanDiff, error) {
				versions := append(args, "", "")
				return c.PlanDiff(ctx, versions[0], versions[1])
			}, writePlanDiff),
		},
		verb("check FILE", "Compile a plan at every node that can be reached; nothing changes",
			judges(a, func(ctx context.Context, c *client.Client, args []string) (api.PlanCheck, error) {
				b, err := readPlan(args[0])
				if err != nil {
					return api.PlanCheck{}, err
				}
				return c.CheckPlan(ctx, b)
			}, writePlanCheck, func(found *api.PlanCheck) bool { return found.OK })),
		a.orderReasoned(&cobra.Command{
			Use: "rollback VERSION --reason WHY", Short: "Roll back to an earlier plan, or restore a superseded one", Args: cobra.ExactArgs(1),
		}, orderNamed((*client.Client).RollbackPlan)),
		a.order(&cobra.Command{
			Use: "dismiss VERSION", Short: "Keep the current plan and stop reporting a superseded one", Args: cobra.ExactArgs(1),
		}, orderNamed((*client.Client).DismissPlan)),
	)
	return cmd
}

func newPlanShow(a *adminAccess) *cobra.Command {
	var out, version string
	cmd := verb("show", "The plan, who writes it, and which node serves what", a.with(func(cmd *cobra.Command, _ []string, c *client.Client) error {
		if out != "" {
			return writePlan(cmd, a, c, version, out)
		}
		p, err := c.Plan(cmd.Context())
		if err != nil {
			return err
		}
		return a.show(cmd.OutOrStdout(), p, func(w io.Writer) { writePlanState(w, &p) })
	}))
	cmd.Flags().StringVar(&out, "out", "", "write document and files into this folder")
	cmd.Flags().StringVar(&version, "version", "", "with --out: another version than the one in service")
	return cmd
}

// writePlan writes a plan's document and files into a folder.
func writePlan(cmd *cobra.Command, a *adminAccess, c *client.Client, version, dir string) error {
	sent, err := c.PlanDocument(cmd.Context(), version)
	if err != nil {
		return err
	}
	files := map[string][]byte{}
	for _, f := range sent.Files {
		files[f.Path] = f.Data
	}
	b, err := configs.NewBundle("service.json", []byte(sent.Document), func(name string) ([]byte, error) {
		data, found := files[name]
		if !found {
			return nil, fmt.Errorf("file %q: it is not in the plan", name)
		}
		return data, nil
	})
	if err != nil {
		return err
	}
	if b.Document == nil {
		return problemsOf(b)
	}
	if err := b.WriteTo(dir); err != nil {
		return err
	}
	name := "plan"
	if sent.Version != nil {
		name += " " + sent.Version.Text
	}
	document := filepath.Join(dir, "service.json")
	return a.show(cmd.OutOrStdout(), map[string]any{"version": sent.Version, "document": document, "files": len(b.Files)}, func(w io.Writer) {
		fmt.Fprintf(w, "%s written to %s, with %s\n", name, document, api.Counted(len(b.Files), "file"))
	})
}

func writePlanState(w io.Writer, p *api.PlanState) {
	writePlanHead(w, p)
	tableOf(w, []any{"NODE", "LOCATION", "SERVES", "CURRENT", "REACHABLE", "SEEN"}, p.Nodes, func(n *api.PlanNode) []any {
		version := "-"
		if n.Version != nil {
			version = n.Version.Text
		}
		return []any{n.Name, place(n.Location), version, n.Current, n.Reachable, moment(n.LastSeen)}
	})
	for i := range p.Nodes {
		if r := p.Nodes[i].Refusal; r != nil {
			writeRefusal(w, r)
		}
	}
	for i := range p.Schedules {
		s := &p.Schedules[i]
		fmt.Fprintf(w, "drill %s of %s: %s, next %s %s\n", s.Name, place(s.Location), s.Window, moment(s.Next), s.Blocked)
	}
}

// writePlanHead writes which plan is in service, which node writes it, and its
// problems.
func writePlanHead(w io.Writer, p *api.PlanState) {
	fmt.Fprintf(w, "plan %s, committed %s by %s", p.Version.Text, moment(p.At), dash(p.By))
	if p.Reason != "" {
		fmt.Fprintf(w, " %q", p.Reason)
	}
	fmt.Fprintf(w, "\nplanSource %s\n", strings.TrimSpace(p.Source+" "+p.File))
	fmt.Fprintf(w, "writer %s: %s\n", dash(p.Writer.Name), p.Writer.Why)
	if p.Provisional {
		fmt.Fprintln(w, "PROVISIONAL: read from a file by a node that is not the writer")
	}
	if p.Fork {
		fmt.Fprintln(w, "FORK: two plans of one version were seen")
	}
	if r := p.Rejected; r != nil {
		fmt.Fprintf(w, "REJECTED since %s, the plan above serves: %s of node %s: %s\n", moment(&r.Since), r.File, r.Node, r.Why)
	}
	if h := p.Held; h != nil {
		fmt.Fprintf(w, "HELD since %s: %s\n", moment(&h.Since), h.Why)
		for i := range h.Problems {
			writeRefusal(w, &h.Problems[i])
		}
	}
}

func writeRefusal(w io.Writer, r *api.PlanRefusal) {
	for i := range r.Problems {
		fmt.Fprintf(w, "%s: ", r.Name+r.Node)
		writeProblem(w, &r.Problems[i])
	}
}

func writeProblem(w io.Writer, p *api.PlanProblem) {
	if p.File != "" {
		fmt.Fprintf(w, "%s:%d:%d: ", p.File, p.Line, p.Column)
	}
	if p.Warning {
		fmt.Fprint(w, "warning: ")
	}
	if p.Path != "" {
		fmt.Fprint(w, p.Path+": ")
	}
	fmt.Fprintln(w, p.Message)
}

func writePlans(w io.Writer, all *api.PlanHistory) {
	tableOf(w, []any{"PLAN", "COMMITTED", "WRITER", "BY", "SERVING", "PARENT", "REASON"}, all.Plans, func(p *api.PlanEntry) []any {
		parent := "-"
		if p.Parent != nil {
			parent = fmt.Sprintf("%d.%d", p.Parent.Term, p.Parent.Seq)
		}
		return []any{p.Version.Text, moment(&p.At), p.Writer, p.By, p.Serving, parent, p.Reason}
	})
	for i := range all.Plans {
		switch p := &all.Plans[i]; {
		case p.Restore != "":
			say(w, "plan %s was superseded. To restore it, run: %s", p.Version.Text, p.Restore)
		case p.Superseded:
			say(w, "plan %s was superseded", p.Version.Text)
		}
	}
}

func writePlanDiff(w io.Writer, d *api.PlanDiff) {
	fmt.Fprintf(w, "%s -> %s\n", d.From.Text, d.To.Text)
	writeAnswers(w, &d.Answers)
	fmt.Fprint(w, d.Document)
}

// readPlan reads a service document and the files it names. If it has errors,
// it is not sent, and they are reported with their lines. It is sent unchanged,
// so that errors found by a node have the lines of the same file.
func readPlan(file string) (api.Bundle, error) {
	b, err := configs.LoadBundle(file)
	if err != nil {
		return api.Bundle{}, err
	}
	if b.Document == nil {
		return api.Bundle{}, problemsOf(b)
	}
	text, err := configs.ReadDocument(file)
	if err != nil {
		return api.Bundle{}, err
	}
	if !utf8.Valid(text) { // JSON can carry only UTF-8
		text = b.Document
	}
	out := api.Bundle{Name: filepath.Base(file), Document: string(text)}
	for _, f := range b.Files {
		out.Files = append(out.Files, api.File{Path: f.Name, Data: f.Data})
	}
	return out, nil
}

// problemsOf returns the problems of a bundle that has no document.
func problemsOf(b *configs.Bundle) error {
	_, err := b.Compile(configs.Options{})
	if err == nil {
		return fmt.Errorf("the plan has errors that compiling does not find")
	}
	return err
}

func newPlanApply(a *adminAccess) *cobra.Command {
	var version string
	cmd := a.orderSafe(&cobra.Command{
		Use: "apply FILE", Short: "Replace the plan by a service document and the files it names", Args: cobra.ExactArgs(1),
		Long: "Replaces the plan, at whichever node is asked. Every node that can be reached\n" +
			"compiles it first; a refusal holds it. Overrides stay, and each one that\n" +
			"hides a value of the plan is reported. The plan is replaced only if it is the one\n" +
			"that was in service when the command began, or the one of --if-version.",
	}, func(ctx context.Context, c *client.Client, args []string, t api.Terms) (api.Change, error) {
		b, err := readPlan(args[0])
		if err != nil {
			return api.Change{}, err
		}
		if version == "" {
			p, err := c.Plan(ctx)
			if err != nil {
				return api.Change{}, err
			}
			version = p.Version.Text
		}
		return c.PutPlan(ctx, b, version, t)
	})
	cmd.Flags().StringVar(&version, "if-version", "", "the version it was made from; another one in service is refused")
	return cmd
}

func writePlanCheck(w io.Writer, p *api.PlanCheck) {
	for i := range p.Problems {
		writeProblem(w, &p.Problems[i])
	}
	for i := range p.Nodes {
		writeRefusal(w, &p.Nodes[i])
	}
	for _, rule := range p.Rules {
		fmt.Fprintln(w, "held: "+rule)
	}
	for i := range p.Hidden {
		h := &p.Hidden[i]
		fmt.Fprintf(w, "hidden: %s %s %s of the plan by %s\n", h.Object, h.Property, h.Plan, describe(h.Property, &h.Intent))
	}
	if p.Answers != nil {
		writeAnswers(w, p.Answers)
	}
	if p.OK {
		fmt.Fprintln(w, "ok")
	}
}

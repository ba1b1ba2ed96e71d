package main

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
	"meridian/cmd/meridian/yamledit"
)

func newPlanDiff(a *globalFlags) *cobra.Command {
	cmd := &cobra.Command{Use: "diff [FILE | FROM [TO]]", Args: cobra.MaximumNArgs(2)}
	document := addSourceFlag(cmd)
	versions := runQuery(a, func(ctx context.Context, c *client.Client, args []string) (api.PlanDiff, error) {
		versions := append(args, "", "")
		return c.PlanDiff(ctx, versions[0], versions[1])
	}, writePlanDiff)
	file := runQuery(a, func(ctx context.Context, c *client.Client, args []string) (api.DocumentDiff, error) {
		b, err := document.read(ctx, c, args[0])
		if err != nil {
			return api.DocumentDiff{}, err
		}
		return c.CompareDocument(ctx, b)
	}, writeDocumentDiff)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 1 && !regexp.MustCompile(`^(\d+(\.\d+(\.[0-9a-f]+)?)?)?$`).MatchString(args[0]) {
			return file(cmd, args)
		}
		return versions(cmd, args)
	}
	return cmd
}

func writePlanDiff(w io.Writer, d *api.PlanDiff) {
	fmt.Fprintf(w, "%s -> %s\n", d.From.Text, d.To.Text)
	writeAnswerChanges(w, &d.Answers)
	fmt.Fprint(w, d.Document)
}

func writeDocumentDiff(w io.Writer, d *api.DocumentDiff) {
	if len(d.Changes)+len(d.Drift) == 0 {
		fmt.Fprintf(w, "the file matches plan %s\n", d.Version.Text)
	}
	for i := range d.Changes {
		writeObjectDiff(w, &d.Changes[i], "in the file, and not applied yet")
	}
	for i := range d.Drift {
		o, where := &d.Drift[i], "outside the file"
		if c := o.Change; c != nil {
			where += fmt.Sprintf(" by %s at %s (plan-%s)", api.DescribeCaller(c.By), formatTime(&c.At), c.Version.Text)
			if c.Reason != "" {
				where += fmt.Sprintf(" %q", c.Reason)
			}
		}
		if o.Conflict {
			where += ". CONFLICT: the file changes it too"
		}
		writeObjectDiff(w, o, where)
	}
	if len(d.Drift) > 0 {
		fmt.Fprintln(w, "To write the outside changes into the file, run: meridian plan pull FILE")
	}
}

func writeObjectDiff(w io.Writer, o *api.ObjectDiff, where string) {
	output.Line(w, "%s was %s %s", o.Object, o.Action, where)
	for i, text := range []string{o.Document, o.Plan} {
		if strings.HasPrefix(text, "{") {
			text = yamledit.Flow(yamledit.Decode([]byte(text)))
		}
		output.UnwrappedLines(w, []string{"  file: ", "  plan: "}[i], strings.FieldsFunc(text, func(r rune) bool { return r == '\n' }))
	}
}

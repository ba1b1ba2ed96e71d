package main

import (
	"fmt"
	"io"
	"slices"

	"meridian/admin/api"
	"meridian/internal/catalogue"
)

// maxDetails limits the problems that are shown below a cause.
const maxDetails = 2

// writeProblems lists the causes, most severe first, or says that there are none. With all, it lists
// every problem below its cause.
func writeProblems(w io.Writer, s *api.Status, all bool) {
	if s.OK && !slices.ContainsFunc(s.Causes, func(c api.Cause) bool { return c.Severity != catalogue.Info }) {
		fmt.Fprintln(w, allIsWell(s.Problems))
	}
	if len(s.Causes) == 0 { // the node runs an earlier release
		for _, p := range s.Folded() {
			printLine(w, "%s: %s", p.Severity, p.Text)
		}
	}
	if len(s.Causes) > 0 && isOwnView(s) {
		fmt.Fprintln(w, "This node cannot reach most locations, so the following is only its own view.")
	}
	members := map[string][]api.Problem{}
	for _, p := range s.Problems {
		members[p.Cause] = append(members[p.Cause], p)
	}
	hidden := 0
	for i := range s.Causes {
		c := &s.Causes[i]
		printLine(w, "%s: %s", c.Severity, c.Text)
		rest := slices.DeleteFunc(members[c.ID], func(p api.Problem) bool { return p.Text == c.Text })
		shown := rest
		if !all && len(rest) > maxDetails {
			shown = examples(rest)
		}
		for _, p := range shown {
			printLine(w, "  - %s", p.Text)
		}
		hidden += len(rest) - len(shown)
	}
	if hidden > 0 {
		fmt.Fprintf(w, "To list %s, run: meridian status --all\n", api.Counted(hidden, "more problem"))
	}
	fmt.Fprintln(w)
}

// isOwnView reports whether the status comes from a node that may be cut off.
func isOwnView(s *api.Status) bool {
	isolated := slices.ContainsFunc(s.Problems, func(p api.Problem) bool {
		return p.Code == catalogue.Isolated && (len(p.Nodes) == 0 || slices.Contains(p.Nodes, s.Node))
	})
	return isolated || slices.ContainsFunc(s.Causes, func(c api.Cause) bool { return c.OwnView })
}

func allIsWell(problems []api.Problem) string {
	has := func(code string) bool {
		return slices.ContainsFunc(problems, func(p api.Problem) bool { return p.Code == code })
	}
	switch {
	case has(catalogue.DrillRunning):
		return "all is well, but a drill is running:"
	case has(catalogue.SwitchedOff):
		return "all is well, but some items are disabled:"
	case has(catalogue.PartlyDrained):
		return "all is well, but some items are partly drained:"
	}
	return "all is well"
}

// examples returns the most urgent problems that have different codes.
func examples(problems []api.Problem) (out []api.Problem) {
	for _, p := range problems {
		repeats := slices.ContainsFunc(out, func(q api.Problem) bool { return q.Code == p.Code })
		if len(out) < maxDetails && !repeats {
			out = append(out, p)
		}
	}
	return out
}

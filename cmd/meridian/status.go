package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
	"meridian/internal/catalogue"
)

func newStatus(a *globalFlags) *cobra.Command {
	var ready, all bool
	write := func(w io.Writer, s *api.Status) { writeStatus(w, s, all) }
	readiness := runCheck(a, noArgument((*client.Client).Ready), writeReady, func(r *api.Ready) bool { return r.Ready })
	summary := runCheck(a, noArgument((*client.Client).Status), write, func(s *api.Status) bool { return s.OK })
	cmd := subcommand("status", ifFlag(&ready, readiness, summary))
	cmd.Flags().BoolVar(&ready, "ready", false, "check only that the node is serving a plan, and exit 0 even if endpoints are down")
	cmd.Flags().BoolVar(&all, "all", false, "list every problem and every service, instead of grouping them")
	return cmd
}

// writeReady writes whether the node is serving a plan, and what it is still missing.
func writeReady(w io.Writer, r *api.Ready) {
	lead := "not ready: "
	if r.Ready {
		fmt.Fprintln(w, "ready")
		lead = "missing: "
	}
	output.UnwrappedLines(w, lead, r.Reasons)
}

func writeStatus(w io.Writer, s *api.Status, all bool) {
	if len(s.LimitedTo) > 0 {
		fmt.Fprintf(w, "showing only the problems and services of %s\n", strings.Join(s.LimitedTo, ", "))
	}
	writeProblems(w, s, all)
	fmt.Fprintf(w, "node %s in %s, roles %s, version %s, up since %s\n",
		s.Node, locationLabel(s.Location), strings.Join(s.Roles, " "), s.Version, formatTime(&s.Started))
	fmt.Fprintf(w, "zone %s, plan %d from %s (%.12s)", orDash(s.Zone), s.Plan.Serial, orDash(s.Plan.Source), orDash(s.Plan.Hash))
	if s.Plan.Durable {
		fmt.Fprint(w, ", saved to disk")
	}
	switch {
	case s.Plan.Provision:
		fmt.Fprint(w, ", provisional until the primary publishes a plan")
	case s.Cluster:
		fmt.Fprintf(w, ", primary %s", s.Writer)
	}
	fmt.Fprintf(w, "\nlisteners %s\n%d queries answered, snapshot %d\n\n", strings.Join(s.Listeners, ", "), s.Queries, s.Generation)
	writeCounts(w, s)
	if showsServices(s) {
		writeServices(w, s.Services, all)
	}
	if inIncident := slices.ContainsFunc(s.Causes, func(c api.Cause) bool { return c.Failure }); inIncident && !all &&
		len(s.Services) > maxServiceRows {
		return // the rest would push the causes off the screen
	}
	if len(s.Units) > 0 {
		fmt.Fprintln(w)
		output.Table(w, []any{"LOCATION", "UNITS", "WANTED", "WHY"}, s.Units, func(u *api.Autoscale) []any {
			return []any{locationLabel(u.Location), u.Units, u.Wanted, u.Why}
		})
	}
	if !s.DNSOnly || slices.ContainsFunc(s.Headroom, func(h api.Headroom) bool { return h.PeakAt != nil }) {
		writeHeadroom(w, s.Headroom)
	}
}

// writeCounts writes the table of counts. It leaves out generated profiles, except in TSV, which scripts read.
func writeCounts(w io.Writer, s *api.Status) {
	line := func(name string, c api.Count) []any {
		if output.PrinterOf(w).TSV { // see orFailing
			c.Failing = 0
		}
		return []any{name, c.Total, c.Good - c.Failing, c.Bad + c.Failing, c.Off}
	}
	profiles, endpoints := s.Profiles, s.Endpoints
	if s.Defined != nil && !output.PrinterOf(w).TSV {
		profiles, endpoints = s.Defined.Profiles, s.Defined.Endpoints
	}
	output.Rows(w, []any{"", "TOTAL", "GOOD", "BAD", "OFF"}, [][]any{
		line("profiles", profiles), line("endpoints", endpoints), line("locations", s.Locations), line("targets", s.Targets),
		line("nodes", s.Nodes),
	})
}

// maxServiceRows keeps the status on one screen. More services share rows, of which maxSharedRows are shown.
const maxServiceRows, maxSharedRows = 8, 5

// serviceRow holds the states of one or more services, by location.
type serviceRow struct {
	name   string
	others int
	states []string
}

// writeServices writes the grid of services by location.
func writeServices(w io.Writer, services []api.ServiceStatus, all bool) {
	if len(services) == 0 {
		return
	}
	var locations []string
	for _, s := range services {
		locations = slices.AppendSeq(locations, maps.Keys(s.Locations))
	}
	slices.Sort(locations)
	locations = slices.Compact(locations)
	header := []any{"SERVICE"}
	for _, id := range locations {
		header = append(header, locationLabel(id))
	}
	share, left := !all && len(services) > maxServiceRows, 0
	var shown []serviceRow
	for i := range services {
		states := serviceStates(&services[i], locations)
		switch same := slices.IndexFunc(shown, func(r serviceRow) bool { return share && slices.Equal(r.states, states) }); {
		case same >= 0:
			shown[same].others++
		case share && len(shown) == maxSharedRows:
			left++
		default:
			shown = append(shown, serviceRow{name: services[i].Profile, states: states})
		}
	}
	fmt.Fprintln(w)
	output.Table(w, header, shown, func(r *serviceRow) []any {
		row := []any{r.name}
		if r.others > 0 {
			row[0] = fmt.Sprintf("%s and %d more", r.name, r.others)
		}
		for _, state := range r.states {
			row = append(row, state)
		}
		return row
	})
	if left > 0 {
		fmt.Fprintf(w, "To list %s, run: meridian status --all\n", api.Counted(left, "more service"))
	}
}

func serviceStates(s *api.ServiceStatus, locations []string) (states []string) {
	for _, id := range locations {
		parts := []string{orDash(s.Locations[id]), s.Steering[id]}
		if s.Locations[id] != "" {
			parts = append(parts, roleText(s.Active, id))
		}
		states = append(states, strings.Join(slices.DeleteFunc(parts, func(text string) bool { return text == "" }), ", "))
	}
	return states
}

// showsServices reports whether the table of services says more than the summary does.
func showsServices(s *api.Status) bool {
	return len(s.Services) > 1 || len(s.LimitedTo) > 0 || len(s.Services) == 1 && s.Services[0].Active != nil
}

// maxDetails limits the problems that are shown below a cause.
const maxDetails = 2

// writeProblems lists the causes, most severe first, or says that there are none. With all, it lists
// every problem below its cause.
func writeProblems(w io.Writer, s *api.Status, all bool) {
	if s.OK && !slices.ContainsFunc(s.Causes, func(c api.Cause) bool { return c.Severity != catalogue.Info }) {
		fmt.Fprintln(w, allIsWell(s.Problems))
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
		output.Line(w, "%s: %s", c.Severity, c.Text)
		rest := slices.DeleteFunc(members[c.ID], func(p api.Problem) bool { return p.Text == c.Text })
		shown := rest
		if !all && len(rest) > maxDetails {
			shown = examples(rest)
		}
		for _, p := range shown {
			output.Line(w, "  - %s", p.Text)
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
	case has(catalogue.PlaybookRunning):
		return "all is well, but a playbook is running:"
	case has(catalogue.SwitchedOff):
		return "all is well, but some items are disabled:"
	case has(catalogue.PartlyDrained):
		return "all is well, but some items are partly drained:"
	case has(catalogue.InMaintenance):
		return "all is well, but a service is in maintenance:"
	case has(catalogue.BreakerOpen), has(catalogue.VerdictForced), has(catalogue.SteeringStopped):
		return "all is well, but some overrides are set:"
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

// writeHeadroom writes whether the loss of each location could be absorbed.
func writeHeadroom(w io.Writer, all []api.Headroom) {
	if len(all) == 0 {
		return
	}
	fmt.Fprintln(w)
	if !slices.ContainsFunc(all, func(h api.Headroom) bool { return h.PeakAt != nil }) {
		output.Line(w, "headroom for the loss of a location: unknown, because %s", all[0].Text)
		return
	}
	answers := map[string]string{api.HeadroomAbsorbed: "yes", api.HeadroomNeedsScaling: "after scaling", api.HeadroomOverloaded: "no", api.HeadroomStranded: "no"}
	output.Table(w, []any{"LOSS OF", "ABSORBED", "AT THE PEAK OF THE LAST 24 HOURS"}, all, func(h *api.Headroom) []any {
		return []any{h.Name, cmp.Or(answers[h.Result], h.Result), h.Text}
	})
}

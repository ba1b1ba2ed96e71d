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
)

func newStatus(a *globalFlags) *cobra.Command {
	var ready bool
	readiness := runCheck(a, noArgument((*client.Client).Ready), writeReady, func(r *api.Ready) bool { return r.Ready })
	summary := runCheck(a, noArgument((*client.Client).Status), writeStatus, func(s *api.Status) bool { return s.OK })
	cmd := &cobra.Command{
		Use:  "status",
		Args: cobra.NoArgs,
		RunE: ifFlag(&ready, readiness, summary),
	}
	cmd.Flags().BoolVar(&ready, "ready", false, "check only that the node is serving a plan, and exit 0 even if endpoints are down")
	return cmd
}

// writeReady writes whether the node is serving a plan, and what it is still missing.
func writeReady(w io.Writer, r *api.Ready) {
	lead := "not ready: "
	if r.Ready {
		fmt.Fprintln(w, "ready")
		lead = "missing: "
	}
	for _, reason := range r.Reasons {
		fmt.Fprintln(w, lead+reason)
	}
}

func writeStatus(w io.Writer, s *api.Status) {
	if len(s.LimitedTo) > 0 {
		fmt.Fprintf(w, "showing only the problems and services of %s\n", strings.Join(s.LimitedTo, ", "))
	}
	writeProblems(w, s)
	fmt.Fprintf(w, "node %s in %s, roles %s, version %s, up since %s\n", s.Node, cmp.Or(s.Display, s.Location), strings.Join(s.Roles, " "), s.Version, formatTime(&s.Started))
	fmt.Fprintf(w, "zone %s, plan %d from %s (%.12s)", s.Zone, s.Plan.Serial, s.Plan.Source, s.Plan.Hash)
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
	line := func(name string, c api.Count) []any { return []any{name, c.Total, c.Good, c.Bad, c.Off} }
	rows(w, []any{"", "TOTAL", "GOOD", "BAD", "OFF"}, [][]any{
		line("profiles", s.Profiles), line("endpoints", s.Endpoints), line("locations", s.Locations), line("targets", s.Targets),
		line("nodes", s.Nodes),
	})
	if len(s.Services) > 1 || len(s.LimitedTo) > 0 || len(s.Services) == 1 && s.Services[0].Active != nil {
		writeServices(w, s.Services)
	}
	if len(s.Units) > 0 {
		fmt.Fprintln(w)
		tableOf(w, []any{"LOCATION", "UNITS", "WANTED", "WHY"}, s.Units, func(u *api.Autoscale) []any {
			return []any{locationLabel(u.Location), u.Units, u.Wanted, u.Why}
		})
	}
	writeHeadroom(w, s.Headroom)
}

// maxServiceRows keeps the status on one screen.
const maxServiceRows = 20

// writeServices writes the grid of services by location.
func writeServices(w io.Writer, services []api.ServiceStatus) {
	if len(services) == 0 {
		return
	}
	shown := services[:min(len(services), maxServiceRows)]
	var locations []string
	for _, s := range shown {
		locations = slices.AppendSeq(locations, maps.Keys(s.Locations))
	}
	slices.Sort(locations)
	locations = slices.Compact(locations)
	header := []any{"SERVICE"}
	for _, id := range locations {
		header = append(header, locationLabel(id))
	}
	fmt.Fprintln(w)
	tableOf(w, header, shown, func(s *api.ServiceStatus) []any {
		row := []any{s.Profile}
		for _, id := range locations {
			parts := []string{orDash(s.Locations[id]), s.Steering[id]}
			if s.Locations[id] != "" {
				parts = append(parts, roleText(s.Active, id))
			}
			row = append(row, strings.Join(slices.DeleteFunc(parts, func(text string) bool { return text == "" }), ", "))
		}
		return row
	})
	if len(services) > len(shown) {
		fmt.Fprintf(w, "The first %d services are shown, worst first. Run \"meridian profile list\" for all.\n", len(shown))
	}
}

// writeProblems lists the problems, most severe first, or says that there are none.
func writeProblems(w io.Writer, s *api.Status) {
	has := func(code string) bool {
		return slices.ContainsFunc(s.Problems, func(p api.Problem) bool { return p.Code == code })
	}
	switch {
	case s.OK && has("drill_running"):
		fmt.Fprintln(w, "all is well, but a drill is running:")
	case s.OK && has("switched_off"):
		fmt.Fprintln(w, "all is well, but some items are disabled:")
	case s.OK && has("partly_drained"):
		fmt.Fprintln(w, "all is well, but some items are partly drained:")
	case s.OK:
		fmt.Fprintln(w, "all is well")
	}
	for _, p := range s.Causes() {
		printLine(w, "%s: %s", p.Severity, p.Text)
	}
	fmt.Fprintln(w)
}

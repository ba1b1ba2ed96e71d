package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
	"meridian/internal/text/textfile"
)

func newLatency(a *globalFlags) *cobra.Command {
	cmd := &cobra.Command{
		Use:         "latency [ADDRESS | NETWORK | COUNTRY]",
		Args:        cobra.MaximumNArgs(1),
		Annotations: map[string]string{takesArgument: "true"},
	}
	limit := cmd.Flags().Int("limit", 20, "maximum number of countries or entries to list")
	summary := runQuery(a, noArgument((*client.Client).Latency), func(w io.Writer, l *api.Latency) { writeLatency(w, l, *limit) })
	entries := runQuery(a, func(ctx context.Context, c *client.Client, args []string) (api.LatencyEntries, error) {
		return c.LatencyEntries(ctx, args[0], *limit)
	}, writeLatencyEntries)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case *limit < 1:
			return fmt.Errorf("--limit %d: must be at least 1", *limit)
		case len(args) == 0:
			return summary(cmd, args)
		}
		return entries(cmd, args)
	}
	addWatchFlag(cmd)
	cmd.AddCommand(newLatencyExport(a), newLatencyImport(a), newLatencyReset(a))
	return cmd
}

func newLatencyExport(a *globalFlags) *cobra.Command {
	cmd := command("export")
	all := cmd.Flags().Bool("all", false, "export all rows, without the sample and size limits; the file may then be unsuitable for geo.latency")
	cmd.RunE = runQuery(a, func(ctx context.Context, c *client.Client, _ []string) (api.LatencyExport, error) {
		return c.ExportLatency(ctx, *all)
	}, func(w io.Writer, e *api.LatencyExport) {
		fmt.Fprint(w, e.CSV)
		switch {
		case e.OmittedRows > 0:
			output.Line(cmd.ErrOrStderr(), "Omitted %s with too few samples or beyond the size limit of geo.latency. Use --all to include them.", api.Counted(e.OmittedRows, "row"))
		case strings.Count(e.CSV, "\n") <= 1:
			output.Line(cmd.ErrOrStderr(), "Nothing has been measured yet, so the file has no rows.")
		}
	})
	return cmd
}

func newLatencyImport(a *globalFlags) *cobra.Command {
	var t api.ChangeOptions
	cmd := command("import FILE")
	cmd.Flags().StringVar(&t.Reason, "reason", "", "reason for the change, recorded in the audit log")
	cmd.Flags().BoolVar(&t.DryRun, "dry-run", false, "check the file without adding its samples")
	cmd.RunE = runQuery(a, func(ctx context.Context, c *client.Client, args []string) (api.AcceptedSamples, error) {
		name, csv, err := readSamples(cmd.InOrStdin(), args[0])
		if err != nil {
			return api.AcceptedSamples{}, err
		}
		return c.AddSamples(ctx, name, csv, t)
	}, writeAcceptedSamples)
	return cmd
}

// readSamples reads a file, or standard input for "-", and returns its name for messages.
func readSamples(stdin io.Reader, file string) (name string, csv []byte, err error) {
	if file == "-" {
		name = "stdin"
		csv, err = io.ReadAll(io.LimitReader(stdin, api.MaxSamplesBytes+1))
	} else {
		name = filepath.Base(file)
		csv, err = textfile.ReadGiven(file, api.MaxSamplesBytes)
	}
	switch {
	case err != nil:
		return "", nil, fmt.Errorf("reading samples: %w", err)
	case len(csv) > api.MaxSamplesBytes:
		return "", nil, fmt.Errorf("%s: must be at most %d MiB; split the samples into several imports", name, api.MaxSamplesBytes>>20)
	case len(csv) == 0:
		return "", nil, fmt.Errorf("%s is empty; each row must have client, location and ms", name)
	}
	return name, csv, nil
}

func newLatencyReset(a *globalFlags) *cobra.Command {
	var t api.ChangeOptions
	cmd := command("reset --reason TEXT")
	cmd.Flags().StringVar(&t.Reason, "reason", "", "reason for the change, recorded in the audit log; required except with --dry-run")
	cmd.Flags().BoolVar(&t.DryRun, "dry-run", false, "show the effect without deleting anything")
	cmd.RunE = runQuery(a, func(ctx context.Context, c *client.Client, _ []string) (api.Change, error) {
		if t.Reason == "" && !t.DryRun {
			return api.Change{}, errors.New("a reset deletes all measurements and can move traffic; confirm it with --reason, or preview it with --dry-run")
		}
		return c.ResetLatency(ctx, t)
	}, writeChange)
	return cmd
}

func writeLatency(w io.Writer, l *api.Latency, maxCountries int) {
	output.Line(w, "%s", l.Text)
	output.Lines(w, "", l.Notes)
	if l.Networks == 0 {
		return
	}
	fmt.Fprintln(w)
	output.Table(w, []any{"LOCATION", "TRAFFIC", "ROUND TRIP", "NETWORKS", "SAMPLES"}, l.Locations, func(l *api.LatencyLocation) []any {
		return []any{locationLabel(l.ID), percent(l.Share), ms(l.Ms), l.Networks, l.Samples}
	})
	writeCountries(w, l.Countries, maxCountries)
	writeSavings(w, "COUNTRY", l.CountrySavings)
	writeSavings(w, "NETWORK", l.NetworkSavings)
	fmt.Fprintln(w)
	output.Line(w, "geo.learn is %s. Table version %d has %s from %s, and was published at %s.",
		l.Mode, l.Version, api.Counted(l.Samples, "sample"), api.Counted(l.Networks, "network"), formatTime(l.Updated))
	lineIfSet(w, "The learner is node %s.", l.Learner)
	for _, n := range l.Nodes {
		if !n.Reachable {
			output.Line(w, "Node %s is unreachable. It last reported version %d.", n.Name, n.Version)
		}
	}
}

// writeCountries lists the busiest measured countries.
func writeCountries(w io.Writer, all []api.LatencyCountry, limit int) {
	measured := slices.DeleteFunc(slices.Clone(all), func(c api.LatencyCountry) bool { return c.Source != "measured" })
	fmt.Fprintln(w)
	output.Table(w, []any{"COUNTRY", "TRAFFIC", "ROUND TRIP", "NETWORKS", "SAMPLES", "MAIN LOCATION"}, measured[:min(len(measured), limit)], func(c *api.LatencyCountry) []any {
		return []any{countryLabel(c.Code), percent(c.Share), ms(&c.Ms), c.Networks, c.Samples, locationLabel(c.Location)}
	})
	writeTruncation(w, limit, len(measured), "countries")
}

func countryLabel(code string) string {
	if code == "WORLD" {
		return "unknown"
	}
	return code
}

func writeSavings(w io.Writer, kind string, savings []api.LatencySaving) {
	if len(savings) == 0 {
		return
	}
	fmt.Fprintln(w)
	output.Table(w, []any{kind, "TRAFFIC", "FROM", "TO", "ROUND TRIP", "SAVING", "MOVED"}, savings, func(s *api.LatencySaving) []any {
		who, moved := countryLabel(s.Client), "no"
		if s.Client != s.Country && s.Country != "WORLD" {
			who += " (" + s.Country + ")"
		}
		if s.Applied {
			moved = "yes"
		}
		return []any{who, percent(s.Share), locationLabel(s.From), locationLabel(s.To), beforeAfter(ms(&s.FromMs), ms(&s.ToMs)), ms(new(s.FromMs - s.ToMs)), moved}
	})
}

func writeTruncation(w io.Writer, shown, total int, things string) {
	if shown < total {
		output.Line(w, "Showing %d of %d %s. Use --limit to see more.", shown, total, things)
	}
}

func writeLatencyEntries(w io.Writer, all *api.LatencyEntries) {
	if all.Mode == "off" {
		output.Line(w, "Learning is off. Set geo.learn to observe or apply in the service document.")
	}
	if all.Total == 0 {
		output.Line(w, "The learned table has no times for %s.", all.Client)
		return
	}
	var lines [][]any
	for i := range all.Entries {
		e := &all.Entries[i]
		area := orDash(e.Code)
		if e.Cell != 0 {
			// An area such as US-WA#5540 is one cell of the geographic grid within that code.
			area += fmt.Sprintf("#%d", e.Cell)
		}
		for _, t := range e.Times {
			lines = append(lines, []any{e.Client, e.Kind, area, locationLabel(t.Location), fmt.Sprintf("%.1f ms", t.Ms), t.Samples, age(t.Updated), locationUse(e, t.Location)})
		}
		// These locations matter even if they have not been measured.
		for _, id := range slices.Compact([]string{e.Default, e.Routed, e.Explore}) {
			if id != "" && !slices.ContainsFunc(e.Times, func(t api.LatencyTime) bool { return t.Location == id }) {
				lines = append(lines, []any{e.Client, e.Kind, area, locationLabel(id), "-", 0, "-", locationUse(e, id)})
			}
		}
	}
	output.Rows(w, []any{"CLIENT", "KIND", "AREA", "LOCATION", "ROUND TRIP", "SAMPLES", "AGE", "USE"}, lines)
	writeTruncation(w, len(all.Entries), all.Total, "entries")
}

// locationUse describes how a location is used for the clients of an entry.
func locationUse(e *api.LatencyEntry, id string) string {
	switch {
	case id == e.Routed && e.Fixed:
		return "routed (set by geo.latency or geo.overrides)"
	case id == e.Routed && id == e.Default:
		return "routed (default)"
	case id == e.Routed:
		return "routed (learned)"
	case id == e.Explore:
		return "exploring"
	case id == e.Default:
		return "default"
	}
	return "-"
}

func writeAcceptedSamples(w io.Writer, s *api.AcceptedSamples) {
	output.Lines(w, "warning: ", s.Warnings)
	verb := "Accepted"
	if s.DryRun {
		verb = "Dry run: would accept"
	}
	output.Line(w, "%s %s from %s to %s.", verb, api.Counted(s.Samples, "sample"), api.Counted(s.Clients, "client"), strings.Join(s.Locations, ", "))
	output.Lines(w, "", s.Notes)
}

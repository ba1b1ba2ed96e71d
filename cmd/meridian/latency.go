package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/internal/text/textfile"
)

func newLatency(a *adminAccess) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "latency [ADDRESS | NETWORK | COUNTRY]",
		Short: "Show measured client latency and the time that routing by it saves",
		Long: "Without an argument, summarizes the learned table: the measurements by location and\n" +
			"country, and how many milliseconds geo.learn: apply saves or would save, and for whom.\n\n" +
			"With an address, a network or a geographic code, lists the entries for those clients.\n" +
			"WORLD lists all entries.",
		Example: "  meridian latency\n" +
			"  meridian latency 198.51.100.7\n" +
			"  meridian latency DE --limit 50\n" +
			"  meridian latency -o json --query possibleMs",
		Args:        cobra.MaximumNArgs(1),
		Annotations: map[string]string{takesArgument: "true"},
	}
	limit := cmd.Flags().Int("limit", 20, "maximum number of countries or entries to list")
	summary := shows(a, noArgument((*client.Client).Latency), func(w io.Writer, l *api.Latency) { writeLatency(w, l, *limit) })
	entries := shows(a, func(ctx context.Context, c *client.Client, args []string) (api.LatencyEntries, error) {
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
	watchable(cmd)
	cmd.AddCommand(newLatencyExport(a), newLatencyImport(a), newLatencyReset(a))
	return cmd
}

func newLatencyExport(a *adminAccess) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "export",
		Short: "Write the learned table to standard output as CSV",
		Long: "Writes one row for each measured network and location. The file can be used as\n" +
			"geo.latency, so it omits times with too few samples and is limited to the 20,000\n" +
			"busiest networks and 6 MiB. Use --all to get every row.",
		Example: "  meridian latency export > latency.csv",
		Args:    cobra.NoArgs,
	}
	all := cmd.Flags().Bool("all", false, "include every measured time, even if the file is not suitable for geo.latency")
	cmd.RunE = shows(a, func(ctx context.Context, c *client.Client, _ []string) (api.LatencyExport, error) {
		return c.ExportLatency(ctx, *all)
	}, func(w io.Writer, e *api.LatencyExport) {
		fmt.Fprint(w, e.CSV)
		switch {
		case e.OmittedRows > 0:
			say(cmd.ErrOrStderr(), "Omitted %s with too few samples or beyond the size limit of geo.latency. Use --all to include them.", api.Counted(e.OmittedRows, "row"))
		case strings.Count(e.CSV, "\n") <= 1:
			say(cmd.ErrOrStderr(), "Nothing has been measured yet, so the file has no rows.")
		}
	})
	return cmd
}

func newLatencyImport(a *adminAccess) *cobra.Command {
	var t api.Terms
	cmd := &cobra.Command{
		Use:   "import FILE",
		Short: "Add round-trip time samples from a CSV file",
		Long: "Adds samples that were measured elsewhere. Each row is one sample, with the columns\n" +
			"client, location and ms. A client is an address, a network or a geographic code.\n" +
			"Use - to read standard input.\n\n" +
			"A file can have up to 16 MiB and 1,000,000 rows. If any row is invalid, nothing is added.",
		Example: "  meridian latency import samples.csv\n" +
			"  echo 198.51.100.7,westeurope,23.5 | meridian latency import -",
		Args: cobra.ExactArgs(1),
	}
	cmd.Flags().StringVar(&t.Reason, "reason", "", "reason for the audit log")
	cmd.Flags().BoolVar(&t.DryRun, "dry-run", false, "check the file without adding its samples")
	cmd.RunE = shows(a, func(ctx context.Context, c *client.Client, args []string) (api.AcceptedSamples, error) {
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

func newLatencyReset(a *adminAccess) *cobra.Command {
	var t api.Terms
	cmd := &cobra.Command{
		Use:   "reset --reason WHY",
		Short: "Delete all measurements and start learning again",
		Long: "Deletes the learned table in the whole cluster. This cannot be undone.\n\n" +
			"With geo.learn: apply, a reset moves traffic: clients that had moved return to their\n" +
			"default locations immediately. Use --dry-run to see how much traffic that is.",
		Example: "  meridian latency reset --dry-run\n" +
			"  meridian latency reset --reason \"new transit provider\"",
		Args: cobra.NoArgs,
	}
	cmd.Flags().StringVar(&t.Reason, "reason", "", "reason for the audit log; required except with --dry-run")
	cmd.Flags().BoolVar(&t.DryRun, "dry-run", false, "show the effect without deleting anything")
	cmd.RunE = shows(a, func(ctx context.Context, c *client.Client, _ []string) (api.Change, error) {
		if t.Reason == "" && !t.DryRun {
			return api.Change{}, errors.New("a reset deletes all measurements and can move traffic; confirm it with --reason, or preview it with --dry-run")
		}
		return c.ResetLatency(ctx, t)
	}, writeChange)
	return cmd
}

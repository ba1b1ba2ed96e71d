package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
)

func newReport(a *globalFlags) *cobra.Command {
	var (
		report       reportOutput
		since, until timeFlag
		q            api.TrafficQuery
	)
	cmd := subcommand("report", a.withClient(func(cmd *cobra.Command, _ []string, c *client.Client) error {
		q.Since, q.Until = since.Time, until.Time
		return report.write(cmd, a, "", func(format string) (api.DrillReport, error) { return c.IncidentReport(cmd.Context(), q, format) })
	}))
	cmd.Flags().Var(&since, "since", "start of the period, as a time in UTC or a duration ago (default: an hour before its end)")
	cmd.Flags().Var(&until, "until", "end of the period (default: now)")
	cmd.Flags().StringVar(&q.Profile, "profile", "", "report only on this profile")
	cmd.Flags().StringVar(&q.Location, "location", "", "report only on the faults and requests in this location")
	report.addFlags(cmd)
	return cmd
}

// reportOutput holds the flags that drill reports and incident reports share.
type reportOutput struct{ format, out string }

func (r *reportOutput) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&r.format, "format", "markdown", "report format: markdown, html or json; -o json implies json")
	cmd.Flags().StringVar(&r.out, "out", "", "write the report to this file instead of standard output")
}

// write prints a report, or writes it to a file. drill is empty for an incident report.
func (r *reportOutput) write(cmd *cobra.Command, a *globalFlags, drill string, fetch func(format string) (api.DrillReport, error)) error {
	format, programs := r.format, a.structuredOutput() && !cmd.Flags().Changed("format")
	if programs {
		format = "json"
	}
	report, err := fetch(format)
	if err != nil {
		return err
	}
	if r.out == "" && programs {
		return a.show(cmd.OutOrStdout(), json.RawMessage(report.Body), nil)
	}
	if r.out == "" {
		_, err = cmd.OutOrStdout().Write(report.Body)
		return err
	}
	if err := os.WriteFile(r.out, report.Body, 0o644); err != nil {
		return fmt.Errorf("writing report: %w", err)
	}
	name, result := "report", map[string]string{"file": r.out}
	if drill != "" {
		name, result["drill"] = "report of "+drill, drill
	}
	return a.show(cmd.OutOrStdout(), result, func(w io.Writer) { fmt.Fprintf(w, "%s written to %s\n", name, r.out) })
}

package main

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
)

func newAutoscale(a *globalFlags) *cobra.Command {
	cmd := &cobra.Command{Use: "autoscale"}
	limit := 20
	history := command("history [NAME]")
	history.RunE = runQuery(a, func(ctx context.Context, c *client.Client, args []string) (api.Scalings, error) {
		return c.Scalings(ctx, strings.Join(args, ""), limit)
	}, writeScalings)
	history.Flags().IntVar(&limit, "limit", limit, "maximum number of operations to list")
	cmd.AddCommand(
		subcommand("list", runQuery(a, noArgument((*client.Client).Autoscale), writeAutoscales)),
		subcommand("show NAME", runQuery(a, firstArgument((*client.Client).AutoscaleOf), writeAutoscale)),
		history, newAutoscaleSimulate(a),
	)
	return cmd
}

func newScale(a *globalFlags) *cobra.Command {
	return a.mutation(command("scale NAME N"), func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
		n, err := strconv.Atoi(args[1])
		if err != nil {
			return api.Change{}, fmt.Errorf("invalid number of units %q: must be a whole number, such as 3", args[1])
		}
		return c.OrderUnits(ctx, args[0], n, t)
	})
}

func writeAutoscales(w io.Writer, all *api.AutoscaleList) {
	output.Table(w, []any{"LOCATION", "NAME", "UNITS", "WANTED", "LIMITS", "SETTING", "PROFILE", "NODE", "DRIVER", "WHY"}, all.Locations, func(s *api.Autoscale) []any {
		limits, profile, why := "-", "-", s.Why
		if e := s.Evaluation; e != nil {
			limits, profile = fmt.Sprintf("%d to %d", e.Minimum, e.Maximum), e.Profile
		}
		if s.Error != "" {
			why += "; " + scalingErrorText(s)
		}
		if waits := pauseText(s); waits != "" {
			why += "; " + waits
		}
		return []any{s.Location, s.Name, s.Units, s.Wanted, limits, orDash(s.Setting), orDash(profile), orDash(s.Node), orDash(s.Driver), why}
	})
}

// pauseText explains why the autoscale rules cannot act right now. It returns "" if
// they can.
func pauseText(s *api.Autoscale) string {
	switch {
	case s.Evaluation != nil && s.Evaluation.Waits != "":
		return "rules are paused: " + s.Evaluation.Waits
	case s.Setting != "" && s.CooldownUntil != nil:
		return "cooling down until " + formatTime(s.CooldownUntil)
	}
	return ""
}

// scalingErrorText describes the failed attempts to change the number of units.
func scalingErrorText(s *api.Autoscale) string {
	return fmt.Sprintf("%s failed, next retry at %s: %s", api.Counted(s.Attempts, "attempt"), formatTime(s.Retry), s.Error)
}

func writeAutoscale(w io.Writer, s *api.Autoscale) {
	output.Line(w, "%s (%s): %s, %d wanted: %s", s.Location, s.Name, api.Counted(s.Units, "unit"), s.Wanted, s.Why)
	switch {
	case s.Node == "":
		output.Line(w, "this location cannot be scaled, "+
			"because no reachable node has a scaling section in its node file")
	case s.Answer == "":
		output.Line(w, "scaled by %s (%s driver)", s.Node, s.Driver)
	default:
		output.Line(w, "scaled by %s (%s driver), last response: %s", s.Node, s.Driver, s.Answer)
	}
	if s.Error != "" {
		output.Line(w, "%s", scalingErrorText(s))
	}
	if s.CooldownUntil != nil {
		fmt.Fprintf(w, "cooling down until %s\n", formatTime(s.CooldownUntil))
	}
	if s.Setting == "" {
		fmt.Fprintln(w, "no autoscale setting applies to this location")
	}
	if e := s.Evaluation; e != nil {
		writeEvaluation(w, s.Setting, e)
	}
	if len(s.History) == 0 {
		return
	}
	const most = 10
	fmt.Fprintln(w)
	writeScalings(w, &api.Scalings{Scalings: s.History[:min(most, len(s.History))]})
	if len(s.History) > most {
		fmt.Fprintf(w, "Showing the latest %d of %d changes. To see all, run: meridian autoscale history %s --limit %d\n", most, len(s.History), s.Location, len(s.History))
	}
}

func writeEvaluation(w io.Writer, setting string, e *api.Evaluation) {
	fmt.Fprintf(w, "setting %s, profile %s: %d to %d units, default %d if a metric is missing\n", setting, e.Profile, e.Minimum, e.Maximum, e.Default)
	output.Line(w, "%s: %s", formatTime(&e.At), e.Text)
	lineIfSet(w, "rules are paused: %s", e.Waits)
	if len(e.Rules) == 0 {
		return
	}
	fmt.Fprintln(w)
	output.Table(w, []any{"METRIC", "WINDOW", "VALUE", "WHEN", "HOLDS", "THEN", "COOLDOWN", "DETAIL"}, e.Rules, func(r *api.RuleReading) []any {
		value := "missing"
		switch {
		case !r.Collected:
			value = "not yet"
		case r.Value != nil:
			value = fmt.Sprintf("%.4g", *r.Value)
		}
		cooldown := formatSeconds(r.Cooldown)
		if r.CooldownUntil != nil {
			cooldown += ", until " + formatTime(r.CooldownUntil)
		}
		return []any{r.Metric, formatSeconds(r.Window), value, fmt.Sprintf("%s %g", r.Operator, r.Threshold), r.Holds, r.Action, cooldown, orDash(r.Error)}
	})
}

func writeScalings(w io.Writer, all *api.Scalings) {
	output.Table(w, []any{"AT", "LOCATION", "FROM", "TO", "BY", "REASON"}, all.Scalings, func(s *api.Scaling) []any {
		reason := s.Reason
		if s.Replaced {
			reason = strings.TrimSpace("(replaced) " + reason)
		}
		return []any{formatTime(&s.At), locationLabel(s.Location), s.From, s.To, s.By, reason}
	})
}

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
)

func newSteering(a *globalFlags) *cobra.Command {
	var profile string
	cmd := subcommand("steering", runQuery(a, func(ctx context.Context, c *client.Client, _ []string) (api.Steering, error) {
		return c.Steering(ctx, profile)
	}, writeSteering))
	cmd.Flags().StringVar(&profile, "profile", "", "show only this profile")
	stop := api.SteeringPatch{Stopped: true}
	stopCmd := newSteeringPatch(a, "stop", &stop)
	stopCmd.Flags().StringVar(&stop.For, "for", "", "duration of the override, such as 30m (default: no expiry)")
	cmd.AddCommand(stopCmd, newSteeringPatch(a, "resume", &api.SteeringPatch{}), newSteeringReport(a))
	return cmd
}

// newSteeringPatch returns a command that sends p for the profile in its argument, or for all profiles.
func newSteeringPatch(a *globalFlags, name string, p *api.SteeringPatch) *cobra.Command {
	send := func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
		switch {
		case len(args) == 0:
			return c.PatchSteering(ctx, "", *p, t)
		case args[0] == "": // such as an unset shell variable
			return api.Change{}, fmt.Errorf("PROFILE must not be empty; to %s steering for all profiles, leave it out", name)
		}
		return c.PatchSteering(ctx, args[0], *p, t)
	}
	return a.guardedMutation(&cobra.Command{Use: name + " [PROFILE]", Args: cobra.MaximumNArgs(1)}, send)
}

func writeSteering(w io.Writer, s *api.Steering) {
	value := func(format string, v *float64, scale float64) string {
		if v == nil {
			return "-"
		}
		return fmt.Sprintf(format, *v*scale)
	}
	fmt.Fprintf(w, "decisions are made by node %s\n", s.Node)
	header := []any{"PROFILE", "LOCATION", "MODE", "ARRIVED/S", "SERVED/S", "ERRORS", "ABANDONED", "LATENCY", "LOAD", "DECISION"}
	output.Table(w, header, s.Services, func(r *api.SteeredService) []any {
		mode := r.Mode
		if r.Stopped {
			mode = "stopped"
		}
		return []any{
			r.Profile, locationLabel(r.Location), mode, value("%.1f", r.Arrived, 1), value("%.1f", r.Served, 1), value("%.1f%%", r.Errors, 100),
			value("%.1f%%", r.Abandoned, 100), value("%.1f ms", r.LatencyMs, 1), value("%.0f%%", r.Load, 100), orDash(r.Decision),
		}
	})
	for _, r := range s.Services {
		if r.Text != "" {
			output.Line(w, "%s in %s: %s", r.Profile, locationLabel(r.Location), r.Text)
		}
	}
}

func newSteeringReport(a *globalFlags) *cobra.Command {
	var profile, load, failed, rate string
	cmd := subcommand("report LOCATION", runQuery(a, func(ctx context.Context, c *client.Client, args []string) (api.AcceptedLoad, error) {
		var report api.LoadReport
		if err := errors.Join(parseReported("load", load, &report.Load), parseReported("errors", failed, &report.Errors), parseReported("rps", rate, &report.Rate)); err != nil {
			return api.AcceptedLoad{}, err
		}
		if profile == "" {
			return api.AcceptedLoad{}, errors.New("--profile is required")
		}
		return c.ReportLoad(ctx, profile, args[0], report)
	}, func(w io.Writer, r *api.AcceptedLoad) {
		fmt.Fprintf(w, "report accepted, valid until %s\n", formatTime(&r.Expires))
		if r.Mode != "apply" {
			fmt.Fprintf(w, "It moves no traffic, because the steering mode in force is %s.\n", r.Mode)
		}
	}))
	f := cmd.Flags()
	f.StringVar(&profile, "profile", "", "profile that the report describes (required)")
	f.StringVar(&load, "load", "", "load of the location, such as 0.93 or 93%")
	f.StringVar(&failed, "errors", "", "share of requests that fail, such as 0.3 or 30%")
	f.StringVar(&rate, "rps", "", "requests per second in the whole location")
	return cmd
}

// parseReported parses an optional number or percentage. The node checks its range.
func parseReported(flag, text string, into **float64) error {
	if text == "" {
		return nil
	}
	number, isPercent := strings.CutSuffix(text, "%")
	v, err := strconv.ParseFloat(number, 64)
	if err != nil || math.IsNaN(v) || math.IsInf(v, 0) || isPercent && flag == "rps" {
		return fmt.Errorf("--%s %q: must be a number", flag, text)
	}
	if isPercent {
		v /= 100
	}
	*into = &v
	return nil
}

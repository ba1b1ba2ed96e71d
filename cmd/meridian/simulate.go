package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
	"meridian/cmd/meridian/remoteplan"
)

func newSimulate(a *globalFlags) *cobra.Command {
	var s api.Scenario
	var endpoints []string
	var plan string
	cmd := command("simulate")
	cmd.RunE = runQuery(a, func(ctx context.Context, c *client.Client, _ []string) (out api.Forecast, err error) {
		if len(s.Disable)+len(s.Enable)+len(s.Down)+len(endpoints) == 0 && plan == "" {
			return out, errors.New("nothing to simulate; use --disable, --enable, --down, --endpoint or --plan")
		}
		s.Endpoints = nil
		for _, text := range endpoints {
			e, err := parseScenarioEndpoint(text)
			if err != nil {
				return out, err
			}
			s.Endpoints = append(s.Endpoints, e)
		}
		if plan != "" {
			b, err := remoteplan.Read(plan)
			if err != nil {
				return out, err
			}
			s.Plan = &b
		}
		return c.Simulate(ctx, s)
	}, writeForecast)
	f := cmd.Flags()
	f.StringArrayVar((*[]string)(&s.Disable), "disable", nil, "location to disable; can be repeated")
	f.StringArrayVar((*[]string)(&s.Enable), "enable", nil, "location to enable; can be repeated")
	f.StringArrayVar((*[]string)(&s.Down), "down", nil, "location whose health checks fail; can be repeated")
	f.Var((*profileFlag)(&s.Profile), "profile", "apply --disable, --enable and --down only to this profile")
	f.StringArrayVar(&endpoints, "endpoint", nil, "endpoint to change, as PROFILE/ENDPOINT=STATE, where STATE is up, down, enabled, disabled or weight:N; can be repeated")
	f.StringVar(&plan, "plan", "", "service document to use instead of the active plan")
	for _, flag := range []string{"disable", "enable", "down"} {
		_ = cmd.RegisterFlagCompletionFunc(flag, func(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
			return a.fetchNames(cmd.Context(), nameSources()["--location"]), cobra.ShellCompDirectiveNoFileComp
		})
	}
	return cmd
}

// parseScenarioEndpoint parses PROFILE/ENDPOINT=STATE.
func parseScenarioEndpoint(text string) (e api.ScenarioEndpoint, err error) {
	const states = "up, down, enabled, disabled or weight:N"
	name, state, found := strings.Cut(text, "=")
	if !found {
		return e, fmt.Errorf("--endpoint %q: must be PROFILE/ENDPOINT=STATE, where STATE is %s", text, states)
	}
	if e.Profile, e.Endpoint, err = splitEndpoint(name); err != nil {
		return e, err
	}
	number, weighs := strings.CutPrefix(state, "weight:")
	switch {
	case weighs:
		if e.Weight, err = strconv.Atoi(number); err != nil || e.Weight < 1 || e.Weight > 1000 {
			return e, fmt.Errorf("--endpoint %q: weight %q must be between 1 and 1000", text, number)
		}
	case state == "up", state == "down", state == "enabled", state == "disabled":
		e.State = state
	default:
		return e, fmt.Errorf("--endpoint %q: state %q must be %s", text, state, states)
	}
	return e, nil
}

func writeForecast(w io.Writer, f *api.Forecast) {
	output.Line(w, "%s", f.Text)
	output.Lines(w, "warning: ", f.Warnings)
	if len(f.Locations) > 0 {
		fmt.Fprintln(w)
		output.Table(w, []any{"LOCATION", "CLIENTS", "ROUND TRIP", "ITS CLIENTS", "LOAD"}, f.Locations, func(l *api.ForecastLocation) []any {
			return []any{l.Name, beforeAfter(percent(l.Before), percent(l.After)), beforeAfter(ms(l.Latency.Before), ms(l.Latency.After)), gain(l.Gained), loadOf(l.Load)}
		})
	}
	writeForecastSteering(w, f.Steering)
	if len(f.Profiles) > 1 {
		fmt.Fprintln(w)
		output.Table(w, []any{"PROFILE", "QUERIES", "MOVE", "NO ANSWER", "ROUND TRIP"}, f.Profiles, func(p *api.ForecastProfile) []any {
			return []any{p.Name, percent(p.Share), percent(p.Moved), percent(p.Unanswered), beforeAfter(ms(p.Latency.Before), ms(p.Latency.After))}
		})
	}
	fmt.Fprintln(w)
	output.Line(w, "%s", forecastBasis(&f.Clients))
	var rough []string
	for i := range f.Locations {
		if l := &f.Locations[i]; l.Load != nil && l.Load.Basis == "resources" {
			rough = append(rough, l.Name)
		}
	}
	if len(rough) > 0 {
		output.Line(w, "The load of %s is based on CPU or connection usage, which includes idle overhead. Set unitCapacity in the plan to base it on requests.", strings.Join(rough, ", "))
	}
}

// forecastBasis describes the data on which a forecast is based.
func forecastBasis(c *api.ForecastClients) string {
	text := fmt.Sprintf("based on clients seen since %s (%s)", formatTime(c.Since), api.Counted(c.Queries, "query", "queries"))
	if c.Source == "population" {
		text = fmt.Sprintf("based on the Internet users of each country, because only %s been recorded", api.Counted(c.Queries, "query has", "queries have"))
	}
	if len(c.Missing) > 0 {
		text += "; no response from: " + strings.Join(c.Missing, ", ")
	}
	return text
}

func gain(t *float64) string {
	switch {
	case t == nil:
		return "-"
	case *t <= -0.5:
		return fmt.Sprintf("lose %.0f ms", -*t)
	case *t >= 0.5:
		return fmt.Sprintf("gain %.0f ms", *t)
	}
	return "unchanged"
}

func loadOf(l *api.ForecastLoad) string {
	if l == nil {
		return "-"
	}
	after := "?"
	if l.After != nil {
		after = fmt.Sprintf("%.0f%%", *l.After)
	}
	text := beforeAfter(fmt.Sprintf("%.0f%%", l.Before), after)
	if l.Over {
		text += " OVER"
	}
	return text
}

// writeForecastSteering writes the steering decisions before and after a simulated change.
func writeForecastSteering(w io.Writer, s *api.ForecastSteering) {
	if s == nil {
		return
	}
	if len(s.InForce) > 0 {
		fmt.Fprintln(w, "\nsteering in force:")
		output.Table(w, []any{"PROFILE", "LOCATION", "CLIENTS MOVED", "REQUESTS RELAYED"}, s.InForce, func(m *api.ForecastMove) []any {
			return []any{m.Profile, locationLabel(m.Location), percent(m.Clients), percent(m.Requests)}
		})
	}
	if len(s.Locations) > 0 {
		fmt.Fprintln(w, "\nrequests per second after the change:")
		output.Table(w, []any{"LOCATION", "BEFORE STEERING", "SENT ELSEWHERE", "AFTER STEERING"}, s.Locations, func(l *api.ForecastSteeredLoad) []any {
			load := func(rate float64) string {
				if l.Capacity == 0 {
					return fmt.Sprintf("%.0f", rate)
				}
				return fmt.Sprintf("%.0f (%s)", rate, percent(rate/l.Capacity))
			}
			return []any{l.Name, load(l.Unsteered), percent(l.Share), load(l.Steered)}
		})
	}
	lineIfSet(w, "note: %s", s.Note)
}

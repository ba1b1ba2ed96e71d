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
)

func newSimulate(a *adminAccess) *cobra.Command {
	var s api.Scenario
	var endpoints []string
	var plan string
	cmd := &cobra.Command{
		Use:   "simulate [--disable NAME]… [--enable NAME]… [--endpoint PROFILE/ENDPOINT=STATE]… [--plan FILE]",
		Short: "What a change would do to clients: where they go, how much longer their way is, what is overloaded",
		Long: "Shows for each location the clients that it has now and would have then, what its\n" +
			"clients gain or lose in round-trip time, and the load of its gateways. All flags\n" +
			"together are one change, on top of what is in service. Nothing is changed.\n\n" +
			"Clients are those that asked the name servers in the last hours or, where too few\n" +
			"have, the Internet users of each country.",
		Example: "  meridian simulate --disable westeurope\n" +
			"  meridian simulate --disable \"West Europe\" --enable japaneast\n" +
			"  meridian simulate --endpoint shop/us=down --endpoint shop/eu=weight:20\n" +
			"  meridian simulate --plan service.yaml -o json",
		Args: cobra.NoArgs,
		RunE: shows(a, func(ctx context.Context, c *client.Client, _ []string) (out api.Forecast, err error) {
			if len(s.Disable)+len(s.Enable)+len(endpoints) == 0 && plan == "" {
				return out, errors.New("simulate: want --disable, --enable, --endpoint or --plan")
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
				b, err := readPlan(plan)
				if err != nil {
					return out, err
				}
				s.Plan = &b
			}
			return c.Simulate(ctx, s)
		}, writeForecast),
	}
	f := cmd.Flags()
	f.StringArrayVar((*[]string)(&s.Disable), "disable", nil, "location to take out of service; may be repeated")
	f.StringArrayVar((*[]string)(&s.Enable), "enable", nil, "location to put into service; may be repeated")
	f.StringArrayVar(&endpoints, "endpoint", nil, "PROFILE/ENDPOINT=STATE with up, down, enabled, disabled or weight:N; may be repeated")
	f.StringVar(&plan, "plan", "", "service document in place of the plan in service")
	for _, flag := range []string{"disable", "enable"} {
		_ = cmd.RegisterFlagCompletionFunc(flag, func(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
			return a.known(cmd.Context(), namings()["--location"]), cobra.ShellCompDirectiveNoFileComp
		})
	}
	return cmd
}

// parseScenarioEndpoint reads PROFILE/ENDPOINT=STATE.
func parseScenarioEndpoint(text string) (e api.ScenarioEndpoint, err error) {
	const states = "up, down, enabled, disabled or weight:N"
	name, state, found := strings.Cut(text, "=")
	if !found {
		return e, fmt.Errorf("--endpoint %q: want PROFILE/ENDPOINT=STATE with %s", text, states)
	}
	if e.Profile, e.Endpoint, err = splitEndpoint(name); err != nil {
		return e, err
	}
	number, weighs := strings.CutPrefix(state, "weight:")
	switch {
	case weighs:
		if e.Weight, err = strconv.Atoi(number); err != nil || e.Weight < 1 || e.Weight > 1000 {
			return e, fmt.Errorf("--endpoint %q: weight %q: want 1 .. 1000", text, number)
		}
	case state == "up", state == "down", state == "enabled", state == "disabled":
		e.State = state
	default:
		return e, fmt.Errorf("--endpoint %q: state %q: want %s", text, state, states)
	}
	return e, nil
}

func writeForecast(w io.Writer, f *api.Forecast) {
	say(w, "%s", f.Text)
	for _, warning := range f.Warnings {
		say(w, "warning: %s", warning)
	}
	if len(f.Locations) > 0 {
		fmt.Fprintln(w)
		tableOf(w, []any{"LOCATION", "CLIENTS", "ROUND TRIP", "ITS CLIENTS", "LOAD"}, f.Locations, func(l *api.ForecastLocation) []any {
			return []any{l.Name, shift(percent(l.Before), percent(l.After)), shift(ms(l.Latency.Before), ms(l.Latency.After)), gain(l.Gained), loadOf(l.Load)}
		})
	}
	if len(f.Profiles) > 1 {
		fmt.Fprintln(w)
		tableOf(w, []any{"PROFILE", "QUERIES", "MOVE", "NO ANSWER", "ROUND TRIP"}, f.Profiles, func(p *api.ForecastProfile) []any {
			return []any{p.Name, percent(p.Share), percent(p.Moved), percent(p.Unanswered), shift(ms(p.Latency.Before), ms(p.Latency.After))}
		})
	}
	fmt.Fprintln(w)
	say(w, "%s", sourceOf(&f.Clients))
	var rough []string
	for i := range f.Locations {
		if l := &f.Locations[i]; l.Load != nil && l.Load.Basis == "resources" {
			rough = append(rough, l.Name)
		}
	}
	if len(rough) > 0 {
		say(w, "load of %s: use of processors or connections, including what an idle node uses; set unitCapacity in the plan to count requests", strings.Join(rough, ", "))
	}
}

// sourceOf says which clients a forecast is for.
func sourceOf(c *api.ForecastClients) string {
	text := fmt.Sprintf("for those who asked since %s: %s", moment(c.Since), api.Counted(c.Queries, "query", "queries"))
	if c.Source == "population" {
		text = fmt.Sprintf("for the Internet users of all countries: only %s known yet", api.Counted(c.Queries, "query is", "queries are"))
	}
	if len(c.Missing) > 0 {
		text += "; no response from: " + strings.Join(c.Missing, ", ")
	}
	return text
}

// shift writes a change; what stays is written once.
func shift(before, after string) string {
	if before == after {
		return before
	}
	return before + " -> " + after
}

func percent(share float64) string {
	switch p := 100 * share; {
	case p > 0 && p < 0.1:
		return "<0.1%"
	case p < 10 && p > 0:
		return fmt.Sprintf("%.1f%%", p)
	default:
		return fmt.Sprintf("%.0f%%", p)
	}
}

func ms(t *float64) string {
	if t == nil {
		return "-"
	}
	return fmt.Sprintf("%.0f ms", *t)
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
	return "as now"
}

func loadOf(l *api.ForecastLoad) string {
	if l == nil {
		return "-"
	}
	after := "?"
	if l.After != nil {
		after = fmt.Sprintf("%.0f%%", *l.After)
	}
	text := shift(fmt.Sprintf("%.0f%%", l.Before), after)
	if l.Over {
		text += " OVER"
	}
	return text
}

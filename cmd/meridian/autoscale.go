package main

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/internal/text/duration"
)

func newAutoscale(a *adminAccess) *cobra.Command {
	cmd := &cobra.Command{Use: "autoscale", Short: "How many gateways locations have, and why"}
	limit := 20
	history := &cobra.Command{
		Use: "history [NAME]", Short: "Changes of the number of units, newest first; without NAME of all locations", Args: cobra.MaximumNArgs(1),
		Long: "Lists changes of the number of units, newest first. One that is marked as replaced was\n" +
			"ordered, but a later order came before it was carried out.",
		RunE: shows(a, func(ctx context.Context, c *client.Client, args []string) (api.Scalings, error) {
			return c.Scalings(ctx, strings.Join(args, ""), limit)
		}, writeScalings),
	}
	history.Flags().IntVar(&limit, "limit", limit, "most changes to list")
	cmd.AddCommand(
		verb("list", "All locations: how many units they have, and who changes that", shows(a, noArgument((*client.Client).Autoscale), writeAutoscales)),
		verb("show NAME", "One location: its rules, and what they read", shows(a, firstArgument((*client.Client).AutoscaleOf), writeAutoscale)),
		history, newAutoscaleSimulate(a),
	)
	return cmd
}

func newScale(a *adminAccess) *cobra.Command {
	return a.order(&cobra.Command{
		Use: "scale NAME N", Short: "Give a location a number of gateways, until a rule acts", Args: cobra.ExactArgs(2),
		Long: "Gives a location a number of units: nodes with a gateway. A node of the location\n" +
			"starts or stops them, in the way that its node file says (scaling). The number\n" +
			"stays until a rule of an autoscale setting acts or a limit of it is broken.\n\n" +
			"How many nodes the plan expects is another number: meridian location scale.",
	}, func(ctx context.Context, c *client.Client, args []string, t api.Terms) (api.Change, error) {
		n, err := strconv.Atoi(args[1])
		if err != nil {
			return api.Change{}, fmt.Errorf("units %q: want a number, such as 3", args[1])
		}
		return c.OrderUnits(ctx, args[0], n, t)
	})
}

func writeAutoscales(w io.Writer, all *api.AutoscaleList) {
	tableOf(w, []any{"LOCATION", "NAME", "UNITS", "WANTED", "LIMITS", "SETTING", "PROFILE", "NODE", "DRIVER", "WHY"}, all.Locations, func(s *api.Autoscale) []any {
		limits, profile, why := "-", "-", s.Why
		if e := s.Evaluation; e != nil {
			limits, profile = fmt.Sprintf("%d to %d", e.Minimum, e.Maximum), e.Profile
		}
		if s.Error != "" {
			why += "; " + trouble(s)
		}
		if waits := waiting(s); waits != "" {
			why += "; " + waits
		}
		return []any{s.Location, s.Name, s.Units, s.Wanted, limits, dash(s.Setting), dash(profile), dash(s.Node), dash(s.Driver), why}
	})
}

// waiting describes why rules do not act now; it is empty if they may.
func waiting(s *api.Autoscale) string {
	switch {
	case s.Evaluation != nil && s.Evaluation.Waits != "":
		return "rules change nothing now: " + s.Evaluation.Waits
	case s.Setting != "" && s.CooldownUntil != nil:
		return "no rule acts before " + moment(s.CooldownUntil)
	}
	return ""
}

// trouble describes why the number of units cannot be changed.
func trouble(s *api.Autoscale) string {
	return fmt.Sprintf("%s failed, next try %s: %s", api.Counted(s.Attempts, "attempt"), moment(s.Retry), s.Error)
}

func writeAutoscale(w io.Writer, s *api.Autoscale) {
	say(w, "%s (%s): %s, %d wanted: %s", s.Location, s.Name, api.Counted(s.Units, "unit"), s.Wanted, s.Why)
	switch {
	case s.Node == "":
		say(w, "no node can change that: none has a section scaling in its node file and can be reached")
	case s.Answer == "":
		say(w, "changed by %s (%s)", s.Node, s.Driver)
	default:
		say(w, "changed by %s (%s), last answer: %s", s.Node, s.Driver, s.Answer)
	}
	if s.Error != "" {
		say(w, "%s", trouble(s))
	}
	if s.CooldownUntil != nil {
		fmt.Fprintf(w, "no rule acts before %s\n", moment(s.CooldownUntil))
	}
	if s.Setting == "" {
		fmt.Fprintln(w, "no autoscale setting covers it")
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
		fmt.Fprintf(w, "the latest %d of %d changes; all: meridian autoscale history %s --limit %d\n", most, len(s.History), s.Location, len(s.History))
	}
}

func writeEvaluation(w io.Writer, setting string, e *api.Evaluation) {
	fmt.Fprintf(w, "setting %s, profile %s: %d to %d units, %d while a metric is missing\n", setting, e.Profile, e.Minimum, e.Maximum, e.Default)
	say(w, "%s: %s", moment(&e.At), e.Text)
	if e.Waits != "" {
		say(w, "rules change nothing now: %s", e.Waits)
	}
	if len(e.Rules) == 0 {
		return
	}
	fmt.Fprintln(w)
	tableOf(w, []any{"METRIC", "WINDOW", "VALUE", "WHEN", "HOLDS", "THEN", "COOLDOWN", "DETAIL"}, e.Rules, func(r *api.RuleReading) []any {
		value := "missing"
		switch {
		case !r.Collected:
			value = "not yet"
		case r.Value != nil:
			value = fmt.Sprintf("%.4g", *r.Value)
		}
		cooldown := length(r.Cooldown)
		if r.CooldownUntil != nil {
			cooldown += ", until " + moment(r.CooldownUntil)
		}
		return []any{r.Metric, length(r.Window), value, fmt.Sprintf("%s %g", r.Operator, r.Threshold), r.Holds, r.Action, cooldown, dash(r.Error)}
	})
}

func length(seconds float64) string {
	return duration.Short(time.Duration(seconds * float64(time.Second)))
}

func writeScalings(w io.Writer, all *api.Scalings) {
	tableOf(w, []any{"AT", "LOCATION", "FROM", "TO", "BY", "REASON"}, all.Scalings, func(s *api.Scaling) []any {
		reason := s.Reason
		if s.Replaced {
			reason = strings.TrimSpace("(replaced) " + reason)
		}
		return []any{moment(&s.At), place(s.Location), s.From, s.To, s.By, reason}
	})
}

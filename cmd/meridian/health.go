package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
)

func newHealth(a *adminAccess) *cobra.Command {
	var filter client.HealthFilter
	var matrix bool
	list := shows(a, func(ctx context.Context, c *client.Client, _ []string) (api.Health, error) {
		return c.Health(ctx, filter)
	}, writeHealth)
	observers := shows(a, func(ctx context.Context, c *client.Client, _ []string) (api.Matrix, error) {
		return c.Matrix(ctx, "", 0)
	}, writeMatrix)
	cmd := &cobra.Command{
		Use:   "health",
		Short: "Health of everything that is probed, with reasons",
		Args:  cobra.NoArgs,
		RunE:  either(&matrix, observers, list),
	}
	f := cmd.Flags()
	f.StringVar(&filter.Profile, "profile", "", "only targets of this profile")
	f.StringVar(&filter.Location, "location", "", "only targets in this location")
	f.StringVar(&filter.Verdict, "verdict", "", "only targets that are up, down or unchecked")
	f.BoolVar(&matrix, "matrix", false, "what every observer says of every target, and what follows")
	cmd.AddCommand(
		verb("probe TARGET", "Probe now: request, TLS, status, timings",
			judges(a, firstArgument((*client.Client).Probe),
				func(w io.Writer, r *api.ProbeReport) { fmt.Fprint(w, r.Text) }, func(r *api.ProbeReport) bool { return r.Result.OK })),
		verb("release TARGET", "Let a target that is down come back: lifts failback: manual and hold-down",
			shows(a, firstArgument((*client.Client).Release), func(w io.Writer, r *api.Released) { fmt.Fprintln(w, r.Text) })),
		newForce(a),
	)
	return cmd
}

func writeHealth(w io.Writer, h *api.Health) {
	fmt.Fprintf(w, "observer %s in %s is %s", h.Node, place(h.Location), h.Prober.State)
	if h.Prober.Reason != "" {
		fmt.Fprintf(w, ": %s", h.Prober.Reason)
	}
	fmt.Fprintln(w)
	tableOf(w, []any{"TARGET", "VERDICT", "REASON", "SINCE", "LAST PROBE", "CHECK"}, h.Targets, func(t *api.TargetHealth) []any {
		last := "-"
		if t.LastProbe != nil {
			last = fmt.Sprintf("%s in %.1f ms", t.LastProbe.Reason, t.LastProbe.TotalMs)
		}
		return []any{t.ID, t.Verdict, t.Reason, age(t.Since), last, t.Check}
	})
	for i := range h.Targets {
		if in := h.Targets[i].LastChange; in != nil {
			writeIncident(w, in)
		}
	}
}

// writeIncident writes the timeline of a change.
func writeIncident(w io.Writer, in *api.Incident) {
	text := fmt.Sprintf("%s went %s -> %s (%s)", in.Target, in.From, in.To, cmp.Or(in.Reason, "as the others say"))
	if in.FirstProbe != nil {
		text += fmt.Sprintf(": first probe that saw it %s, verdict %.2f s later", clock(*in.FirstProbe), in.Verdict.Sub(*in.FirstProbe).Seconds())
	}
	if in.FirstChangedAnswer != nil {
		text += fmt.Sprintf(", first changed answer %.0f ms after that", float64(in.FirstChangedAnswer.Sub(in.Verdict).Microseconds())/1000)
	}
	if in.CachesExpire != nil {
		text += ", caches empty at " + clock(*in.CachesExpire)
	}
	say(w, "%s", text)
}

func writeMatrix(w io.Writer, m *api.Matrix) {
	header := []any{"TARGET", "VERDICT"}
	for i := range m.Observers {
		header = append(header, strings.ToUpper(place(m.Observers[i].Location)))
	}
	tableOf(w, append(header, "CONCLUSION"), m.Targets, func(t *api.MatrixTarget) []any {
		line := []any{t.ID, t.Verdict}
		for k := range m.Observers {
			line = append(line, cellOf(t, m.Observers[k].Location))
		}
		return append(line, t.Conclusion)
	})
	for i := range m.Targets {
		if t := &m.Targets[i]; t.Text != "" {
			say(w, "%s: %s", t.ID, t.Text)
		}
	}
	for i := range m.Observers {
		if o := &m.Observers[i]; o.State != "voting" || o.Conclusion != "ok" {
			facts := slices.DeleteFunc([]string{o.State, o.Conclusion, o.Text, o.Reason}, func(s string) bool { return s == "" || s == "ok" })
			say(w, "observer %s is %s", place(o.Location), strings.Join(facts, ": "))
		}
	}
}

// cellOf formats an observer's result for a target, and how old it is.
func cellOf(t *api.MatrixTarget, observer string) string {
	for i := range t.Cells {
		c := &t.Cells[i]
		if c.Observer != observer {
			continue
		}
		text := c.Verdict
		if c.Reason != "" && c.Reason != "ok" {
			text += " " + c.Reason
		}
		if c.AgeMs != nil {
			text += " " + time.Duration(*c.AgeMs*float64(time.Millisecond)).Round(100*time.Millisecond).String() + " ago"
		}
		if !c.Fresh {
			text += " (stale)"
		}
		return text
	}
	return "-"
}

func newForce(a *adminAccess) *cobra.Command {
	var length string
	cmd := a.orderSafe(&cobra.Command{
		Use: "force TARGET up|down|auto", Short: "Set a target's verdict at every node, in place of what the probes find", Args: cobra.ExactArgs(2),
	}, func(ctx context.Context, c *client.Client, args []string, t api.Terms) (api.Change, error) {
		p := api.TargetPatch{For: length}
		switch args[1] {
		case "up", "down":
			p.Verdict = &args[1]
		case "auto":
		default:
			return api.Change{}, fmt.Errorf("verdict %q: want up, down or auto", args[1])
		}
		return c.PatchTarget(ctx, args[0], p, t)
	})
	cmd.Flags().StringVar(&length, "for", "", "how long, such as 30m; without it, until it is auto again")
	return cmd
}

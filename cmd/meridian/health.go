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
	"meridian/cmd/meridian/output"
)

func newHealth(a *globalFlags) *cobra.Command {
	var filter client.HealthFilter
	var matrix bool
	list := runQuery(a, func(ctx context.Context, c *client.Client, _ []string) (api.Health, error) {
		return c.Health(ctx, filter)
	}, writeHealth)
	observers := runQuery(a, func(ctx context.Context, c *client.Client, _ []string) (api.Matrix, error) {
		return c.Matrix(ctx, "")
	}, writeMatrix)
	cmd := subcommand("health", ifFlag(&matrix, observers, list))
	f := cmd.Flags()
	f.StringVar(&filter.Profile, "profile", "", "show only the targets of this profile")
	f.StringVar(&filter.Location, "location", "", "show only the targets in this location")
	f.StringVar(&filter.Verdict, "verdict", "", "show only targets with this health status: up, down or unchecked")
	f.BoolVar(&matrix, "matrix", false, "show each location's probe result for each target")
	cmd.AddCommand(
		subcommand("probe TARGET",
			runCheck(a, firstArgument((*client.Client).Probe),
				func(w io.Writer, r *api.ProbeReport) { fmt.Fprint(w, r.Text) }, func(r *api.ProbeReport) bool { return r.Result.OK })),
		subcommand("release TARGET", runQuery(a, firstArgument((*client.Client).Release), func(w io.Writer, r *api.Released) { fmt.Fprintln(w, r.Text) })),
		newHealthForce(a),
	)
	return cmd
}

func writeHealth(w io.Writer, h *api.Health) {
	fmt.Fprintf(w, "observer %s in %s is %s", h.Node, locationLabel(h.Location), h.Prober.State)
	printIfSet(w, ": %s", h.Prober.Reason)
	fmt.Fprintln(w)
	output.Table(w, []any{"TARGET", "HEALTH", "REASON", "SINCE", "LAST PROBE", "CHECK"}, h.Targets, func(t *api.TargetHealth) []any {
		last := "-"
		if t.LastProbe != nil {
			last = fmt.Sprintf("%s in %.1f ms", t.LastProbe.Reason, t.LastProbe.TotalMs)
		}
		reason, _ := healthReason(t)
		return []any{t.ID, t.Verdict, reason, age(t.Since), last, t.Check}
	})
	for i := range h.Targets {
		writeAddressHealth(w, &h.Targets[i])
		if p := h.Targets[i].LastProbe; p != nil && p.LoadError != "" {
			output.Line(w, "%s: a value in its Meridian-Load header is ignored: %s", h.Targets[i].ID, p.LoadError)
		}
		if in := h.Targets[i].LastChange; in != nil {
			writeIncident(w, in)
		}
		if _, hold := healthReason(&h.Targets[i]); hold != "" {
			id := h.Targets[i].ID
			output.Line(w, "%s passes its probes, but %s. To restore it now, run: meridian health release %s", id, hold, output.ShellWord(id))
		}
	}
}

// healthReason returns the reason for a target's status. If the target has recovered but is still
// down, the reason is held_down (it has been flapping) or awaits_release, and hold explains why.
func healthReason(t *api.TargetHealth) (reason, hold string) {
	switch {
	case t.HeldUntil != nil:
		return "held_down", "is held down until " + formatTime(t.HeldUntil) + " because it has been flapping"
	case t.AwaitsRelease:
		return "awaits_release", "failback is manual"
	}
	return t.Reason, ""
}

// writeAddressHealth writes a line for each address of a flattened name that has several.
func writeAddressHealth(w io.Writer, t *api.TargetHealth) {
	if len(t.Addresses) < 2 {
		return
	}
	for _, a := range t.Addresses {
		state := "in use"
		if a.Down {
			state = "down"
		}
		output.Line(w, "%s: address %s is %s (last probe: %s)", t.ID, a.Address, state, a.LastProbe.Reason)
	}
}

// writeIncident writes the timeline of a change in health status.
func writeIncident(w io.Writer, in *api.Incident) {
	text := fmt.Sprintf("%s went %s -> %s (%s)", in.Target, in.From, in.To, cmp.Or(in.Reason, "reported by other observers"))
	if in.FirstProbe != nil {
		text += fmt.Sprintf(": first detected at %s, status changed %.2f s later", timeOfDay(*in.FirstProbe), in.Verdict.Sub(*in.FirstProbe).Seconds())
	}
	if in.FirstChangedAnswer != nil {
		text += fmt.Sprintf(", first DNS answer changed %.0f ms after that", float64(in.FirstChangedAnswer.Sub(in.Verdict).Microseconds())/1000)
	}
	if in.CachesExpire != nil {
		text += ", cached answers expire at " + timeOfDay(*in.CachesExpire)
	}
	output.Line(w, "%s", text)
}

func writeMatrix(w io.Writer, m *api.Matrix) {
	header := []any{"TARGET", "HEALTH"}
	for i := range m.Observers {
		header = append(header, strings.ToUpper(locationLabel(m.Observers[i].Location)))
	}
	output.Table(w, append(header, "CONCLUSION"), m.Targets, func(t *api.MatrixTarget) []any {
		line := []any{t.ID, t.Verdict}
		for k := range m.Observers {
			line = append(line, matrixCell(t, m.Observers[k].Location))
		}
		return append(line, t.Conclusion)
	})
	for i := range m.Targets {
		if t := &m.Targets[i]; t.Text != "" {
			output.Line(w, "%s: %s", t.ID, t.Text)
		}
	}
	for i := range m.Observers {
		if o := &m.Observers[i]; o.State != "voting" || o.Conclusion != "ok" {
			facts := slices.DeleteFunc([]string{o.State, o.Conclusion, o.Text, o.Reason}, func(s string) bool { return s == "" || s == "ok" })
			output.Line(w, "observer %s is %s", locationLabel(o.Location), strings.Join(facts, ": "))
		}
	}
}

// matrixCell formats an observer's result for a target, with its age. A vote that is too old to count is
// marked (stale).
func matrixCell(t *api.MatrixTarget, observer string) string {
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
		if !c.Fresh && c.Verdict != "standby" {
			text += " (stale)"
		}
		return text
	}
	return "-"
}

func newHealthForce(a *globalFlags) *cobra.Command {
	var length string
	cmd := a.guardedMutation(command("force TARGET up|down|auto"), func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
		p := api.TargetPatch{For: length}
		switch args[1] {
		case "up", "down":
			p.Verdict = &args[1]
		case "auto":
		default:
			return api.Change{}, fmt.Errorf("invalid health status %q: must be up, down or auto", args[1])
		}
		return c.PatchTarget(ctx, args[0], p, t)
	})
	cmd.Flags().StringVar(&length, "for", "", "duration of the override, such as 30m (default: until you set it to auto)")
	return cmd
}

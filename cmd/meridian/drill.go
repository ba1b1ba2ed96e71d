package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
	"meridian/configs"
	"meridian/internal/backoff"
)

func newDrill(a *globalFlags) *cobra.Command {
	return group("drill",
		newDrillStart(a), newDrillAbort(a), newDrillReport(a),
		newContinuation(a, "approve", api.ApproveStep), newContinuation(a, "continue", api.RetryStep),
		newContinuation(a, "back", api.GoBack),
		&cobra.Command{
			Use: "status [ID]", Aliases: []string{"show"}, Args: cobra.MaximumNArgs(1),
			RunE: runQuery(a, func(ctx context.Context, c *client.Client, args []string) (api.Drill, error) {
				id, err := drillID(ctx, c, args, false)
				if err != nil {
					return api.Drill{}, err
				}
				return c.Drill(ctx, id)
			}, writeDrill),
		},
		listCommand(a, &cobra.Command{Use: "list"}, "drills", (*client.Client).Drills, writeDrills),
	)
}

// drillID returns the ID given in args. Without one, it returns the only running drill
// if running is set, and otherwise the most recent drill.
func drillID(ctx context.Context, c *client.Client, args []string, running bool) (string, error) {
	if len(args) > 0 {
		return args[0], nil
	}
	all, err := c.Drills(ctx, 0)
	if err != nil {
		return "", err
	}
	if running {
		return runningDrill(all.Drills)
	}
	if len(all.Drills) == 0 {
		return "", errors.New("no drill has been run yet")
	}
	return all.Drills[0].ID, nil
}

// runningDrill returns the ID of the running drill. It fails unless there is exactly
// one.
func runningDrill(all []api.Drill) (string, error) {
	var found []string
	for i := range all {
		if all[i].State != "ended" {
			found = append(found, all[i].ID)
		}
	}
	switch len(found) {
	case 0:
		return "", errors.New("no drill is running")
	case 1:
		return found[0], nil
	}
	return "", fmt.Errorf("%d drills are running; specify one of %s", len(found), strings.Join(found, ", "))
}

// drillSubject formats the location of a drill, with its profile if it has one.
func drillSubject(location, profile string) string {
	if profile == "" {
		return locationLabel(location)
	}
	return locationLabel(location) + " (profile " + profile + ")"
}

// drillEnd says how a drill ended. TSV has the value of the API.
func drillEnd(w io.Writer, d *api.Drill) string {
	if d.End == "expired" && !output.PrinterOf(w).TSV {
		return "completed"
	}
	return d.End
}

func writeDrill(w io.Writer, d *api.Drill) {
	if d.Playbook != nil {
		writeRun(w, d)
		return
	}
	fmt.Fprintf(w, "drill %s of %s, mode %s, %s %s\n", d.ID, drillSubject(d.Location, d.Profile), d.Mode, d.State,
		strings.TrimSpace(drillEnd(w, d)+" "+d.Why))
	fmt.Fprintf(w, "by %s %q, %s to %s, ended %s\n", api.DescribeCaller(d.By), d.Reason, formatTime(&d.At), formatTime(&d.Until), formatTime(d.Ended))
	for i := range d.Findings {
		output.Line(w, "%s: %s", d.Findings[i].Severity, d.Findings[i].Text)
	}
	for i := range d.Signals {
		s := &d.Signals[i]
		fmt.Fprintf(w, "%s signal %s: good %t, %s\n", s.Kind, s.Name, s.Good, orDash(s.Value))
	}
	if n := len(d.Curve); n > 0 && d.Curve[n-1].Second > 0 {
		p := d.Curve[n-1]
		fmt.Fprintf(w, "after %.0f s: %.1f %% of answers", p.Second, 100*p.Answers)
		if !d.DNSOnly {
			fmt.Fprint(w, ", "+drillRequests(d))
		}
		fmt.Fprintln(w)
	} else if d.State == "running" {
		fmt.Fprintln(w, "no measurements yet")
	}
	writeDrillTimes(w, d)
	if d.Arrivals != nil && d.State == "running" && !d.DNSOnly { // these are current counts, not those of the drill
		fmt.Fprintln(w, "gateways in this location: "+d.Arrivals.Text)
	}
	if d.Verdict != "" {
		label := map[bool]string{false: "limits: ", true: "hypothesis: "}[output.PrinterOf(w).TSV]
		fmt.Fprintln(w, label+strings.ReplaceAll(d.Verdict, "_", " "))
	}
	writeDrillWarnings(w, d)
}

func writeDrillTimes(w io.Writer, d *api.Drill) {
	if d.DetectionSeconds != nil {
		fmt.Fprintf(w, "health checks detected the outage after %.1f s\n", *d.DetectionSeconds)
	}
	if d.Served && d.RecoverySeconds != nil {
		fmt.Fprintf(w, "clients recovered after %.1f s\n", *d.RecoverySeconds)
	} else if d.DNSSeconds != nil && d.RecoverySeconds != nil {
		fmt.Fprintf(w, "DNS moved after %.1f s, and cached answers expire after %.1f s\n", *d.DNSSeconds, *d.RecoverySeconds)
	}
}

func writeDrillWarnings(w io.Writer, d *api.Drill) {
	if len(d.Stayed) > 0 {
		output.Line(w, "warning: profiles that have not left the location: %s", configs.Listed(d.Stayed))
	}
	if len(d.Missing) > 0 {
		output.Line(w, "warning: the measurements of %s could not be read and are not included", strings.Join(d.Missing, ", "))
	}
	output.Lines(w, "warning: ", slices.Concat(d.UnmetLimits, d.Regressions))
	if len(d.Incomplete) > 0 && !d.DNSOnly {
		output.Line(w, "warning: some requests were not counted: %s", strings.Join(d.Incomplete, "; "))
	}
}

// drillRequests summarizes the request counts of a drill. d.Curve must not be empty.
func drillRequests(d *api.Drill) string {
	var failed uint64
	if d.FailedRequests != nil {
		failed = *d.FailedRequests
	}
	switch {
	case len(d.Incomplete) == 0:
		return fmt.Sprintf("%.1f %% of arrivals, %s since the start", 100*d.Curve[len(d.Curve)-1].Arrivals, api.Counted(failed, "error"))
	case failed > 0:
		return "at least " + api.Counted(failed, "error") + " since the start"
	}
	return "number of errors unknown"
}

// drillResult formats the result of a drill for the LIMITS column.
func drillResult(d *api.Drill) string {
	switch {
	case d.Verdict != "":
		return strings.ReplaceAll(d.Verdict, "_", " ")
	case d.Hypothesis != nil:
		return "pending"
	}
	return "-"
}

func writeDrills(w io.Writer, all *api.Drills) {
	output.Table(w, []any{"DRILL", "LOCATION", "MODE", "STATE", "END", "STARTED", "LIMITS", "BY", "REASON"}, all.Drills, func(d *api.Drill) []any {
		mode, state := d.Mode, d.State
		if d.Playbook != nil && !output.PrinterOf(w).TSV {
			mode, state = "playbook", d.Playbook.State
		}
		return []any{
			d.ID, drillSubject(d.Location, d.Profile), mode, state, orDash(drillEnd(w, d)),
			formatTime(&d.At), drillResult(d), d.By, d.Reason,
		}
	})
	for i := range all.Schedules {
		s := &all.Schedules[i]
		fmt.Fprintf(w, "schedule %s of %s: %s, next %s %s\n", s.Name, drillSubject(s.Location, s.Profile), s.Window, formatTime(s.Next), s.Blocked)
	}
	for _, b := range all.Playbooks {
		output.Line(w, "playbook %s leaves %s", b.Name, locationLabel(b.From))
	}
}

func newDrillAbort(a *globalFlags) *cobra.Command {
	return a.mutation(command("abort [ID]"), func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
		id, err := drillID(ctx, c, args, true)
		if err != nil {
			return api.Change{}, err
		}
		return c.AbortDrill(ctx, id, t)
	})
}

func newDrillReport(a *globalFlags) *cobra.Command {
	var report reportOutput
	var check bool
	cmd := subcommand("report [ID]", a.withClient(func(cmd *cobra.Command, args []string, c *client.Client) error {
		id, err := drillID(cmd.Context(), c, args, false)
		if err != nil {
			return err
		}
		fetch := func(format string) (api.DrillReport, error) { return c.DrillReport(cmd.Context(), id, format) }
		if !check {
			return report.write(cmd, a, id, fetch)
		}
		d, err := settledDrill(cmd.Context(), c, id)
		if err != nil {
			return err
		}
		if err := report.write(cmd, a, id, fetch); err != nil {
			return err
		}
		if problem := drillProblem(&d); problem != "" {
			output.Line(cmd.ErrOrStderr(), "drill %s: %s", id, problem)
			return exitError(exitRefused)
		}
		return nil
	}))
	report.addFlags(cmd)
	cmd.Flags().BoolVar(&check, "check", false, "exit 0 only if the drill has ended within its limits, and no profile stayed in the location")
	return cmd
}

// settledDrill returns a drill. If the drill has just ended, it waits a few seconds for
// the result to become final.
func settledDrill(ctx context.Context, c *client.Client, id string) (api.Drill, error) {
	for {
		d, err := c.Drill(ctx, id)
		if err != nil || !d.Provisional {
			return d, err
		}
		if !backoff.Sleep(ctx.Done(), 500*time.Millisecond) {
			return d, fmt.Errorf("waiting for the result of drill %s: %w", id, ctx.Err())
		}
	}
}

// drillProblem returns why a drill fails drill report --check, or "" if it passes.
func drillProblem(d *api.Drill) string {
	switch {
	case d.State != "ended":
		return "the drill is still running, so it has no result yet"
	case len(d.Stayed) > 0 && d.End == "expired":
		return "these profiles stayed in the drilled location: " + configs.Listed(d.Stayed)
	case d.Verdict == "met":
		return ""
	case d.Verdict == "not_met":
		return strings.Join(slices.Concat([]string{"the limits were not met"}, d.UnmetLimits, d.Regressions), "; ")
	case d.Verdict == "":
		return "the drill has no limits to check; start drills with a limit such as --max-errors or --max-recovery-seconds"
	}
	return "the limits could not be verified; see the report for the reason"
}

// drillStart holds the flags of "drill start".
type drillStart struct {
	body                                 api.DrillOrder
	errorRate                            float64
	errors                               int64
	shift, p99, detection, dns, recovery limitFlag
	block, abort                         []string
	scaleTimeout                         time.Duration
}

func newDrillStart(a *globalFlags) *cobra.Command {
	s := &drillStart{}
	cmd := command("start LOCATION --for DURATION")
	s.addFlags(cmd)
	send := func(ctx context.Context, c *client.Client, playbook, location string, t api.ChangeOptions) (api.Change, error) {
		s.body.Playbook, s.body.Location = playbook, location
		if err := s.buildRequest(cmd); err != nil {
			return api.Change{}, err
		}
		return s.start(ctx, cmd.ErrOrStderr(), c, t)
	}
	a.guardedMutation(cmd, func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
		return send(ctx, c, "", args[0], t)
	})
	a.addPlaybookFlag(cmd, "rehearse this playbook; the location is then optional", []string{"for", "share", "profile"}, send)
	_ = cmd.MarkFlagRequired("for")
	return cmd
}

// start starts the drill. If a dry run shows that it scales locations first, start says so and
// allows time for that.
func (s *drillStart) start(ctx context.Context, progress io.Writer, c *client.Client, t api.ChangeOptions) (api.Change, error) {
	if s.scaleTimeout < time.Second || s.scaleTimeout > maxScaleTimeout {
		return api.Change{}, fmt.Errorf("--scale-timeout %s: must be between 1s and %s", s.scaleTimeout, maxScaleTimeout)
	}
	if t.DryRun {
		return c.StartDrill(ctx, s.body, t)
	}
	if status, err := c.Status(ctx); err != nil || len(status.Units) == 0 {
		return c.StartDrill(ctx, s.body, t)
	}
	trial := t
	trial.DryRun = true
	planned, _ := c.StartDrill(ctx, s.body, trial) // the real call reports any error
	for _, f := range planned.Findings {
		if f.Severity == api.Refusal {
			break
		}
		if f.Rule == api.RuleScaling {
			output.Line(progress, "%s; waiting up to %s for them to be healthy", f.Text, s.scaleTimeout)
			t.Timeout = s.scaleTimeout
		}
	}
	return c.StartDrill(ctx, s.body, t)
}

// maxScaleTimeout is the longest timeout that the admin API accepts.
const maxScaleTimeout = 5 * time.Minute

func (s *drillStart) addFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&s.body.For, "for", "", "duration of the drill, such as 10m")
	f.StringVar(&s.body.Mode, "mode", "drain", "how to take the location out of service: drain, loss or outage")
	f.Var((*profileFlag)(&s.body.Profile), "profile", "drill only this profile")
	f.StringVar(&s.body.Share, "share", "", "move only this percentage of the clients, such as 20%")
	f.BoolVar(&s.body.Force, "force", false, "start the drill even if the precheck fails")
	s.scaleTimeout = maxScaleTimeout
	f.Var((*durationFlag)(&s.scaleTimeout), "scale-timeout", "maximum time to wait for new gateways, if the receiving locations are scaled first")
	f.Float64Var(&s.errorRate, "max-error-rate", 0, "maximum fraction of requests that may fail, between 0 and 1")
	f.Int64Var(&s.errors, "max-errors", 0, "maximum number of requests that may fail")
	limit := func(flag *limitFlag, unit time.Duration, name, usage string) {
		flag.unit = unit
		f.Var(flag, name, usage)
	}
	limit(&s.shift, time.Second, "max-shift-seconds", "maximum time until 95% of the clients have left the location")
	limit(&s.p99, time.Millisecond, "max-p99-ms", "maximum 99th percentile latency")
	limit(&s.detection, time.Second, "max-detection-seconds", "maximum time until all nodes have detected the outage; needs --mode outage")
	limit(&s.dns, time.Second, "max-dns-seconds", "maximum time until no name server returns the location")
	limit(&s.recovery, time.Second, "max-recovery-seconds", "maximum time until clients are served without the location")
	f.StringArrayVar(&s.block, "block-unless", nil, "do not start the drill unless this condition is true; can be repeated")
	f.StringArrayVar(&s.abort, "abort-unless", nil, "abort the drill as soon as this condition is false; can be repeated")
}

// buildRequest fills in the hypothesis and the conditions from the flags.
func (s *drillStart) buildRequest(cmd *cobra.Command) (err error) {
	h := api.DrillHypothesis{
		MaxShiftSeconds: s.shift.value, MaxP99Ms: s.p99.value,
		MaxDetectionSeconds: s.detection.value, MaxDNSSeconds: s.dns.value, MaxRecoverySeconds: s.recovery.value,
	}
	if cmd.Flags().Changed("max-error-rate") {
		h.MaxErrorRate = &s.errorRate
	}
	if cmd.Flags().Changed("max-errors") {
		h.MaxErrors = &s.errors
	}
	if h != (api.DrillHypothesis{}) {
		s.body.Hypothesis = &h
	}
	if s.body.Block, err = parseSignals(s.block); err != nil {
		return fmt.Errorf("--block-unless: %w", err)
	}
	if s.body.Abort, err = parseSignals(s.abort); err != nil {
		return fmt.Errorf("--abort-unless: %w", err)
	}
	return nil
}

func parseSignals(all []string) ([]api.DrillSignal, error) {
	var out []api.DrillSignal
	for i, text := range all {
		s, err := parseSignal(text)
		if err != nil {
			return nil, err
		}
		s.Name = fmt.Sprintf("signal-%d", i+1)
		out = append(out, s)
	}
	return out, nil
}

// parseSignal parses a condition, which is a URL or METRIC OP NUMBER.
func parseSignal(text string) (api.DrillSignal, error) {
	if strings.HasPrefix(text, "http://") || strings.HasPrefix(text, "https://") {
		return api.DrillSignal{URL: text}, nil
	}
	words := strings.Fields(text)
	if n := len(words); n >= 3 {
		limit, err := strconv.ParseFloat(words[n-1], 64)
		switch words[n-2] {
		case "<", "<=", ">", ">=", "==", "!=":
			if err == nil {
				return api.DrillSignal{Metric: strings.Join(words[:n-2], " "), Op: words[n-2], Limit: &limit}, nil
			}
		}
	}
	return api.DrillSignal{}, fmt.Errorf("invalid condition %q: must be a URL or \"METRIC OP NUMBER\", where OP is <, <=, >, >=, == or !=", text)
}

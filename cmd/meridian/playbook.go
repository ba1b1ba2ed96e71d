package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
	"meridian/internal/backoff"
)

// progressInterval is how often a command asks for the progress of a playbook.
const progressInterval = 250 * time.Millisecond

// addPlaybookFlag lets a command that changes a location run a playbook instead, which makes the location optional.
// The first of the excluded flags must exist, and is then not required.
func (a *globalFlags) addPlaybookFlag(cmd *cobra.Command, usage string, excluded []string, start playbookFunc) {
	var name string
	cmd.Flags().Var((*nonEmptyFlag)(&name), "playbook", usage)
	usual, usualArgs := cmd.RunE, cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if name != "" {
			delete(cmd.Flags().Lookup(excluded[0]).Annotations, cobra.BashCompOneRequiredFlag)
		}
		if name != "" && len(args) == 0 {
			return nil
		}
		return usualArgs(cmd, args)
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if name == "" {
			return usual(cmd, args)
		}
		if i := slices.IndexFunc(excluded, cmd.Flags().Changed); i >= 0 {
			return fmt.Errorf("--%s cannot be used with --playbook, which moves whole services until you start its way back",
				excluded[i])
		}
		return a.following(func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
			return start(ctx, c, name, cmp.Or(args...), t)
		})(cmd, args)
	}
}

// playbookFunc starts or continues a playbook. The location is "" if the user has not named it.
type playbookFunc func(ctx context.Context, c *client.Client, name, location string, t api.ChangeOptions) (api.Change, error)

// addLocationPlaybook adds --playbook to location disable and location enable.
func (a *globalFlags) addLocationPlaybook(cmd *cobra.Command) {
	excluded := []string{"profile", "for", "share", "over"}
	switch cmd.Name() {
	case "disable":
		a.addPlaybookFlag(cmd, "run this playbook first, without waiting for the location", excluded,
			func(ctx context.Context, c *client.Client, name, location string, t api.ChangeOptions) (api.Change, error) {
				return c.FailOver(ctx, name, location, t)
			})
	case "enable":
		a.addPlaybookFlag(cmd, "run the way back of this playbook", excluded, goBack)
	}
}

func goBack(ctx context.Context, c *client.Client, name, location string, t api.ChangeOptions) (api.Change, error) {
	all, err := c.Drills(ctx, api.MaxLogLimit)
	i := slices.IndexFunc(all.Drills, func(d api.Drill) bool { return d.Playbook != nil && strings.EqualFold(d.Playbook.Name, name) })
	if err != nil || i < 0 {
		return api.Change{}, cmp.Or(err, fmt.Errorf("playbook %q has not been run", name))
	}
	if from := all.Drills[i].Location; location != "" {
		if l, err := c.Location(ctx, location); err != nil || l.ID != from {
			return api.Change{}, cmp.Or(err, fmt.Errorf("playbook %s returns services to %s, not %s", name, from, location))
		}
	}
	return c.ContinueDrill(ctx, all.Drills[i].ID, api.DrillContinuation{Action: api.GoBack}, t)
}

// newContinuation returns a command that continues the run of a playbook.
func newContinuation(a *globalFlags, use, action string) *cobra.Command {
	var o api.DrillContinuation
	var skip bool
	cmd := a.guardedMutation(command(use+" [ID]"), nil)
	cmd.Flags().IntVar(&o.Step, "step", 0, "refuse unless the run is at the step with this number")
	if action == api.RetryStep {
		cmd.Flags().BoolVar(&skip, "skip", false, "skip the step, because you have done its work yourself; requires --reason")
	}
	cmd.RunE = a.following(func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
		if o.Action = action; skip {
			o.Action = api.SkipStep
		}
		id, err := runID(ctx, c, args)
		if err != nil {
			return api.Change{}, err
		}
		return c.ContinueDrill(ctx, id, o, t)
	})
	return cmd
}

// runID returns the ID in args, or else that of the only run that is unfinished or can still go back.
func runID(ctx context.Context, c *client.Client, args []string) (string, error) {
	if len(args) > 0 {
		return args[0], nil
	}
	all, err := c.Drills(ctx, api.MaxLogLimit)
	var ids []string
	for i := range all.Drills {
		if d := &all.Drills[i]; d.Playbook != nil && (d.Ended == nil || len(d.Playbook.Actions) > 0) {
			ids = append(ids, d.ID)
		}
	}
	switch {
	case err != nil:
		return "", err
	case len(ids) == 0:
		return "", errors.New("no playbook is running")
	case len(ids) > 1:
		return "", fmt.Errorf("%d playbooks are running; specify one of %s", len(ids), strings.Join(ids, ", "))
	}
	return ids[0], nil
}

// following returns the RunE of a mutation that starts or continues a playbook, and then shows its progress.
func (a *globalFlags) following(send mutateFunc) func(*cobra.Command, []string) error {
	return a.withClient(func(cmd *cobra.Command, args []string, c *client.Client) error {
		t, w := a.mutationOptions(cmd), cmd.OutOrStdout()
		change, err := send(cmd.Context(), c, args, t)
		if err != nil {
			return err
		}
		if t.DryRun || t.Wait == api.WaitNone {
			refused := slices.ContainsFunc(change.Findings, func(f api.Finding) bool { return f.Severity == api.Refusal })
			if err := a.showChange(w, &change); err != nil || !refused {
				return err
			}
			return exitError(exitRefused)
		}
		for _, f := range change.Findings {
			output.Line(cmd.ErrOrStderr(), "%s: %s", f.Severity, f.Text)
		}
		d, err := follow(cmd, c, &change, t)
		if err != nil {
			return err
		}
		exits := map[string]error{
			api.RunWaiting: exitError(exitIncomplete), api.RunStopped: exitError(exitRefused), api.RunAborted: exitError(exitRefused),
		}
		return cmp.Or(a.show(w, &d, func(w io.Writer) { output.Line(w, "%s", d.Playbook.Summary) }), exits[d.Playbook.State])
	})
}

// mutationOptions reads the flags that guardedMutation has added.
func (a *globalFlags) mutationOptions(cmd *cobra.Command) api.ChangeOptions {
	var o mutationFlags
	f := cmd.Flags()
	o.wait, o.reason = f.Lookup("wait").Value.String(), f.Lookup("reason").Value.String()
	o.state = f.Lookup("if-state").Value.String()
	o.dryRun, _ = f.GetBool("dry-run")
	o.bypass, _ = f.GetStringSlice("bypass")
	return o.terms(a)
}

// follow prints the steps of a run until it needs an operator or ends. At a terminal, it asks for approvals.
func follow(cmd *cobra.Command, c *client.Client, from *api.Change, t api.ChangeOptions) (d api.Drill, err error) {
	id := strings.TrimPrefix(from.Object, "drill/")
	t.IfState = "" // it belongs to the first request
	ctx, w, printed := cmd.Context(), cmd.ErrOrStderr(), map[int]string{}
	output.Line(w, "following %s; it continues if you interrupt this command", id)
	for range backoff.Polls(ctx.Done(), progressInterval) {
		if d, err = c.Drill(ctx, id); err != nil || d.Playbook == nil {
			return d, fmt.Errorf("following %s: %w. Check it on another node with: meridian drill status %[1]s", id, err)
		}
		run := d.Playbook
		for _, s := range run.Steps {
			line := strings.TrimSpace(fmt.Sprintf("%d. %s (%s) %s", s.Number, s.Title, s.Status, s.Text))
			earlier := s.Ended != nil && s.Ended.Before(from.At)
			if s.Status != "pending" && !earlier && line != printed[s.Number] {
				printed[s.Number] = line
				output.Line(w, "%s", line)
			}
		}
		asks := run.State == api.RunWaiting && output.IsInteractive(cmd.InOrStdin(), cmd.OutOrStdout(), w)
		if asks && askYes(ctx, cmd.InOrStdin(), w, "Approve this step?") {
			if _, err := c.ContinueDrill(ctx, id, api.DrillContinuation{Action: api.ApproveStep, Step: run.Step}, t); err != nil {
				return d, err
			}
		} else if run.State != api.RunRunning {
			return d, nil
		}
	}
	return d, fmt.Errorf("%s continues without this command. To end it, run: meridian drill abort %[1]s", id)
}

func writeRun(w io.Writer, d *api.Drill) {
	run := d.Playbook
	output.Line(w, "%s of playbook %s, %s, %s", map[bool]string{false: "drill", true: "failover"}[run.RealLoss], run.Name, d.ID, run.State)
	output.Line(w, "by %s %q, started %s, ended %s", api.DescribeCaller(d.By), d.Reason, formatTime(&d.At), formatTime(d.Ended))
	output.Table(w, []any{"#", "STEP", "STATUS", "BEGAN", "BY", "RESULT"}, run.Steps, func(s *api.PlaybookStep) []any {
		return []any{s.Number, s.Title, s.Status, formatTime(s.Began), orDash(api.DescribeCaller(s.By)), orDash(s.Text)}
	})
	output.Line(w, "%s", run.Summary)
	if d.Verdict != "" {
		output.Line(w, "limits: %s", strings.ReplaceAll(d.Verdict, "_", " "))
	}
	output.Lines(w, "warning: ", d.Regressions)
}

package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
)

// mutationFlags holds the flags of a command that changes something.
type mutationFlags struct {
	wait   string
	reason string
	bypass []string
	dryRun bool
	state  string

	needsReason bool // --reason is required
}

func (o *mutationFlags) addFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&o.wait, "wait", api.WaitReachable, "which nodes must apply the change before the command returns: none, reachable or all")
	f.StringVar(&o.reason, "reason", "", "reason for the change, shown to other operators and recorded in the audit log")
	f.BoolVar(&o.dryRun, "dry-run", false, "show the changes without applying them")
	f.Var((*nonEmptyFlag)(&o.state), "if-state", "refuse the change if the state differs from the one that --dry-run has printed")
	_ = cmd.RegisterFlagCompletionFunc("wait", cobra.FixedCompletions([]string{api.WaitNone, api.WaitReachable, api.WaitAll}, cobra.ShellCompDirectiveNoFileComp))
}

// addBypass adds --bypass, for commands that a safety check can reject.
func (o *mutationFlags) addBypass(cmd *cobra.Command) {
	cmd.Flags().StringSliceVar(&o.bypass, "bypass", nil, "name of a safety check to skip, such as minEnabledLocations; requires --reason")
}

// sendFunc sends a change to the admin API.
type sendFunc[T any] func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (T, error)

// mutateFunc is a sendFunc whose result is only the change.
type mutateFunc = sendFunc[api.Change]

// mutateNamed adapts a client method that takes a name to a mutateFunc. The name is the
// command's only argument, or empty if it has none.
func mutateNamed(send func(*client.Client, context.Context, string, api.ChangeOptions) (api.Change, error)) mutateFunc {
	return func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
		return send(c, ctx, cmp.Or(args...), t)
	}
}

// mutation makes cmd send a change, print it, and exit with a code that reflects
// whether the nodes have applied it.
func (a *globalFlags) mutation(cmd *cobra.Command, send mutateFunc) *cobra.Command {
	return a.mutationWithFlags(cmd, &mutationFlags{}, send)
}

// guardedMutation is like mutation, and adds --bypass.
func (a *globalFlags) guardedMutation(cmd *cobra.Command, send mutateFunc) *cobra.Command {
	o := &mutationFlags{}
	o.addBypass(cmd)
	return a.mutationWithFlags(cmd, o, send)
}

// mutationWithReason is like guardedMutation, and requires --reason.
func (a *globalFlags) mutationWithReason(cmd *cobra.Command, send mutateFunc) *cobra.Command {
	o := &mutationFlags{needsReason: true}
	o.addBypass(cmd)
	return a.mutationWithFlags(cmd, o, send)
}

func (a *globalFlags) mutationWithFlags(cmd *cobra.Command, o *mutationFlags, send mutateFunc) *cobra.Command {
	o.addFlags(cmd)
	cmd.RunE = a.withClient(func(cmd *cobra.Command, args []string, c *client.Client) error {
		if o.needsReason && o.reason == "" {
			return fmt.Errorf("%s requires --reason", strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" "))
		}
		change, err := send(cmd.Context(), c, args, o.terms(a))
		if err != nil {
			return err
		}
		return a.showChange(cmd.OutOrStdout(), &change)
	})
	return cmd
}

func (o *mutationFlags) terms(a *globalFlags) api.ChangeOptions {
	return api.ChangeOptions{Reason: o.reason, Bypass: o.bypass, Wait: o.wait, Timeout: a.timeout, DryRun: o.dryRun, IfState: o.state}
}

// switchable describes a kind of object that operators can disable and enable.
type switchable struct {
	argument string // placeholder for the object's name in the usage line
	shares   bool   // disable supports --share
	confirms bool   // disable asks before it removes the last working region

	// patch sends the override, which is expressed as an endpoint patch for every kind of
	// object. A nil status removes all overrides.
	patch func(ctx context.Context, c *client.Client, name string, p api.EndpointPatch, t api.ChangeOptions) (api.Change, error)
}

// switchCommands returns the disable, enable and reset subcommands for a kind of
// object.
func (a *globalFlags) switchCommands(s switchable) (out []*cobra.Command) {
	for _, action := range []struct {
		name   string
		status *string
	}{{"disable", new("Disabled")}, {"enable", new("Enabled")}, {"reset", nil}} {
		p := api.EndpointPatch{Status: action.status}
		cmd := &cobra.Command{Use: action.name + " " + s.argument, Args: cobra.ExactArgs(1)}
		send := func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
			return s.patch(ctx, c, args[0], p, t)
		}
		if action.name == "disable" && s.confirms {
			send = confirming(cmd, confirmLastRegion(), send)
		}
		a.guardedMutation(cmd, send)
		if action.name == "disable" {
			cmd.Flags().StringVar(&p.For, "for", "", "duration of the override, such as 30m (default: no expiry)")
		}
		if action.name == "disable" && s.shares {
			cmd.Flags().StringVar(&p.Share, "share", "", "move only this percentage of the clients, such as 20%")
		}
		out = append(out, cmd)
	}
	return out
}

// confirmation describes when a command asks before it applies a change.
type confirmation struct {
	rule      string // of the finding that needs a confirmation
	condition string // completes the help of --yes
	question  string
}

func confirmLastRegion() confirmation {
	return confirmation{api.FindingLastRegion, "no working endpoint would be left", "Disable it anyway?"}
}

// confirming adds --yes to cmd, and returns a function that asks an operator at a terminal before
// send makes a change that needs a confirmation.
func confirming(cmd *cobra.Command, ask confirmation, send mutateFunc) mutateFunc {
	yes := cmd.Flags().Bool("yes", false, "do not ask for confirmation if "+ask.condition)
	return func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
		change := func(t api.ChangeOptions) (api.Change, error) { return send(ctx, c, args, t) }
		if *yes || t.DryRun || !output.IsInteractive(cmd.InOrStdin(), cmd.OutOrStdout(), cmd.ErrOrStderr()) {
			return change(t)
		}
		return ask.changeIfConfirmed(ctx, cmd.InOrStdin(), cmd.ErrOrStderr(), t, change)
	}
}

// changeIfConfirmed previews a change, and asks before applying it if the preview has the finding.
func (ask confirmation) changeIfConfirmed(
	ctx context.Context, in io.Reader, out io.Writer, t api.ChangeOptions, change func(api.ChangeOptions) (api.Change, error),
) (api.Change, error) {
	dry := t
	dry.DryRun = true
	preview, err := change(dry)
	if err != nil {
		return api.Change{}, err
	}
	findings := slices.DeleteFunc(preview.Findings, func(f api.Finding) bool { return f.Rule != ask.rule })
	for _, f := range findings {
		output.Line(out, "%s: %s", f.Severity, f.Text)
	}
	if len(findings) > 0 && !askYes(ctx, in, out, ask.question) {
		return api.Change{}, errors.New("not confirmed, so nothing was changed")
	}
	if len(findings) > 0 { // the answer is about this preview
		t.IfState = preview.State
	}
	return change(t)
}

// askYes asks a question, and reports whether the reply is yes. An interrupt counts as no.
func askYes(ctx context.Context, in io.Reader, out io.Writer, question string) bool {
	fmt.Fprintf(out, "%s [y/N] ", question)
	replies := make(chan string, 1)
	go func() { // a read from a terminal cannot be cancelled, but the process exits after an interrupt
		reply, _ := bufio.NewReader(in).ReadString('\n')
		replies <- strings.ToLower(strings.TrimSpace(reply))
	}()
	select {
	case reply := <-replies:
		return reply == "y" || reply == "yes"
	case <-ctx.Done():
		return false
	}
}

package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
)

// mutationFlags holds the flags of a command that changes something.
type mutationFlags struct {
	wait   string
	reason string
	bypass []string
	dryRun bool

	needsReason bool // --reason is required
}

func (o *mutationFlags) addFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&o.wait, "wait", api.WaitReachable, "which nodes must apply the change before the command returns: none, reachable or all")
	f.StringVar(&o.reason, "reason", "", "reason for the change, shown to other operators and recorded in the audit log")
	f.BoolVar(&o.dryRun, "dry-run", false, "show the changes without applying them")
	_ = cmd.RegisterFlagCompletionFunc("wait", cobra.FixedCompletions([]string{api.WaitNone, api.WaitReachable, api.WaitAll}, cobra.ShellCompDirectiveNoFileComp))
}

// addBypass adds --bypass, for commands that a safety check can reject.
func (o *mutationFlags) addBypass(cmd *cobra.Command) {
	cmd.Flags().StringSliceVar(&o.bypass, "bypass", nil, "name of a safety check to skip, such as minEnabledLocations; requires --reason")
}

// mutateFunc sends a change to the admin API.
type mutateFunc func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error)

// mutateNamed adapts a client method that takes a name to a mutateFunc. The name is the
// command's first argument.
func mutateNamed(send func(*client.Client, context.Context, string, api.ChangeOptions) (api.Change, error)) mutateFunc {
	return func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
		return send(c, ctx, args[0], t)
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
	return api.ChangeOptions{Reason: o.reason, Bypass: o.bypass, Wait: o.wait, Timeout: a.timeout, DryRun: o.dryRun}
}

// switchable describes a kind of object that operators can disable and enable.
type switchable struct {
	argument   string // placeholder for the object's name in the usage line
	resettable bool   // the object has a reset subcommand
	shares     bool   // disable supports --share
	confirms   bool   // disable asks before it removes the last working region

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
		if action.name == "reset" && !s.resettable {
			continue
		}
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

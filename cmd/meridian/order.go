package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
)

// order holds the flags of a mutating verb.
type order struct {
	wait   string
	reason string
	bypass []string
	dryRun bool

	reasoned bool // the verb wants a reason
}

func (o *order) addFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&o.wait, "wait", api.WaitReachable, "nodes to wait for, up to --timeout, until they serve the change: none, reachable or all")
	f.StringVar(&o.reason, "reason", "", "why, for others and for the audit log")
	f.BoolVar(&o.dryRun, "dry-run", false, "show what would change; nothing does")
	_ = cmd.RegisterFlagCompletionFunc("wait", cobra.FixedCompletions([]string{api.WaitNone, api.WaitReachable, api.WaitAll}, cobra.ShellCompDirectiveNoFileComp))
}

// addBypass adds the flag of verbs that a safety rule may refuse.
func (o *order) addBypass(cmd *cobra.Command) {
	cmd.Flags().StringSliceVar(&o.bypass, "bypass", nil, "safety rule that shall not hold it, such as minEnabledLocations or degraded; needs --reason")
}

// orderFunc gives an order.
type orderFunc func(ctx context.Context, c *client.Client, args []string, t api.Terms) (api.Change, error)

// orderNamed is an order for the object that the first argument names.
func orderNamed(give func(*client.Client, context.Context, string, api.Terms) (api.Change, error)) orderFunc {
	return func(ctx context.Context, c *client.Client, args []string, t api.Terms) (api.Change, error) {
		return give(c, ctx, args[0], t)
	}
}

// order makes cmd a mutating verb: it gives the order, shows the change, and
// ends with the exit code for its progress.
func (a *adminAccess) order(cmd *cobra.Command, give orderFunc) *cobra.Command {
	return a.orderWith(cmd, &order{}, give)
}

// orderSafe is order for verbs that a safety rule may refuse.
func (a *adminAccess) orderSafe(cmd *cobra.Command, give orderFunc) *cobra.Command {
	o := &order{}
	o.addBypass(cmd)
	return a.orderWith(cmd, o, give)
}

// orderReasoned is orderSafe for verbs that are not carried out without a reason.
func (a *adminAccess) orderReasoned(cmd *cobra.Command, give orderFunc) *cobra.Command {
	o := &order{reasoned: true}
	o.addBypass(cmd)
	return a.orderWith(cmd, o, give)
}

func (a *adminAccess) orderWith(cmd *cobra.Command, o *order, give orderFunc) *cobra.Command {
	o.addFlags(cmd)
	cmd.RunE = a.with(func(cmd *cobra.Command, args []string, c *client.Client) error {
		if o.reasoned && o.reason == "" {
			return fmt.Errorf("%s: want --reason", strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" "))
		}
		change, err := give(cmd.Context(), c, args, o.terms(a))
		if err != nil {
			return err
		}
		return a.showChange(cmd.OutOrStdout(), &change)
	})
	return cmd
}

func (o *order) terms(a *adminAccess) api.Terms {
	return api.Terms{Reason: o.reason, Bypass: o.bypass, Wait: o.wait, Timeout: a.timeout, DryRun: o.dryRun}
}

// switchable is a kind of object that operators can disable and enable.
type switchable struct {
	argument               string // name of the object
	disable, enable, reset string // short help of the verbs; empty: there is no such verb
	long                   string // more help of disable
	shares                 bool   // it can be disabled for a share of its clients

	// order gives the order as if it were for an endpoint. A nil status clears the
	// operators' orders.
	order func(ctx context.Context, c *client.Client, name string, p api.EndpointPatch, t api.Terms) (api.Change, error)
}

// switches returns the verbs of a switchable.
func (a *adminAccess) switches(s switchable) (out []*cobra.Command) {
	for _, verb := range []struct {
		name, short, long string
		status            *string
	}{{"disable", s.disable, s.long, new("Disabled")}, {"enable", s.enable, "", new("Enabled")}, {"reset", s.reset, "", nil}} {
		if verb.short == "" {
			continue
		}
		p := api.EndpointPatch{Status: verb.status}
		cmd := a.orderSafe(&cobra.Command{
			Use: verb.name + " " + s.argument, Short: verb.short, Long: verb.long, Args: cobra.ExactArgs(1),
		}, func(ctx context.Context, c *client.Client, args []string, t api.Terms) (api.Change, error) {
			return s.order(ctx, c, args[0], p, t)
		})
		if verb.name == "disable" {
			cmd.Flags().StringVar(&p.For, "for", "", "how long, such as 30m; without it, until it is enabled again")
		}
		if verb.name == "disable" && s.shares {
			cmd.Flags().StringVar(&p.Share, "share", "", "send only this share of the clients elsewhere, such as 20%")
		}
		out = append(out, cmd)
	}
	return out
}

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jmespath/go-jmespath"
	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/configs"
)

// completionTime is how long a shell waits for names.
const completionTime = 700 * time.Millisecond

// naming lists names from a node.
type naming func(context.Context, *client.Client) ([]string, error)

// listing makes a naming of a call and the place of the names in its result, as
// a JMESPath expression.
func listing[A any](call func(*client.Client, context.Context) (A, error), path string) naming {
	return func(ctx context.Context, c *client.Client) (names []string, err error) {
		all, err := call(c, ctx)
		if err != nil {
			return nil, err
		}
		plain, err := generic(all)
		if err != nil {
			return nil, err
		}
		found, err := jmespath.Search(path, plain)
		list, _ := found.([]any)
		for _, name := range list {
			names = append(names, plainText(name))
		}
		return names, err
	}
}

// newest makes a call with the server's default limit.
func newest[A any](call func(*client.Client, context.Context, int) (A, error)) func(*client.Client, context.Context) (A, error) {
	return func(c *client.Client, ctx context.Context) (A, error) { return call(c, ctx, 0) }
}

// namings has the naming for the first argument of commands, by command, or by
// group for all of its commands without a row.
func namings() map[string]naming {
	locations := listing((*client.Client).Locations, "locations[].id")
	profiles := listing(newest((*client.Client).Profiles), "profiles[].name")
	backends := listing((*client.Client).Backends, "backends[].name")
	nodes := listing((*client.Client).Nodes, "nodes[].name")
	plans := listing(newest((*client.Client).PlanHistory), "plans[].version.text")
	targets := func(c *client.Client, ctx context.Context) (api.Health, error) {
		return c.Health(ctx, client.HealthFilter{})
	}
	return map[string]naming{
		"location": locations, "drill start": locations, "--location": locations,
		"autoscale": locations, "scale": locations,
		"profile": profiles, "resolve": profiles, "endpoint list": profiles, "--profile": profiles,
		"backend": backends, "breaker": backends,
		"nodes": nodes, "management": nodes,
		"plan rollback": plans, "plan dismiss": plans, "plan diff": plans,
		"endpoint":    endpointNames,
		"health":      listing(targets, "targets[].id"),
		"change":      listing(newest((*client.Client).Changes), "changes[].id"),
		"drill":       listing(newest((*client.Client).Drills), "drills[].id"),
		"certificate": listing((*client.Client).Certificates, "certificates[?source=='acme'].host"),
		"latency":     listing((*client.Client).Latency, "countries[?source=='measured'].code"),
		"listener":    listing((*client.Client).Listeners, "listeners[].name"),
		"notify":      listing((*client.Client).Notifications, "notifications[].name"),
		"secret":      listing((*client.Client).Secrets, "secrets[].name"),
		"token":       listing((*client.Client).Tokens, "tokens[].name"),
		"record":      listing((*client.Client).Records, "records[].name"),
	}
}

func endpointNames(ctx context.Context, c *client.Client) (names []string, err error) {
	all, err := c.Profiles(ctx, 0)
	for i := range all.Profiles {
		for k := range all.Profiles[i].Endpoints {
			names = append(names, all.Profiles[i].Name+"/"+all.Profiles[i].Endpoints[k].Name)
		}
	}
	return names, err
}

// namingOf returns the naming for a command's first argument; nil if it has
// none, as for the name of something new.
func namingOf(cmd *cobra.Command) naming {
	_, argument, _ := strings.Cut(cmd.Use, " ")
	if argument == "" || strings.HasPrefix(argument, "FILE") || cmd.Name() == "add" || cmd.Name() == "create" {
		return nil
	}
	path := strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" ")
	group, _, _ := strings.Cut(path, " ")
	all := namings()
	if one := all[path]; one != nil {
		return one
	}
	return all[group]
}

// complete adds shell completion of names to cmd's first argument and flags.
func (a *adminAccess) complete(cmd *cobra.Command) {
	if names := namingOf(cmd); names != nil && cmd.Runnable() && cmd.ValidArgsFunction == nil {
		cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
			if len(args) > 0 {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			return a.known(cmd.Context(), names), cobra.ShellCompDirectiveNoFileComp
		}
	}
	for _, flag := range []string{"location", "profile"} {
		if cmd.LocalNonPersistentFlags().Lookup(flag) != nil {
			_ = cmd.RegisterFlagCompletionFunc(flag, func(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
				return a.known(cmd.Context(), namings()["--"+flag]), cobra.ShellCompDirectiveNoFileComp
			})
		}
	}
}

// known reads names from a node, quickly; there are none if no node answers.
func (a *adminAccess) known(ctx context.Context, names naming) []string {
	if ctx == nil {
		ctx = context.Background()
	}
	ctx, cancel := context.WithTimeout(ctx, completionTime)
	defer cancel()
	c, err := a.client()
	if err != nil {
		return nil
	}
	defer c.Close()
	found, err := names(ctx, c)
	if err != nil {
		return nil
	}
	return found
}

// suggest adds a suggestion to the error of an unknown name.
func suggest(cmd *cobra.Command, args []string, c *client.Client, err error) error {
	names := namingOf(cmd)
	if len(args) == 0 || names == nil || client.KindOf(err) != api.NotFound && !errors.Is(err, errNoEndpoint) {
		return err
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), completionTime)
	defer cancel()
	known, failed := names(ctx, c)
	if failed != nil || slices.Contains(known, args[0]) || strings.Contains(err.Error(), "did you mean") {
		return err
	}
	return fmt.Errorf("%w%s", err, configs.Meant(args[0], known))
}

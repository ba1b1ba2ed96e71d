package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
	"meridian/configs"
)

// completionTimeout limits how long shell completion waits for a node.
const completionTimeout = 700 * time.Millisecond

// nameSource fetches the names of one kind of object from a node.
type nameSource func(context.Context, *client.Client) ([]string, error)

// namesFrom returns a nameSource that calls the admin API and extracts the names from
// the result with a JMESPath expression.
func namesFrom[A any](call func(*client.Client, context.Context) (A, error), path string) nameSource {
	return func(ctx context.Context, c *client.Client) (names []string, err error) {
		all, err := call(c, ctx)
		if err != nil {
			return nil, err
		}
		found, err := output.Query(all, path)
		list, _ := found.([]any)
		for _, name := range list {
			names = append(names, output.PlainText(name))
		}
		return names, err
	}
}

// withDefaultLimit adapts a list method so that it uses the server's default limit.
func withDefaultLimit[A any](call func(*client.Client, context.Context, int) (A, error)) func(*client.Client, context.Context) (A, error) {
	return func(c *client.Client, ctx context.Context) (A, error) { return call(c, ctx, 0) }
}

// nameSources maps commands to the source of names for their first argument. The entry
// for a top-level command applies to all of its subcommands that have no entry.
func nameSources() map[string]nameSource {
	locations := namesFrom((*client.Client).Locations, "locations[].id")
	profiles := namesFrom((*client.Client).Profiles, "profiles[].name")
	backends := namesFrom((*client.Client).Backends, "backends[].name")
	nodes := namesFrom((*client.Client).Nodes, "nodes[].name")
	zones := namesFrom((*client.Client).DNSSEC, "zones[].zone")
	plans := namesFrom(withDefaultLimit((*client.Client).PlanHistory), "plans[].version.text")
	challenges := namesFrom((*client.Client).Records, "records[].name")
	targets := func(c *client.Client, ctx context.Context) (api.Health, error) {
		return c.Health(ctx, client.HealthFilter{})
	}
	return map[string]nameSource{
		"location": locations, "drill start": locations, "--location": locations,
		"autoscale": locations, "scale": locations, "steering report": locations,
		"profile": profiles, "service": profiles, "resolve": profiles, "endpoint list": profiles, "--profile": profiles,
		"steering stop": profiles, "steering resume": profiles,
		"backend": backends, "breaker": backends,
		"nodes": nodes, "management": nodes,
		"certificate challenge set": challenges, "certificate challenge delete": challenges,
		"plan rollback": plans, "plan undo": plans, "plan dismiss": plans, "plan diff": plans,
		"--playbook":  namesFrom(withDefaultLimit((*client.Client).Drills), "playbooks[].name"),
		"endpoint":    endpointNames,
		"health":      namesFrom(targets, "targets[].id"),
		"change":      namesFrom(withDefaultLimit((*client.Client).Changes), "changes[].id"),
		"drill":       namesFrom(withDefaultLimit((*client.Client).Drills), "drills[].id"),
		"certificate": namesFrom((*client.Client).Certificates, "certificates[?source=='acme'].host"),
		"latency":     namesFrom((*client.Client).Latency, "countries[?source=='measured'].code"),
		"listener":    namesFrom((*client.Client).Listeners, "listeners[].name"),
		"notify":      namesFrom((*client.Client).Notifications, "notifications[].name"),
		"secret":      namesFrom((*client.Client).Secrets, "secrets[].name"),
		"session":     namesFrom((*client.Client).Sessions, "sessions[].name"),
		"token":       namesFrom((*client.Client).Tokens, "tokens[].name"),

		"dnssec ds": zones, "dnssec rollover": zones, "dnssec cancel": zones, "dnssec confirm-ds": zones,
		"api":          namesFrom(listResources("api"), "resources[].name"),
		"recordset":    namesFrom(listResources("recordSet"), "resources[].name"),
		"subscription": namesFrom((*client.Client).Subscriptions, "subscriptions[].name"),
	}
}

func endpointNames(ctx context.Context, c *client.Client) (names []string, err error) {
	all, err := c.Profiles(ctx)
	for i := range all.Profiles {
		for k := range all.Profiles[i].Endpoints {
			names = append(names, all.Profiles[i].Name+"/"+all.Profiles[i].Endpoints[k].Name)
		}
	}
	return names, err
}

// nameSourceOf returns the source of names for a command's first argument. It returns
// nil if the argument is not the name of an existing object.
func nameSourceOf(cmd *cobra.Command) nameSource {
	_, argument, _ := strings.Cut(cmd.Use, " ")
	if argument == "" || strings.HasPrefix(argument, "FILE") || cmd.Name() == "add" || cmd.Name() == "create" {
		return nil
	}
	path := strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" ")
	group, _, _ := strings.Cut(path, " ")
	all := nameSources()
	if one := all[path]; one != nil {
		return one
	}
	return all[group]
}

// addCompletion adds shell completion of names to cmd's first argument and flags.
func (a *globalFlags) addCompletion(cmd *cobra.Command) {
	if names := nameSourceOf(cmd); names != nil && cmd.Runnable() && cmd.ValidArgsFunction == nil {
		cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
			if len(args) > 0 {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			return a.fetchNames(cmd.Context(), names), cobra.ShellCompDirectiveNoFileComp
		}
	}
	for _, flag := range []string{"location", "profile", "playbook"} {
		if cmd.Flags().Lookup(flag) != nil {
			_ = cmd.RegisterFlagCompletionFunc(flag, func(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
				return a.fetchNames(cmd.Context(), nameSources()["--"+flag]), cobra.ShellCompDirectiveNoFileComp
			})
		}
	}
}

// fetchNames reads names from a node. It returns nil if no node responds quickly.
func (a *globalFlags) fetchNames(ctx context.Context, names nameSource) []string {
	if ctx == nil {
		ctx = context.Background()
	}
	ctx, cancel := context.WithTimeout(ctx, completionTimeout)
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

// suggestName adds "did you mean" to a not-found error if a similar name exists.
func suggestName(cmd *cobra.Command, args []string, c *client.Client, err error) error {
	names := nameSourceOf(cmd)
	if len(args) == 0 || names == nil || client.KindOf(err) != api.NotFound && !errors.Is(err, errNoEndpoint) {
		return err
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
	defer cancel()
	known, failed := names(ctx, c)
	if failed != nil || slices.Contains(known, args[0]) || strings.Contains(err.Error(), "did you mean") {
		return err
	}
	return fmt.Errorf("%w%s", err, configs.Meant(args[0], known))
}

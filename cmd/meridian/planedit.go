package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v4"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
	"meridian/cmd/meridian/yamledit"
	"meridian/configs"
	"meridian/internal/text/textfile"
)

// newResourceGroup returns the commands for a kind of resource that has no run-time state.
func newResourceGroup(a *globalFlags, kind, argument string) *cobra.Command {
	cmd := &cobra.Command{Use: strings.ToLower(kind)}
	cmd.AddCommand(subcommand("list", runQuery(a, noArgument(listResources(kind)), writeResources)))
	cmd.AddCommand(editCommands(a, kind, argument)...)
	return cmd
}

func listResources(kind string) func(*client.Client, context.Context) (api.Resources, error) {
	return func(c *client.Client, ctx context.Context) (api.Resources, error) { return c.Resources(ctx, kind, "") }
}

func writeResources(w io.Writer, all *api.Resources) {
	output.Table(w, []any{"NAME", "SETTINGS"}, all.Resources, func(r *api.Resource) []any {
		delete(r.Value, "name")
		return []any{r.Name, yamledit.Flow(r.Value)}
	})
}

// editCommands returns the get, create, set and delete subcommands for a kind of resource.
func editCommands(a *globalFlags, kind, argument string) []*cobra.Command {
	create := &cobra.Command{Use: "create " + argument + " KEY=VALUE...", Args: cobra.MinimumNArgs(1)}
	return []*cobra.Command{
		getCommand(a, kind, argument),
		editCommand(a, kind, api.ActionCreate, create),
		setCommand(a, kind, argument),
		editCommand(a, kind, api.ActionDelete, command("delete "+argument)),
	}
}

func getCommand(a *globalFlags, kind, argument string) *cobra.Command {
	get := func(ctx context.Context, c *client.Client, args []string) (map[string]any, error) {
		if api.ResourceKindOf(kind).Parent == "" {
			return c.Resource(ctx, kind, "", args[0])
		}
		profile, name, err := splitEndpoint(args[0])
		if err != nil {
			return nil, err
		}
		return c.Resource(ctx, kind, profile, name)
	}
	return subcommand("get "+argument, runQuery(a, get, func(w io.Writer, value *map[string]any) {
		for _, key := range yamledit.Keys(*value) {
			fmt.Fprintf(w, "%s: %s\n", key, yamledit.Flow((*value)[key]))
		}
	}))
}

func setCommand(a *globalFlags, kind, argument string) *cobra.Command {
	cmd := &cobra.Command{Use: "set " + argument + " KEY=VALUE...", Args: cobra.MinimumNArgs(2)}
	return editCommand(a, kind, api.ActionUpdate, cmd)
}

func editCommand(a *globalFlags, kind, action string, cmd *cobra.Command) *cobra.Command {
	var uploads []string
	if action != api.ActionDelete && kind != "location" && kind != "recordSet" {
		cmd.Flags().StringArrayVar(&uploads, "upload", nil, "policy or CA file to store in the plan, as PATH or PATH=LOCAL_FILE (repeatable)")
	}
	return a.guardedMutation(cmd, func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (out api.Change, err error) {
		change := api.ResourceChange{Action: action, Kind: kind, Name: args[0]}
		if change.Set, err = parseAssignments(args[1:]); err != nil {
			return out, err
		}
		e := api.ResourceEdit{Changes: []api.ResourceChange{change}}
		if e.Files, err = readUploads(uploads); err != nil {
			return out, err
		}
		defer followTrial(ctx, c, cmd.ErrOrStderr())()
		return c.EditResources(ctx, e, t)
	})
}

// parseAssignments parses KEY=VALUE arguments, whose values are YAML.
func parseAssignments(args []string) (out []api.Assignment, err error) {
	for _, text := range args {
		key, value, found := strings.Cut(text, "=")
		if !found || key == "" {
			return nil, fmt.Errorf("invalid argument %q: must be KEY=VALUE", text)
		}
		a := api.Assignment{Key: key}
		if err := yaml.Unmarshal([]byte(value), &a.Value); err != nil {
			return nil, fmt.Errorf("%s: %q is not a valid YAML value: %w", key, value, err)
		}
		out = append(out, a)
	}
	return out, nil
}

func readUploads(uploads []string) (out []api.File, err error) {
	for _, text := range uploads {
		path, local, _ := strings.Cut(text, "=")
		data, err := textfile.ReadGiven(cmp.Or(local, path), configs.MaxBundle)
		if err != nil {
			return nil, fmt.Errorf("--upload: %w", err)
		}
		out = append(out, api.File{Path: path, Data: data})
	}
	return out, nil
}

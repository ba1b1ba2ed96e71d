package main

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
	"meridian/internal/text/textfile"
)

func newCluster(a *globalFlags) *cobra.Command {
	see := noArgument((*client.Client).Cluster)
	cmd := subcommand("cluster", runQuery(a, see, writeCluster))
	keys := subcommand("keys", runQuery(a, see, writeKeys))
	keys.AddCommand(
		newKeyAdd(a),
		newKeyCommand(a, "use FINGERPRINT"),
		newKeyCommand(a, "remove FINGERPRINT"),
		newKeyCommand(a, "rotate"),
	)
	cmd.AddCommand(keys)
	return cmd
}

func newKeyCommand(a *globalFlags, use string) *cobra.Command {
	cmd := command(use)
	send := func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
		return c.ChangeKeys(ctx, api.KeyOrder{Do: cmd.Name(), Fingerprint: cmp.Or(args...)}, t)
	}
	return a.mutation(cmd, send)
}

func newKeyAdd(a *globalFlags) *cobra.Command {
	var file string
	cmd := a.mutation(command("add"),
		func(ctx context.Context, c *client.Client, _ []string, t api.ChangeOptions) (api.Change, error) {
			o := api.KeyOrder{Do: "add"}
			if file != "" {
				var err error
				if o.Key, err = readKey(file); err != nil {
					return api.Change{}, err
				}
			}
			return c.ChangeKeys(ctx, o, t)
		})
	cmd.Flags().StringVar(&file, "file", "", "file that contains the base64-encoded key (default: generate a random key)")
	return cmd
}

// readKey reads a base64-encoded gossip key of 16, 24 or 32 bytes.
func readKey(file string) ([]byte, error) {
	text, err := textfile.ReadGiven(file, maxSecret)
	if err != nil {
		return nil, fmt.Errorf("reading gossip key: %w", err)
	}
	key, err := base64.StdEncoding.DecodeString(strings.TrimSpace(string(text)))
	if n := len(key); err != nil || n != 16 && n != 24 && n != 32 {
		return nil, fmt.Errorf("gossip key file %q must contain 16, 24 or 32 bytes, encoded as base64", file)
	}
	return key, nil
}

func writeCluster(w io.Writer, c *api.Cluster) {
	if !c.Enabled {
		fmt.Fprintf(w, "%s is a standalone node, because its node file has no cluster section\n", c.Name)
		return
	}
	fmt.Fprintf(w, "seen from %s (%s), label %s, trust %s, awareness %d\n", c.Name, c.Node, orDash(c.Label), orDash(c.Trust), c.Awareness)
	if c.Isolated {
		fmt.Fprintln(w, "ISOLATED: this node cannot reach a majority of the locations")
	}
	header := []any{"NODE", "ADDRESS", "STATE", "FOR", "UDP", "RTT MS", "ID"}
	output.Table(w, header, c.Members, func(m *api.Member) []any {
		return []any{m.Name, m.Address, m.State, age(m.Since), m.UDP, fmt.Sprintf("%.1f", m.RTTMs), m.ID}
	})
	writeKeys(w, c)
}

func writeKeys(w io.Writer, c *api.Cluster) {
	list := func(names []string) string { return orDash(strings.Join(names, " ")) }
	output.Table(w, []any{"KEY", "NODES", "USED BY", "LACKING", "NOT ASKED"}, c.Keys, func(k *api.KeyUse) []any {
		return []any{k.Fingerprint, list(k.Nodes), list(k.Using), list(k.Lacking), list(k.Unknown)}
	})
}

func newNodes(a *globalFlags) *cobra.Command {
	cmd := subcommand("nodes", runQuery(a, noArgument((*client.Client).Nodes), writeNodes))
	cmd.AddCommand(a.guardedMutation(command("forget NODE"), mutateNamed((*client.Client).ForgetNode)))
	cmd.AddCommand(newNodesDiscard(a))
	return cmd
}

func newNodesDiscard(a *globalFlags) *cobra.Command {
	cmd, o := command("discard NODE"), &mutationFlags{}
	o.addFlags(cmd)
	o.addBypass(cmd)
	confirm := cmd.Flags().String("confirm", "", "discard the records, using the `code` that was printed with their list")
	cmd.RunE = a.withClient(func(cmd *cobra.Command, args []string, c *client.Client) error {
		d, err := c.DiscardNode(cmd.Context(), args[0], *confirm, o.terms(a))
		if err == nil {
			err = a.show(cmd.OutOrStdout(), d, func(w io.Writer) { writeDiscarded(w, &d) })
		}
		return cmp.Or(err, incomplete(&d.Change))
	})
	return cmd
}

func writeDiscarded(w io.Writer, d *api.Discarded) {
	output.Table(w, []any{"TYPE", "NAME", "DETAIL"}, d.Records, func(r *api.DiscardedRecord) []any { return []any{r.Type, r.Name, r.Detail} })
	writeChange(w, &d.Change)
	if d.Change.DryRun {
		output.Line(w, "to discard the node and these records, run: meridian nodes discard %s --confirm %s", d.Node, d.Confirm)
	}
}

func writeNodes(w io.Writer, all *api.Nodes) {
	output.Table(w, []any{"NODE", "LOCATION", "STATE", "MEMBER", "ROLES", "PLAN", "VERSION", "ID", "WHY"}, all.Nodes, func(n *api.Node) []any {
		name := n.Name
		if n.Primary {
			name += " (primary)"
		}
		return []any{name, locationLabel(n.Location), n.State, n.Member, strings.Join(n.Roles, ","), orDash(n.Plan), n.Version, n.ID, n.Why}
	})
}

func newManagement(a *globalFlags) *cobra.Command {
	promote := a.mutationWithReason(command("promote NODE --reason TEXT"), mutateNamed((*client.Client).Promote))
	return group("management", promote)
}

package main

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/internal/text/textfile"
)

func newCluster(a *adminAccess) *cobra.Command {
	see := noArgument((*client.Client).Cluster)
	cmd := &cobra.Command{Use: "cluster", Short: "What a node sees of the others", Args: cobra.NoArgs, RunE: shows(a, see, writeCluster)}
	keys := &cobra.Command{Use: "keys", Short: "Gossip keys, and which nodes have them", Args: cobra.NoArgs, RunE: shows(a, see, writeKeys)}
	keys.AddCommand(
		newKeyAdd(a),
		newKeyOrder(a, "use", "Encrypt with a key that every node has"),
		newKeyOrder(a, "remove", "Take a key away from every node"),
		a.order(&cobra.Command{Use: "rotate", Short: "Add a new key, use it, and remove the others", Args: cobra.NoArgs},
			func(ctx context.Context, c *client.Client, _ []string, t api.Terms) (api.Change, error) {
				return c.ChangeKeys(ctx, api.KeyOrder{Do: "rotate"}, t)
			}),
	)
	cmd.AddCommand(keys)
	return cmd
}

func newKeyOrder(a *adminAccess, verb, short string) *cobra.Command {
	return a.order(&cobra.Command{Use: verb + " FINGERPRINT", Short: short, Args: cobra.ExactArgs(1)},
		func(ctx context.Context, c *client.Client, args []string, t api.Terms) (api.Change, error) {
			return c.ChangeKeys(ctx, api.KeyOrder{Do: verb, Fingerprint: args[0]}, t)
		})
}

func newKeyAdd(a *adminAccess) *cobra.Command {
	var file string
	cmd := a.order(&cobra.Command{Use: "add", Short: "Give every node one more key to read with", Args: cobra.NoArgs},
		func(ctx context.Context, c *client.Client, _ []string, t api.Terms) (api.Change, error) {
			o := api.KeyOrder{Do: "add"}
			if file != "" {
				var err error
				if o.Key, err = readKey(file); err != nil {
					return api.Change{}, err
				}
			}
			return c.ChangeKeys(ctx, o, t)
		})
	cmd.Flags().StringVar(&file, "file", "", "file with the key in base64; a new one is made without")
	return cmd
}

// readKey reads a gossip key: base64 of 16, 24 or 32 bytes.
func readKey(file string) ([]byte, error) {
	text, err := textfile.ReadGiven(file, maxSecret)
	if err != nil {
		return nil, fmt.Errorf("reading gossip key: %w", err)
	}
	key, err := base64.StdEncoding.DecodeString(strings.TrimSpace(string(text)))
	if n := len(key); err != nil || n != 16 && n != 24 && n != 32 {
		return nil, fmt.Errorf("gossip key %q: want base64 of 16, 24 or 32 bytes", file)
	}
	return key, nil
}

func writeCluster(w io.Writer, c *api.Cluster) {
	if !c.Enabled {
		fmt.Fprintf(w, "%s is alone: its node file has no cluster block\n", c.Name)
		return
	}
	fmt.Fprintf(w, "seen from %s (%s), label %s, trust %s, awareness %d\n", c.Name, c.Node, dash(c.Label), dash(c.Trust), c.Awareness)
	if c.Isolated {
		fmt.Fprintln(w, "ISOLATED: no contact to a majority of the locations")
	}
	tableOf(w, []any{"NODE", "ADDRESS", "STATE", "FOR", "UDP", "RTT MS", "ID"}, c.Members, func(m *api.Member) []any {
		return []any{m.Name, m.Address, m.State, age(m.Since), m.UDP, fmt.Sprintf("%.1f", m.RTTMs), m.ID}
	})
	writeKeys(w, c)
}

func writeKeys(w io.Writer, c *api.Cluster) {
	list := func(names []string) string { return dash(strings.Join(names, " ")) }
	tableOf(w, []any{"KEY", "NODES", "USED BY", "LACKING", "NOT ASKED"}, c.Keys, func(k *api.KeyUse) []any {
		return []any{k.Fingerprint, list(k.Nodes), list(k.Using), list(k.Lacking), list(k.Unknown)}
	})
}

func newNodes(a *adminAccess) *cobra.Command {
	cmd := verb("nodes", "The registered nodes", shows(a, noArgument((*client.Client).Nodes), writeNodes))
	cmd.AddCommand(a.orderSafe(&cobra.Command{
		Use: "forget NODE", Short: "Forget a node for good", Args: cobra.ExactArgs(1),
	}, orderNamed((*client.Client).ForgetNode)))
	return cmd
}

func writeNodes(w io.Writer, all *api.Nodes) {
	tableOf(w, []any{"NODE", "LOCATION", "STATE", "MEMBER", "ROLES", "PLAN", "VERSION", "ID", "WHY"}, all.Nodes, func(n *api.Node) []any {
		name := n.Name
		if n.Primary {
			name += " (primary)"
		}
		return []any{name, place(n.Location), n.State, n.Member, strings.Join(n.Roles, ","), dash(n.Plan), n.Version, n.ID, n.Why}
	})
}

func newManagement(a *adminAccess) *cobra.Command {
	cmd := &cobra.Command{Use: "management", Short: "Who writes the plan"}
	cmd.AddCommand(a.orderReasoned(&cobra.Command{
		Use: "promote NODE --reason WHY", Short: "Make another node the writer of the plan", Args: cobra.ExactArgs(1),
	}, orderNamed((*client.Client).Promote)))
	return cmd
}

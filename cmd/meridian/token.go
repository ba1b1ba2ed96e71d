package main

import (
	"io"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
)

func newToken(a *adminAccess) *cobra.Command {
	cmd := &cobra.Command{Use: "token", Short: "Bearer tokens of the admin API"}
	cmd.AddCommand(
		verb("list", "Tokens by name", shows(a, noArgument((*client.Client).Tokens), writeTokens)),
		newTokenCreate(a),
		a.order(&cobra.Command{Use: "delete NAME", Short: "Delete a token", Args: cobra.ExactArgs(1)}, orderNamed((*client.Client).DeleteToken)),
	)
	return cmd
}

func writeTokens(w io.Writer, all *api.Tokens) {
	tableOf(w, []any{"TOKEN", "ROLE", "CREATED", "BY", "EXPIRES", "NAMES"}, all.Tokens, func(t *api.Token) []any {
		return []any{t.Name, t.Role, moment(&t.Created), t.By, moment(t.Expires), dash(strings.Join(t.Names, " "))}
	})
}

func newTokenCreate(a *adminAccess) *cobra.Command {
	o := &order{}
	body := api.TokenOrder{}
	cmd := &cobra.Command{
		Use: "create NAME --role ROLE", Short: "Make a token; it is shown this once", Args: cobra.ExactArgs(1),
		Long: "Makes a token and writes it to standard output, this once; everything else goes\n" +
			"to standard error. With -o json or yaml all of it is in the document.",
		RunE: a.with(func(cmd *cobra.Command, args []string, c *client.Client) error {
			body.Name = args[0]
			made, err := c.AddToken(cmd.Context(), body, o.terms(a))
			if err != nil {
				return err
			}
			return a.showClear(cmd, made, &made.Change, made.Clear)
		}),
	}
	o.addFlags(cmd)
	cmd.Flags().StringVar(&body.Role, "role", "viewer", "viewer, operator, admin, or record: only set and delete TXT records")
	cmd.Flags().StringSliceVar(&body.Names, "names", nil, "with role record: names it may set, such as _acme-challenge.* or www.example.com, which includes all below it")
	cmd.Flags().StringVar(&body.For, "for", "", "how long it is good, such as P90D; without it, until it is deleted")
	return cmd
}

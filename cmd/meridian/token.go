package main

import (
	"context"
	"errors"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
)

func newToken(a *globalFlags) *cobra.Command {
	return group("token",
		subcommand("list", runQuery(a, noArgument((*client.Client).Tokens), writeTokens)),
		newTokenCreate(a),
		a.mutation(command("delete NAME"), mutateNamed((*client.Client).DeleteToken)),
	)
}

func writeTokens(w io.Writer, all *api.Tokens) {
	output.Table(w, []any{"TOKEN", "ROLE", "CREATED", "BY", "EXPIRES", "NAMES", "PROFILES", "ADDRESSES"}, all.Tokens, func(t *api.Token) []any {
		return []any{
			t.Name, t.Role, formatTime(&t.Created), t.By, formatTime(t.Expires), orDash(strings.Join(t.Names, " ")), orDash(strings.Join(t.Profiles, " ")),
			orDash(strings.Join(t.AllowedAddresses, " ")),
		}
	})
}

func newTokenCreate(a *globalFlags) *cobra.Command {
	body := api.TokenOrder{}
	cmd := command("create NAME --role ROLE")
	send := func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.NewToken, error) {
		body.Name = args[0]
		if cmd.Flags().Changed("profile") && len(body.Profiles) == 0 { // an unset shell variable must not lift the limit
			return api.NewToken{}, errors.New("--profile must name at least one profile")
		}
		return c.AddToken(ctx, body, t)
	}
	cmd.Flags().StringVar(&body.Role, "role", "viewer", "role of the token: viewer, operator, admin, or record (can only set and delete TXT records)")
	cmd.Flags().StringSliceVar(&body.Names, "names", nil,
		"DNS names that a token with the role \"record\" may set, with their subdomains (default: _acme-challenge.*)")
	cmd.Flags().StringSliceVar(&body.Profiles, "profile", nil, "limit the token to these profiles, and to the APIs, backends and secrets that only they use")
	cmd.Flags().StringSliceVar(&body.AllowedAddresses, "allow-address", nil, "with --profile, destinations that the token may add: IP, CIDR, NAME, *.SUFFIX, or NAMESPACE/NAME or NAMESPACE/* for Kubernetes, each with an optional :PORT")
	cmd.Flags().StringVar(&body.For, "for", "", "lifetime of the token, such as 90d (default: no expiry)")
	return generating(a, cmd, send, func(t *api.NewToken) string { return t.Clear })
}

package main

import (
	"context"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
)

func newCertificate(a *globalFlags) *cobra.Command {
	return group("certificate",
		subcommand("list", runQuery(a, noArgument((*client.Client).Certificates), writeCertificates)),
		subcommand("show HOST", runQuery(a, firstArgument((*client.Client).Certificate), writeCertificate)),
		a.mutation(command("renew HOST"), mutateNamed((*client.Client).RenewCertificate)),
		newCertificateRevoke(a),
		newChallenge(a),
	)
}

func newCertificateRevoke(a *globalFlags) *cobra.Command {
	var r api.Revocation
	cmd := a.mutation(command("revoke HOST"), func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
		if _, err := api.RevocationCode(r.ReasonCode); err != nil {
			return api.Change{}, err
		}
		return c.RevokeCertificate(ctx, args[0], r, t)
	})
	cmd.PreRun = func(cmd *cobra.Command, _ []string) {
		// Other ACME clients take the reason code in --reason. Accept it there too, so that the
		// certificate is not revoked as "unspecified" by mistake.
		if reason := cmd.Flag("reason").Value.String(); !cmd.Flag("reason-code").Changed && slices.Contains(api.RevocationReasons(), reason) {
			r.ReasonCode = reason
		}
	}
	cmd.Flags().StringVar(&r.ReasonCode, "reason-code", "unspecified", "revocation reason to send to the certificate authority: "+strings.Join(api.RevocationReasons(), ", "))
	cmd.Flags().StringVar(&r.Serial, "serial", "", "revoke only if the current certificate has this hexadecimal serial number")
	_ = cmd.RegisterFlagCompletionFunc("reason-code", cobra.FixedCompletions(api.RevocationReasons(), cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

func writeCertificates(w io.Writer, all *api.Certificates) {
	output.Table(w, []any{"HOST", "STATE", "EXPIRES", "RENEWAL", "SOURCE", "NODE", "DETAIL"}, all.Certificates, func(c *api.Certificate) []any {
		return []any{c.Host, c.State, formatTime(c.NotAfter), formatTime(c.Renewal), c.Source, orDash(c.Node), orDash(c.Error)}
	})
}

func writeCertificate(w io.Writer, c *api.Certificate) {
	output.Line(w, "%s: %s", c.Host, c.State)
	if c.NotAfter != nil {
		output.Line(w, "valid from %s to %s, issued by %s, serial number %s", formatTime(c.NotBefore), formatTime(c.NotAfter), orDash(c.Issuer), orDash(c.Serial))
	}
	if c.Renewal != nil {
		output.Line(w, "renewal is due at %s, from %s", formatTime(c.Renewal), c.Directory)
	}
	lineIfSet(w, "ordered by %s", c.Node)
	lineIfSet(w, "add this record to the host's DNS zone: %s", c.Alias)
	if c.Error != "" {
		output.Line(w, "%s failed, next retry at %s: %s", api.Counted(c.Attempts, "attempt"), formatTime(c.Retry), c.Error)
	}
}

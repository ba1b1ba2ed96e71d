package main

import (
	"context"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
)

func newCertificate(a *adminAccess) *cobra.Command {
	cmd := &cobra.Command{Use: "certificate", Short: "Certificates that gateways present, and their renewal"}
	cmd.AddCommand(
		verb("list", "All certificates: how long they are valid, and what is missing", shows(a, noArgument((*client.Client).Certificates), writeCertificates)),
		verb("show HOST", "One certificate", shows(a, firstArgument((*client.Client).Certificate), writeCertificate)),
		a.order(&cobra.Command{
			Use: "renew HOST", Short: "Order a new certificate now", Args: cobra.ExactArgs(1),
			Long: "Has the certificate for a host ordered now, as after a failure whose cause is gone,\n" +
				"or when its key may be known to others. The old one stays in use until the new one\n" +
				"is there.",
		}, orderNamed((*client.Client).RenewCertificate)),
		newCertificateRevoke(a),
	)
	return cmd
}

func newCertificateRevoke(a *adminAccess) *cobra.Command {
	var r api.Revocation
	cmd := a.order(&cobra.Command{
		Use: "revoke HOST", Short: "Revoke a certificate and order a replacement", Args: cobra.ExactArgs(1),
		Long: "Asks the issuing authority to revoke the current certificate for HOST, then orders a\n" +
			"replacement with a new key. Gateways present the revoked certificate until the\n" +
			"replacement is issued. A revocation cannot be undone.",
		Example: "  meridian certificate revoke www.example.com --reason-code keyCompromise",
	}, func(ctx context.Context, c *client.Client, args []string, t api.Terms) (api.Change, error) {
		if _, err := api.RevocationCode(r.ReasonCode); err != nil {
			return api.Change{}, err
		}
		return c.RevokeCertificate(ctx, args[0], r, t)
	})
	cmd.PreRun = func(cmd *cobra.Command, _ []string) {
		// Other ACME clients take the code in --reason, so that must not revoke as unspecified.
		if reason := cmd.Flag("reason").Value.String(); !cmd.Flag("reason-code").Changed && slices.Contains(api.RevocationReasons(), reason) {
			r.ReasonCode = reason
		}
	}
	cmd.Flags().StringVar(&r.ReasonCode, "reason-code", "unspecified", "revocation reason sent to the authority: "+strings.Join(api.RevocationReasons(), ", "))
	cmd.Flags().StringVar(&r.Serial, "serial", "", "revoke only if the current certificate has this hexadecimal serial number")
	_ = cmd.RegisterFlagCompletionFunc("reason-code", cobra.FixedCompletions(api.RevocationReasons(), cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

func writeCertificates(w io.Writer, all *api.Certificates) {
	tableOf(w, []any{"HOST", "STATE", "EXPIRES", "RENEWAL", "SOURCE", "NODE", "DETAIL"}, all.Certificates, func(c *api.Certificate) []any {
		return []any{c.Host, c.State, moment(c.NotAfter), moment(c.Renewal), c.Source, dash(c.Node), dash(c.Error)}
	})
}

func writeCertificate(w io.Writer, c *api.Certificate) {
	say(w, "%s: %s", c.Host, c.State)
	if c.NotAfter != nil {
		say(w, "valid from %s to %s, given by %s, serial number %s", moment(c.NotBefore), moment(c.NotAfter), dash(c.Issuer), dash(c.Serial))
	}
	if c.Renewal != nil {
		say(w, "renewed from %s on, at %s", moment(c.Renewal), c.Directory)
	}
	if c.Node != "" {
		say(w, "ordered by %s", c.Node)
	}
	if c.Alias != "" {
		say(w, "its zone needs this record: %s", c.Alias)
	}
	if c.Error != "" {
		say(w, "%s failed, next try %s: %s", api.Counted(c.Attempts, "attempt"), moment(c.Retry), c.Error)
	}
}

package main

import (
	"io"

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
	)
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

package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
	"meridian/internal/text/textfile"
)

const maxDNSSECKeyFile = 16 << 10

func newDNSSEC(a *globalFlags) *cobra.Command {
	return group("dnssec",
		subcommand("status", runQuery(a, noArgument((*client.Client).DNSSEC), writeDNSSEC)),
		&cobra.Command{Use: "ds [ZONE]", Args: cobra.MaximumNArgs(1), RunE: runQuery(a, fetchDS, func(w io.Writer, lines *api.List[string]) {
			fmt.Fprintln(w, strings.Join(*lines, "\n"))
		})},
		a.guardedMutation(command("rollover [ZONE]"), mutateNamed((*client.Client).StartRollover)),
		a.guardedMutation(&cobra.Command{Use: "import FILE...", Args: cobra.MinimumNArgs(1)}, importDNSSECKeys),
		a.guardedMutation(command("cancel [ZONE]"), mutateNamed((*client.Client).CancelRollover)),
		newConfirmDS(a),
	)
}

func newConfirmDS(a *globalFlags) *cobra.Command {
	var body api.DSConfirmation
	cmd := command("confirm-ds [ZONE]")
	cmd.Flags().IntVar(&body.Key, "key", 0, "tag of the only key for which the parent has a DS record")
	cmd.Flags().IntVar(&body.TTL, "ttl", 0, "TTL of the parent's DS records in seconds (default: dnssec.cacheTime, or else two days)")
	cmd.Flags().BoolVar(&body.Absent, "absent", false, "confirm that neither the parent nor any cache has a DS record")
	return a.mutationWithReason(cmd, func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
		body.Zone = cmp.Or(args...)
		return c.ConfirmDS(ctx, body, t)
	})
}

// fetchDS returns the DS records of the zone in args, or of the service's zone.
func fetchDS(ctx context.Context, c *client.Client, args []string) (api.List[string], error) {
	status, err := c.DNSSEC(ctx)
	if err != nil {
		return nil, err
	}
	for _, z := range status.Zones {
		switch {
		case len(args) > 0 && !strings.EqualFold(z.Zone, strings.TrimSuffix(args[0], ".")+"."):
		case len(z.DS) > 0:
			return z.DS, nil
		default:
			return nil, fmt.Errorf("no DS record is safe to publish for %s (%s): %s", z.Zone, z.State, cmp.Or(z.Waiting, "set dnssec.enabled: true in the service document, and check that dnssec.zones does not override it"))
		}
	}
	return nil, fmt.Errorf("%q is not a zone of this service; list the zones with meridian dnssec status", cmp.Or(args...))
}

// importDNSSECKeys sends the keys in args, each of which names either file of a key.
func importDNSSECKeys(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
	var keys []api.DNSSECKeyFiles
	seen := map[string]bool{}
	for _, name := range args {
		base := strings.TrimSuffix(strings.TrimSuffix(name, ".key"), ".private")
		if seen[base] {
			continue
		}
		seen[base] = true
		public, err := textfile.Read(base+".key", maxDNSSECKeyFile)
		if err != nil {
			return api.Change{}, fmt.Errorf("reading the public key: %w", err)
		}
		private, err := textfile.Read(base+".private", maxDNSSECKeyFile)
		if err != nil {
			return api.Change{}, fmt.Errorf("reading the private key: %w", err)
		}
		keys = append(keys, api.DNSSECKeyFiles{Public: string(public), Private: private})
	}
	if len(keys) > 2 {
		return api.Change{}, fmt.Errorf("%d keys were given; import one combined signing key, or the active KSK and ZSK", len(keys))
	}
	return c.ImportKeys(ctx, keys, t)
}

func writeDNSSEC(w io.Writer, status *api.DNSSEC) {
	for i, z := range status.Zones {
		if i > 0 {
			fmt.Fprintln(w)
		}
		output.Line(w, "%s: %s", strings.TrimSuffix(z.Zone, "."), z.State)
		lineIfSet(w, "%s", z.Waiting)
		if len(z.Keys) > 0 {
			header := []any{"KEY", "ALGORITHM", "ROLE", "STATE", "CREATED"}
			output.Table(w, header, z.Keys, func(k *api.DNSSECKey) []any {
				return []any{fmt.Sprint(k.Tag), k.Algorithm, k.Role, k.State, formatTime(&k.Created)}
			})
		}
		for _, k := range z.DeletedKeys {
			output.Line(w, "Deleted key %d is kept until %s", k.Tag, formatTime(&k.KeptUntil))
		}
		output.Lines(w, "DS in the parent zone: ", z.ParentDS)
	}
}

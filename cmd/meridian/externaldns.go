package main

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"meridian/admin/client"
	"meridian/cmd/meridian/externaldns"
)

type externalDNSFlags struct {
	externaldns.Options
	listen, statusListen string
}

func newExternalDNS(a *globalFlags) *cobra.Command {
	var f externalDNSFlags
	cmd := subcommand("external-dns", a.withClient(f.run))
	flags := cmd.Flags()
	flags.StringVar(&f.Location, "location", "", "location of this Kubernetes cluster (required)")
	flags.StringVar(&f.Cluster, "cluster", "",
		"name that marks this provider's endpoints; no two providers may share it (required)")
	flags.StringSliceVar(&f.Zones, "extra-zone", nil, "zone of the plan to manage in addition to the main zone (repeatable)")
	flags.StringArrayVar(&f.Defaults, "default", nil,
		"value for resources without that annotation, such as health-protocol=HTTPS (repeatable)")
	flags.IntVar(&f.MaxTTL, "max-ttl", 300, "largest TTL that an annotation can set, in seconds")
	flags.StringVar(&f.listen, "listen", "127.0.0.1:8888", "loopback address for the requests of ExternalDNS")
	flags.StringVar(&f.statusListen, "status-listen", ":8080", "address for /healthz and /metrics")
	return cmd
}

func (f *externalDNSFlags) run(cmd *cobra.Command, _ []string, c *client.Client) error {
	if f.Location == "" {
		return errors.New("--location is required; meridian location list shows the locations")
	}
	if f.Cluster == "" {
		return errors.New("--cluster is required; choose a name that no other provider uses, such as that of the cluster")
	}
	if address, _ := netip.ParseAddrPort(f.listen); !address.Addr().IsLoopback() {
		return fmt.Errorf("--listen: %q must be a loopback IP address and a port, because the webhook has no authentication",
			f.listen)
	}
	f.Client, f.Logger = c, slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), nil))
	provider, err := externaldns.New(f.Options)
	if err != nil {
		return err
	}
	ctx, cancel := signal.NotifyContext(cmd.Context(), syscall.SIGINT, syscall.SIGTERM)
	defer cancel()
	webhook, err := new(net.ListenConfig).Listen(ctx, "tcp", f.listen)
	if err != nil {
		return fmt.Errorf("--listen: %w", err)
	}
	defer webhook.Close()
	status, err := new(net.ListenConfig).Listen(ctx, "tcp", f.statusListen)
	if err != nil {
		return fmt.Errorf("--status-listen: %w", err)
	}
	f.Logger.Info("provider started", "webhook", webhook.Addr(), "status", status.Addr(), "location", f.Location)
	return provider.Serve(ctx, webhook, status)
}

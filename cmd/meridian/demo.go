package main

import (
	"context"
	"errors"
	"io"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"meridian/cmd/meridian/daemon"
	"meridian/cmd/meridian/demo"
)

// tourPause gives the user time to read each step of the tour.
const tourPause = 4 * time.Second

func newDemo() *cobra.Command {
	o := demo.Options{}
	tour := false
	cmd := subcommand("demo", func(cmd *cobra.Command, _ []string) error {
		o.Out = cmd.OutOrStdout()
		return runDemo(cmd.Context(), o, tour)
	})
	cmd.Flags().BoolVar(&tour, "tour", false, "run through all scenarios automatically, then exit")
	cmd.Flags().IntVar(&o.GatewayPort, "gateway-port", demo.DefaultGatewayPort, "port of the gateways; 0 picks a free port")
	cmd.Flags().IntVar(&o.AdminPort, "admin-port", demo.DefaultAdminPort, "port of the admin APIs; 0 picks a free port")
	cmd.PersistentFlags().IntVar(&o.DNSPort, "dns-port", demo.DefaultDNSPort, "DNS port of the demo's nodes, also used by load, start and stop; 0 picks a free port for a new demo")
	cmd.AddCommand(
		newDemoAction("stop", &o),
		newDemoAction("start", &o),
		newDemoAction("load", &o),
	)
	return cmd
}

func newDemoAction(action string, o *demo.Options) *cobra.Command {
	return subcommand(action+" LOCATION", func(cmd *cobra.Command, args []string) error {
		return demo.Command(cmd.Context(), o.Runtime, o.DNSPort, action, args[0], cmd.OutOrStdout())
	})
}

// runDemo runs the demo until it is interrupted, or until the tour ends.
func runDemo(ctx context.Context, o demo.Options, tour bool) (err error) {
	ctx, cancel := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM)
	defer cancel()
	start := time.Now()
	if tour {
		o.Pause = tourPause
	}
	d, err := demo.New(o)
	if err != nil {
		return err
	}
	defer func() {
		bounded, done := context.WithTimeout(context.Background(), daemon.ShutdownTimeout)
		defer done()
		err = errors.Join(err, d.Shutdown(bounded))
	}()
	if err := d.Start(ctx); err != nil {
		return ignoreInterrupt(ctx, err)
	}
	return ignoreInterrupt(ctx, presentDemo(ctx, d, o.Out, start, tour))
}

// presentDemo runs the tour, or prints suggestions and waits until ctx is canceled.
func presentDemo(ctx context.Context, d *demo.Demo, w io.Writer, start time.Time, tour bool) error {
	if tour {
		d.Ready(w, start)
		return d.Tour(ctx)
	}
	d.Guide(w)
	d.Ready(w, start)
	<-ctx.Done()
	return nil
}

// ignoreInterrupt returns nil if err was caused by the user stopping the demo.
func ignoreInterrupt(ctx context.Context, err error) error {
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

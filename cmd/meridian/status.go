package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
)

func newStatus(a *adminAccess) *cobra.Command {
	var ready bool
	readiness := judges(a, noArgument((*client.Client).Ready), writeReady, func(r *api.Ready) bool { return r.Ready })
	summary := judges(a, noArgument((*client.Client).Status), writeStatus, func(s *api.Status) bool { return s.OK })
	cmd := &cobra.Command{
		Use:   "status",
		Short: "One screen; exit 0 only if all is well",
		Args:  cobra.NoArgs,
		RunE:  either(&ready, readiness, summary),
	}
	cmd.Flags().BoolVar(&ready, "ready", false, "only whether a plan is served: exit 0 also while endpoints are down")
	return cmd
}

// writeReady writes whether the node serves, for health checks of its
// container.
func writeReady(w io.Writer, r *api.Ready) {
	lead := "not ready: "
	if r.Ready {
		fmt.Fprintln(w, "ready")
		lead = "missing: "
	}
	for _, reason := range r.Reasons {
		fmt.Fprintln(w, lead+reason)
	}
}

func writeStatus(w io.Writer, s *api.Status) {
	writeProblems(w, s)
	fmt.Fprintf(w, "node %s in %s, roles %s, version %s, up since %s\n", s.Node, cmp.Or(s.Display, s.Location), strings.Join(s.Roles, " "), s.Version, moment(&s.Started))
	fmt.Fprintf(w, "zone %s, plan %d from %s (%.12s)", s.Zone, s.Plan.Serial, s.Plan.Source, s.Plan.Hash)
	if s.Plan.Durable {
		fmt.Fprint(w, ", safe on disk")
	}
	switch {
	case s.Plan.Provision:
		fmt.Fprint(w, ", provisional: no node has written one yet")
	case s.Cluster:
		fmt.Fprintf(w, ", written by %s", s.Writer)
	}
	fmt.Fprintf(w, "\nlisteners %s\n%d queries answered, snapshot %d\n\n", strings.Join(s.Listeners, ", "), s.Queries, s.Generation)
	line := func(name string, c api.Count) []any { return []any{name, c.Total, c.Good, c.Bad, c.Off} }
	rows(w, []any{"", "TOTAL", "GOOD", "BAD", "OFF"}, [][]any{
		line("profiles", s.Profiles), line("endpoints", s.Endpoints), line("locations", s.Locations), line("targets", s.Targets),
		line("nodes", s.Nodes),
	})
	if len(s.Units) > 0 {
		fmt.Fprintln(w)
		tableOf(w, []any{"LOCATION", "UNITS", "WANTED", "WHY"}, s.Units, func(u *api.Autoscale) []any {
			return []any{place(u.Location), u.Units, u.Wanted, u.Why}
		})
	}
}

// writeProblems writes whether all is well and what is not, worst first.
func writeProblems(w io.Writer, s *api.Status) {
	switch off := slices.ContainsFunc(s.Problems, func(p api.Problem) bool { return p.Code == "switched_off" }); {
	case s.OK && off:
		fmt.Fprintln(w, "all is well, but for what is switched off:")
	case s.OK:
		fmt.Fprintln(w, "all is well")
	}
	for _, p := range s.Causes() {
		say(w, "%s: %s", p.Severity, p.Text)
	}
	fmt.Fprintln(w)
}

func newEvents(a *adminAccess) *cobra.Command {
	var follow bool
	list := shows(a, func(ctx context.Context, c *client.Client, _ []string) (api.Events, error) {
		return c.Events(ctx, "", 0)
	}, func(w io.Writer, all *api.Events) {
		for i := range all.Events {
			writeEvent(w, &all.Events[i])
		}
	})
	stream := a.with(func(cmd *cobra.Command, _ []string, c *client.Client) error {
		return c.Stream(cmd.Context(), "", func(e api.Event) error {
			return a.show(cmd.OutOrStdout(), e, func(w io.Writer) { writeEvent(w, &e) })
		})
	})
	cmd := &cobra.Command{Use: "events", Short: "What happened", Args: cobra.NoArgs, RunE: either(&follow, stream, list)}
	cmd.Flags().BoolVarP(&follow, "follow", "f", false, "go on with what happens from now on")
	return cmd
}

func writeEvent(w io.Writer, e *api.Event) {
	fmt.Fprintf(w, "%s  %-20s %s\n", e.At.Format("2006-01-02 15:04:05.000Z"), e.Kind, e.Text)
}

// either runs one function or another, depending on a flag.
func either(flag *bool, set, unset func(*cobra.Command, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if *flag {
			return set(cmd, args)
		}
		return unset(cmd, args)
	}
}

// watchInterval is the time between two updates of --watch.
const watchInterval = 2 * time.Second

// watchable adds the flag --watch to a command.
func watchable(cmd *cobra.Command) {
	show, on := cmd.RunE, false
	cmd.Flags().BoolVarP(&on, "watch", "w", false, "show it again every 2 s, until Ctrl-C")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !on {
			return show(cmd, args)
		}
		return watch(cmd.Context(), func(first bool) error {
			if terminal(cmd.OutOrStdout()) {
				fmt.Fprint(cmd.OutOrStdout(), "\x1b[H\x1b[2J") // to the top of an empty screen
			}
			err := show(cmd, args)
			if code := exitError(0); first || err == nil || errors.As(err, &code) {
				return err
			}
			report(cmd.ErrOrStderr(), err)
			return nil
		})
	}
}

// watch repeats show until ctx ends. An error of the first call is returned,
// because it is wrong usage or an unreachable node; later errors may be
// temporary.
func watch(ctx context.Context, show func(first bool) error) error {
	tick := time.NewTicker(watchInterval)
	defer tick.Stop()
	for first := true; ; first = false {
		var exit exitError
		if err := show(first); err != nil && !errors.As(err, &exit) {
			return err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
	}
}

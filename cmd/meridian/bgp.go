package main

import (
	"fmt"
	"io"
	"log/slog"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/announcer"
	"meridian/cmd/meridian/output"
)

func newBGP(a *globalFlags) *cobra.Command {
	var socket string
	announce := subcommand("announce", a.withClient(func(cmd *cobra.Command, _ []string, c *client.Client) error {
		if servers := strings.Join(a.serverList(), ","); servers != defaultServers && strings.Contains(servers, ",") {
			return fmt.Errorf("got the servers %s, but must follow one node; select it with --server", servers)
		}
		ctx, cancel := signal.NotifyContext(cmd.Context(), syscall.SIGINT, syscall.SIGTERM)
		defer cancel()
		log := slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), nil))
		announcer.Run(ctx, announcer.Options{Routes: c.ReportBGPSpeaker, Socket: socket, Logger: log})
		return nil
	}))
	announce.Flags().StringVar(&socket, "bird-socket", "/run/bird/bird.ctl", "path of BIRD's control socket")
	list := subcommand("list", runQuery(a, noArgument((*client.Client).BGPRoutes), writeBGPRoutes))
	return group("bgp", list, announce)
}

func writeBGPRoutes(w io.Writer, all *api.BGPRoutes) {
	if len(all.Routes) == 0 {
		fmt.Fprintln(w, "the node file has no BGP routes")
		return
	}
	var lines [][]any
	for _, r := range all.Routes {
		decision := "withdraw"
		if r.Announce {
			decision = "announce"
		}
		announced := "no"
		if r.SessionDown {
			r.Reason += "; the BGP session is down"
		} else if r.Enabled {
			announced = "yes"
		}
		lines = append(lines, []any{r.Name, r.Address, r.Kind, announced, decision, r.Reason})
	}
	output.Rows(w, []any{"ROUTE", "ADDRESS", "KIND", "ANNOUNCED", "DECISION", "REASON"}, lines)
}

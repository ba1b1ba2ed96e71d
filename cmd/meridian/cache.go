package main

import (
	"context"
	"errors"
	"io"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
)

func newCache(a *globalFlags) *cobra.Command {
	var p api.CachePurge
	purge := subcommand("purge", runCheck(a, func(ctx context.Context, c *client.Client, _ []string) (api.CachePurged, error) {
		return c.PurgeCache(ctx, p)
	}, writeCachePurged, func(r *api.CachePurged) bool { return r.Complete }))
	purge.Flags().BoolVar(&p.All, "all", false, "remove all responses and values")
	purge.Flags().StringVar(&p.API, "api", "", "remove the responses of the API with this `name`")
	purge.Flags().StringVar(&p.Path, "path", "", "remove the responses for this `path`, which may end in *")
	purge.Flags().StringVar(&p.Key, "key", "", "remove the cached value with this `key`")
	purge.PreRunE = func(*cobra.Command, []string) error {
		if p == (api.CachePurge{}) {
			return errors.New("specify what to purge with --api, --path, --key or --all")
		}
		return nil
	}
	return group("cache", purge)
}

func writeCachePurged(w io.Writer, r *api.CachePurged) {
	output.Table(w, []any{"NODE", "LOCATION", "REMOVED", "ERROR"}, r.Nodes, func(n *api.NodeCachePurged) []any {
		return []any{n.Node, n.Location, n.Removed, orDash(n.Error)}
	})
	if !r.Complete {
		output.Line(w, "the purge is incomplete; these gateways will apply it when the errors are resolved")
	}
}

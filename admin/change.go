package admin

import (
	"context"
	"net/http"

	"meridian/admin/api"
)

type changeInput struct {
	ID      string `path:"id" minLength:"1" maxLength:"128"`
	Wait    string `query:"wait" default:"reachable" enum:"none,reachable,all" doc:"Nodes to wait for. This also determines the value of reached"`
	Timeout string `query:"timeout" default:"0s" maxLength:"32" doc:"Maximum time to wait, from 0s to 5m"`
}

// input lets a request wait for an existing change in the same way as the request that
// made the change.
func (in *changeInput) input() *MutationParams {
	return &MutationParams{Wait: in.Wait, Timeout: in.Timeout}
}

func (r *routes) addChanges() {
	add(r, spec{
		method: http.MethodGet, path: "/v1/changes", id: "listChanges", summary: "List the changes that this node accepted or received, newest first",
		limited: filtered,
	}, func(ctx context.Context, in *limitInput) (api.Changes, error) {
		all, err := r.sources.Changes.Changes(ctx, limitBeforeFilter(ctx, in.Limit))
		all, _ = listed(all, 0, func(c *api.Change) bool { return r.seesChange(ctx, c) })
		all, page := firstPage(all, in.Limit)
		return api.Changes{Changes: all, Page: page}, err
	})
	order(r, spec{
		method: http.MethodGet, path: "/v1/changes/{id}", id: "getChange", summary: "Get a change and the nodes that have applied it",
		limited: checked,
		detail:  "Returns 200 if the requested nodes have applied the change, and 202 if some have not.",
	}, func(in *changeInput) ordered[api.Change] {
		return ordered[api.Change]{do: func(ctx context.Context, t api.ChangeOptions) (api.Change, error) {
			c, err := r.sources.Changes.Change(ctx, in.ID, api.ChangeOptions{Wait: t.Wait, Timeout: t.Timeout})
			if err == nil && !r.seesChange(ctx, &c) {
				return api.Change{}, mustBeUnrestricted(ctx, "reading the changes of others")
			}
			return c, err
		}}
	})
}

package admin

import (
	"context"
	"net/http"

	"meridian/admin/api"
)

type forgetInput struct {
	MutationParams
	ReasonInput
	ID string `path:"id" minLength:"1" maxLength:"255" doc:"ID or name of the node" example:"westus2-1"`
}

type discardInput struct {
	MutationParams
	ID   string `path:"id" minLength:"1" maxLength:"255" doc:"ID or name of the node" example:"westus2-1"`
	Body api.DiscardRequest
}

func (r *routes) addNodes() {
	nodes, cluster := r.sources.Nodes, r.sources.Cluster
	add(r, spec{
		method: http.MethodGet, path: "/v1/nodes", id: "listNodes", summary: "List registered nodes",
		detail: "A node stays registered while it is unreachable. It is removed when it leaves the cluster permanently or when an operator forgets it.",
	}, func(ctx context.Context, _ *struct{}) (api.Nodes, error) {
		all, err := nodes.Nodes(ctx)
		return api.Nodes{Nodes: all}, err
	})
	order(r, spec{
		method: http.MethodDelete, path: "/v1/nodes/{id}", id: "forgetNode", summary: "Remove a node from the cluster", role: api.Admin,
	}, func(in *forgetInput) ordered[api.Change] {
		return ordered[api.Change]{"node/" + in.ID, in.Reason, in.Bypass, withArg(nodes.ForgetNode, in.ID)}
	})
	order(r, spec{
		method: http.MethodPost, path: "/v1/nodes/{id}/discard", id: "discardNode", summary: "Discard the records of a compromised node",
		role:   api.Admin,
		detail: "Lists the records that were last changed at the node. With confirm, all nodes drop these records and never trust that node again.",
	}, func(in *discardInput) ordered[api.Discarded] {
		return ordered[api.Discarded]{"node/" + in.ID, in.Body.Reason, in.Body.Bypass, func(ctx context.Context, t api.ChangeOptions) (api.Discarded, error) {
			t.DryRun = t.DryRun || in.Body.Confirm == ""
			auditOf(ctx).DryRun = t.DryRun
			return r.sources.Discard(ctx, in.ID, in.Body.Confirm, t)
		}}
	})
	order(r, spec{
		method: http.MethodPost, path: "/v1/management/promote", id: "promoteNode", summary: "Promote a node to primary", role: api.Admin,
		detail: "Starts a new term. The previous primary does not have to be reachable, and steps down when it learns of the new term.",
	}, func(in *orderOf[api.PromoteOrder]) ordered[api.Change] {
		b := in.Body
		return ordered[api.Change]{"node/" + b.Node, b.Reason, b.Bypass, withArg(nodes.Promote, b.Node)}
	})
	add(r, spec{
		method: http.MethodGet, path: "/v1/cluster", id: "getCluster", summary: "Get this node's view of the cluster and the gossip keys",
	}, func(ctx context.Context, _ *struct{}) (api.Cluster, error) { return cluster.Cluster(ctx) })
	order(r, spec{
		method: http.MethodPost, path: "/v1/cluster/keys", id: "changeGossipKeys", summary: "Add, use, remove or rotate gossip keys on all nodes", role: api.Admin,
	}, func(in *orderOf[api.KeyOrder]) ordered[api.Change] {
		return ordered[api.Change]{"cluster/keys", in.Body.Reason, nil, func(ctx context.Context, t api.ChangeOptions) (api.Change, error) {
			if err := checkKeys(&in.Body); err != nil {
				return api.Change{}, err
			}
			adds := in.Body.Do == "add" || in.Body.Do == "rotate"
			if adds && !PrincipalOf(ctx).Expires.IsZero() { // the caller learns the key, and could join as a node
				return api.Change{}, refuseOutliving(ctx, "add a gossip key. Instead, "+api.UsePermanentCredential)
			}
			return cluster.ChangeKeys(ctx, in.Body, t)
		}}
	})
}

// checkKeys checks that a gossip key request has exactly the fields that it needs.
func checkKeys(o *api.KeyOrder) error {
	named := o.Do == "use" || o.Do == "remove"
	switch {
	case named && o.Fingerprint == "":
		return api.Errorf(api.Invalid, "fingerprint is required for %s; GET /v1/cluster lists the fingerprints", o.Do)
	case !named && o.Fingerprint != "":
		return api.Errorf(api.Invalid, "fingerprint %q: is allowed only with use and remove", o.Fingerprint)
	case o.Do != "add" && o.Key != nil:
		return api.Errorf(api.Invalid, "key is allowed only with add")
	}
	switch len(o.Key) {
	case 0, 16, 24, 32:
		return nil
	}
	return api.Errorf(api.Invalid, "the key has %d bytes, but must have 16, 24 or 32", len(o.Key))
}

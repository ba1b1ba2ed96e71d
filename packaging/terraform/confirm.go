package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/admin/client"
)

// Any node answers a read from its own copy, which may be outdated. An answer that differs from
// the state is therefore used only once it has been confirmed.

// unconfirmedError means that a node has answered, but may be outdated.
type unconfirmedError struct{ cause error }

func (e unconfirmedError) Error() string {
	return "the node that responded may be outdated, and its response cannot be confirmed: " + e.cause.Error()
}

func isUnconfirmed(err error) bool {
	_, ok := errors.AsType[unconfirmedError](err)
	return ok
}

// anyETag matches every entry that exists.
const anyETag = "*"

// primaryHas reports whether the primary's plan has an entry with an ETag. It asks with the dry run
// of an empty update, which every node passes on to the primary.
// The audit log records that dry run, so even a Terraform plan can add entries to it.
func (c *cluster) primaryHas(ctx context.Context, kind, name, etag string) (bool, error) {
	edit := api.ResourceEdit{Changes: []api.ResourceChange{{Action: api.ActionUpdate, Kind: kind, Name: name, IfMatch: etag}}}
	_, err := call(ctx, c, func(ctx context.Context) (api.Change, error) {
		change, err := c.client.EditResources(ctx, edit, api.ChangeOptions{Reason: c.options.Reason, DryRun: true})
		if client.KindOf(err) == api.Unavailable { // not retried, so that a plan does not wait for a lost primary
			err = unconfirmedError{err}
		}
		return change, err
	})
	switch {
	case err == nil:
		return true, nil
	case client.KindOf(err) == api.Precondition:
		return false, nil
	case isUnconfirmed(err):
		return false, err
	}
	return false, unconfirmedError{err}
}

// current reads an entry whose ETag in the state is known. If the entry differs from that and the
// primary does not confirm it, current returns it together with an unconfirmedError.
func (c *cluster) current(ctx context.Context, kind, name, known string) (api.Resource, error) {
	errBehind := &api.Fault{Code: api.Busy, Detail: "the primary has another version of it"} // Busy makes call try again
	found, err := call(ctx, c, func(ctx context.Context) (api.Resource, error) {
		found, err := c.resource(ctx, kind, name)
		exists := found.Value != nil
		if err != nil || exists && (found.ETag == known || known == anyETag) {
			return found, err
		}
		has, err := c.primaryHas(ctx, kind, name, cmp.Or(found.ETag, anyETag))
		if err == nil && has != exists {
			err = errBehind
		}
		return found, err
	})
	if errors.Is(err, errBehind) {
		err = unconfirmedError{err}
	}
	return found, err
}

// confirmRecords returns an unconfirmedError unless the node can be expected to have the latest
// secrets. Any node can write those, so only contact with all others shows that one does not exist.
// For a changed value, which the next apply would merely write again, a majority is enough.
func (c *cluster) confirmRecords(ctx context.Context, exists bool) error {
	s, err := call(ctx, c, c.client.Status)
	if err != nil {
		return unconfirmedError{err}
	}
	if s.Nodes.Bad > 0 && (!exists || s.Nodes.Bad >= s.Nodes.Good) {
		return unconfirmedError{fmt.Errorf("node %s cannot reach %s", s.Node, api.Counted(s.Nodes.Bad, "node"))}
	}
	return unconfirmedBy(&s, "no_plan", "records_incomplete", "node_not_ready")
}

// confirmPlan returns an unconfirmedError if the node reports that it may not have the latest plan.
func (c *cluster) confirmPlan(ctx context.Context) error {
	s, err := call(ctx, c, c.client.Status)
	if err != nil {
		return unconfirmedError{err}
	}
	return unconfirmedBy(&s, "writer_unreachable", "plan_provisional", "plan_outdated", "node_not_ready")
}

// unconfirmedBy returns an unconfirmedError if the node itself has a problem with one of the codes.
func unconfirmedBy(s *api.Status, codes ...string) error {
	for _, p := range s.Problems {
		otherNode := strings.HasPrefix(p.Subject, "node/") && p.Subject != "node/"+s.Node
		if slices.Contains(codes, p.Code) && !otherNode {
			return unconfirmedError{errors.New(p.Text)}
		}
	}
	return nil
}

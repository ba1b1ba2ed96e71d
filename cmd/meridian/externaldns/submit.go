package externaldns

import (
	"context"
	"maps"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/admin/client"
)

const batchSize = 100 // profiles in one plan

// edit is the change of one host name.
type edit struct {
	service
	current api.Resource // the zero value if the profile does not exist
	next    object       // nil deletes the profile
	found   problems
}

// rejection is a change that was invalid, not permitted, or held by a safety check.
type rejection struct {
	profile     object
	reason, why string
	retryAt     time.Time
}

// newRejection schedules the next attempt. A held deletion is retried after an hour, and any other change after
// a minute.
func newRejection(e *edit, why error) rejection {
	if e.next == nil && client.KindOf(why) == api.Conflict {
		// The safety check waits for an hour without queries, and each attempt causes an event.
		return rejection{nil, reasonHeld, why.Error(), time.Now().Add(time.Hour)}
	}
	return rejection{e.next, reasonRejected, why.Error(), time.Now().Add(time.Minute)}
}

func (e *edit) change(s *snapshot) api.ResourceChange {
	c := api.ResourceChange{
		Action: api.ActionPut, Kind: "profile", Name: s.profileName(e.host), IfMatch: e.current.ETag, Value: e.next,
	}
	if e.current.Value == nil {
		c.Action = api.ActionCreate
	} else if e.next == nil {
		c.Action = api.ActionDelete
	}
	return c
}

// submit sends the edits. Those that are likely to be rejected come last, so that they cannot use up the time.
func (p *Provider) submit(ctx context.Context, s *snapshot, edits []*edit) error {
	var updates, deletions, retries []*edit
	repeated := map[string]bool{}
	for _, e := range edits {
		switch last, known := p.rejected[e.host]; {
		case sameJSON(e.current.Value, e.next):
		case known && sameJSON(last.profile, e.next):
			repeated[e.host], e.found[last.reason] = true, last.why
			if time.Now().After(last.retryAt) {
				retries = append(retries, e)
			}
		case e.next == nil:
			deletions = append(deletions, e)
		default:
			updates = append(updates, e)
		}
	}
	maps.DeleteFunc(p.rejected, func(host string, _ rejection) bool { return !repeated[host] })
	slices.SortFunc(retries, func(a, b *edit) int { return p.rejected[a.host].retryAt.Compare(p.rejected[b.host].retryAt) })
	batches := slices.Collect(slices.Chunk(updates, batchSize))
	batches = slices.AppendSeq(batches, slices.Chunk(deletions, batchSize))
	for _, batch := range slices.AppendSeq(batches, slices.Chunk(retries, 1)) {
		if err := p.submitBatch(ctx, s, batch); err != nil {
			return err
		}
	}
	return nil
}

// submitBatch sends edits together. If they are rejected, it halves them until it has found the cause.
func (p *Provider) submitBatch(ctx context.Context, s *snapshot, batch []*edit) error {
	err := p.send(ctx, s, batch)
	switch {
	case !isRejection(err):
		return err
	case len(batch) == 1:
		return p.handleRejection(ctx, s, batch[0], err)
	}
	if err := p.submitBatch(ctx, s, batch[:len(batch)/2]); err != nil {
		return err
	}
	return p.submitBatch(ctx, s, batch[len(batch)/2:])
}

// handleRejection tries to replace only the existing targets, so that no old address stays in DNS.
func (p *Provider) handleRejection(ctx context.Context, s *snapshot, e *edit, why error) error {
	plain := *e
	plain.settings, plain.noGrowth = nil, true
	plain.next = s.desired(e.current.Value, plain.service, problems{})
	if !sameJSON(plain.next, e.current.Value) && !sameJSON(plain.next, e.next) {
		if err := p.send(ctx, s, []*edit{&plain}); err != nil && !isRejection(err) {
			return err
		}
	}
	r := newRejection(e, why)
	p.rejected[e.host], e.found[r.reason] = r, r.why
	p.reporter.set(e.host, e.found)
	return nil
}

func (p *Provider) send(ctx context.Context, s *snapshot, batch []*edit) error {
	var request api.ResourceEdit
	for _, e := range batch {
		request.Changes = append(request.Changes, e.change(s))
	}
	options := api.ChangeOptions{Reason: api.ExternalDNSReason + s.cluster, Timeout: 3 * time.Second}
	if _, err := p.options.Client.EditResources(ctx, request, options); err != nil {
		return err
	}
	for _, e := range batch {
		delete(e.found, p.rejected[e.host].reason)
		delete(p.rejected, e.host)
		p.writes.record(s.owner, e, time.Now())
		p.reporter.countChange(e.host, targetsOf(s.endpoints(e.next)))
	}
	return nil
}

func isRejection(err error) bool {
	return slices.Contains([]api.Kind{api.Invalid, api.Conflict, api.NotPermitted, api.TooLarge}, client.KindOf(err))
}

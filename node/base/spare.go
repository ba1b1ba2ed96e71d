package base

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"meridian/admin/api"
	"meridian/internal/storage/store"
)

// retryPart is how often a missing part is tried again.
const retryPart = time.Second

// Part is something that a node which has served before can start without.
type Part struct {
	Code    string       // of the problem in status; empty: part_missing
	Subject string       // of that problem
	Without string       // the consequence while it is missing
	Get     func() error // makes the part; called until it succeeds
}

// served reports whether this node has had a plan, whatever is left of it.
func (b *Base) served() bool {
	_, err := b.Disk.Load(PlanBlob)
	var lost *store.LostError
	return err == nil || errors.As(err, &lost)
}

// Spare gets a part of the node. A node that has served before starts without a
// part that fails, because the answers it can still give matter more. Log,
// status and events report the missing part, and it is retried until it
// succeeds. At a first start, with an operator present, the error is returned.
func (b *Base) Spare(p Part) error {
	err := p.Get()
	if err == nil || !b.HadPlan {
		return err
	}
	b.lack(p, "it is tried again every second", err)
	b.Spawn(func() { b.getLater(p, err) })
	return nil
}

// Forgo is Spare for a part that is not retried: it needs a restart.
func (b *Base) Forgo(subject, without string, err error) error {
	if err == nil || !b.HadPlan {
		return err
	}
	b.lack(Part{Subject: subject, Without: without}, "then start the node again", err)
	return nil
}

// lack reports a missing part in log, events and status.
func (b *Base) lack(p Part, next string, err error) {
	p.Code = cmp.Or(p.Code, "part_missing")
	b.Log.Error("part failed to start", "part", p.Subject, "consequence", p.Without, "error", err)
	b.Journal.Event(p.Code, p.Subject, "%s: %v", p.Without, err)
	b.Problems.Put(api.Problem{
		Severity: "critical", Code: p.Code, Subject: p.Subject, Since: api.Instant(b.Started),
		Text: fmt.Sprintf("%s: %v; %s", p.Without, err, next),
	})
}

// getLater tries to get a part until it is there or the node stops.
func (b *Base) getLater(p Part, last error) {
	ticker := time.NewTicker(retryPart)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-b.Running().Done():
			return
		}
		switch err := p.Get(); {
		case err == nil:
			b.Problems.Drop(p.Subject)
			b.Log.Info("part recovered", "part", p.Subject)
			b.Journal.Event("part_found", p.Subject, "%s is there again", p.Subject)
			return
		case err.Error() != last.Error():
			b.lack(p, "it is tried again every second", err)
			last = err
		}
	}
}

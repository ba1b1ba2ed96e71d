package drillrunner

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"meridian/internal/storage/segmentlog"
	"meridian/node/base/history"
)

// exchangeReports stores the better reports that the history has, and adds those that it lacks.
// If pull is set, it first asks the other nodes for their latest records.
func (d *Runner) exchangeReports(ctx context.Context, pull bool) {
	_, err := history.Detach(ctx, d.exchanging, func() (none struct{}, _ error) {
		if pull {
			d.opts.Refresh(ctx, history.Drills, time.Time{}, time.Time{})
		}
		d.readHistory()
		d.shareReports()
		return none, nil
	})
	if err != nil && ctx.Err() == nil {
		d.opts.Logger.Warn("drill reports not exchanged", "error", err)
	}
}

// awaitExchange waits for the work that exchangeReports has left behind. It gives up on a stalled disk.
func (d *Runner) awaitExchange(context.Context) error {
	select {
	case d.exchanging <- struct{}{}:
	case <-time.After(time.Second):
	}
	return nil
}

// readHistory stores the reports in the segments that are new or have grown.
func (d *Runner) readHistory() {
	log := d.opts.History.Log(history.Drills)
	for _, s := range slices.Backward(log.Segments(time.Time{}, time.Time{})) {
		d.mu.Lock()
		unread := !d.read[s] && d.hasRoomFor(time.UnixMicro(s.End))
		d.read[s] = true
		d.mu.Unlock()
		if !unread {
			continue
		}
		records, err := log.Read(s.ID)
		if err != nil { // the history fetches a damaged segment again
			d.mu.Lock()
			delete(d.read, s)
			d.mu.Unlock()
			continue
		}
		for _, data := range records {
			d.opts.State.LogSaveError("drill report", d.storeIfBetter(data, true))
		}
	}
}

// reread makes readHistory look again for the reports of a drill. The caller must hold d.mu.
func (d *Runner) reread(r *drillRun) {
	maps.DeleteFunc(d.read, func(s segmentlog.Segment, _ bool) bool { return time.UnixMicro(s.End).After(r.Began) })
}

// shareReports appends the stored reports that were not found in the history: those that this node has built, and
// after a start also those from a backup or an earlier release.
func (d *Runner) shareReports() {
	d.mu.Lock()
	unshared := slices.DeleteFunc(slices.Clone(d.runs), func(r *drillRun) bool { return r.Summary == nil || r.shared })
	for _, r := range unshared {
		r.shared = true
	}
	d.mu.Unlock()
	for _, r := range unshared {
		if data, _, err := d.storedReport(r); err == nil {
			d.opts.History.Append(history.Drills, time.Now(), func(bool) any { return json.RawMessage(data) })
		}
	}
}

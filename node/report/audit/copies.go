package audit

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"meridian/admin"
	"meridian/admin/api"
	"meridian/internal/backoff"
	"meridian/internal/storage/segmentlog"
	"meridian/node/base/history"
	"meridian/node/base/lifecycle"
)

const (
	maxBackfill   = 100_000 // newest entries that are copied from the files, so that one log cannot fill the stream
	backfillBatch = 100     // entries that may be queued before a new one
	maxQueries    = 2
	diskTimeout   = 4 * time.Second

	// The pause after a comparison is pauseFactor times its duration, within these limits.
	pauseFactor        = 1000
	minPause, maxPause = 10 * time.Second, time.Hour
)

// Replicator exchanges the history with other nodes; see history.Replicator.
type Replicator interface {
	DeliverAudit(ctx context.Context)
	Pull(ctx context.Context, name history.Stream, since, until time.Time) (failed []string)
}

// Options are the parameters of New.
type Options struct {
	Node       string
	Chain      string          // this node's identity
	Log        *admin.AuditLog // nil if this node has none
	Store      *history.Store
	Replicator Replicator
	States     func() map[string]string // returns a new map from node names to api.AuditNode states
	Group      *lifecycle.Group
	Logger     *slog.Logger
}

// Copies writes and reads the copies of the audit logs. It is safe for concurrent use.
type Copies struct {
	opts    Options
	index   *index
	queries chan struct{} // a semaphore
	probes  chan struct{} // a semaphore for checkDisk
}

// record is the stored form of a line, or of a fault that a node has found in its files.
type record struct {
	Chain string               `json:"chain"`
	Line  string               `json:"line,omitempty"`
	Fault *api.AuditChainFault `json:"fault,omitempty"`
}

// New returns Copies that receive the new entries of o.Log.
func New(o Options) *Copies {
	c := &Copies{
		opts: o, index: &index{log: o.Store.Log(history.Audit), cached: map[segmentlog.ID]*summary{}},
		queries: make(chan struct{}, maxQueries), probes: make(chan struct{}, 1),
	}
	if o.Log != nil {
		o.Log.CopyTo(c)
	}
	return c
}

// Copy implements admin.AuditCopier.
func (c *Copies) Copy(line []byte) { c.add(record{Line: string(line)}) }

// Await implements admin.AuditCopier.
func (c *Copies) Await() { c.opts.Replicator.DeliverAudit(c.opts.Group.Context()) }

func (c *Copies) add(r record) {
	r.Chain = c.opts.Chain
	c.opts.Store.Append(history.Audit, time.Now(), func(bool) any { return r })
}

// Start starts the periodic comparison. The Store must have been started.
func (c *Copies) Start() {
	if c.opts.Log == nil {
		return
	}
	ctx, slot := c.opts.Group.Context(), make(chan struct{}, 1)
	c.opts.Group.Go(func() {
		for ctx.Err() == nil {
			began := time.Now()
			_, err := history.Detach(ctx, slot, func() (struct{}, error) { return struct{}{}, c.compare(ctx) })
			if err != nil && ctx.Err() == nil {
				c.opts.Logger.Warn("audit log not compared with its copy", "error", err)
			}
			backoff.Sleep(ctx.Done(), min(max(pauseFactor*time.Since(began), minPause), maxPause))
		}
		select {
		case slot <- struct{}{}: // the last comparison has ended
		case <-time.After(time.Second):
		}
	})
}

// compare copies the entries that the history lacks, and verifies the files against the copy.
// A fault is stored with the copies, so it stays in the view even if the files are repaired.
func (c *Copies) compare(ctx context.Context) error {
	last := c.opts.Log.Head().Seq
	c.opts.Store.Flush(ctx)
	summaries, err := c.index.summaries(ctx, c.opts.Node)
	if err != nil {
		return err
	}
	if last == 0 && len(summaries) == 0 || !c.index.log.Writable() { // a full disk would cause endless repeats
		return nil
	}
	copied := chainsOf(summaries).of(chainKey{c.opts.Node, c.opts.Chain})
	if err := c.backfill(ctx, copied, last); err != nil || copied.reported {
		return err
	}
	report, err := c.opts.Log.Verify(copied.verify().Head)
	if bad := report.Bad; bad != nil {
		c.opts.Logger.Error("audit log failed verification", "file", bad.File, "seq", bad.Seq, "fault", bad.Text)
		text := fmt.Sprintf("in the node's own files, %s", bad.Text)
		c.add(record{Fault: &api.AuditChainFault{Seq: bad.Seq, What: bad.What, Text: text}})
	}
	return err
}

// backfill copies the missing entries up to last, except those that are too old to be kept.
func (c *Copies) backfill(ctx context.Context, copied *chain, last uint64) error {
	horizon := c.opts.Store.Horizon(history.Audit, time.Now())
	recent, added := false, 0
	return c.opts.Log.Scan(last-min(last, maxBackfill)+1, last, func(e *api.AuditEntry, line []byte) error {
		recent = recent || e.At.After(horizon) // a wrong clock must not leave a gap
		if recent && !copied.contains(e) {
			c.Copy(line)
			if added++; added%backfillBatch == 0 {
				c.opts.Store.Flush(ctx)
			}
		}
		return ctx.Err()
	})
}

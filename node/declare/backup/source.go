package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/internal/backoff"
	"meridian/internal/storage/store"
	"meridian/node/base/planhead"
	"meridian/node/base/replica"
	"meridian/node/declare/plans"
)

// Options are the parameters of New. All are required.
type Options struct {
	Node    string // name of this node
	Release string
	Joins   bool // whether the node file names other nodes

	Records *replica.Set
	Plan    func() (plans.Snapshot, error)
	Disk    *store.Store
	Files   []string // patterns of the state files to copy
}

// Source takes backups of a running node.
type Source struct{ o Options }

// New returns a Source.
func New(o Options) *Source { return &Source{o} }

const (
	// refreshTimeout limits the time to fetch recent changes from the other nodes.
	refreshTimeout = 5 * time.Second
	// planGrace is how long a backup waits for this node to apply the newest plan.
	planGrace = 2 * time.Second
	// retryPause is the time between two attempts to capture the state.
	retryPause = 100 * time.Millisecond
)

// Backup captures the state, and returns a function that writes it as an archive.
func (s *Source) Backup(ctx context.Context) (write func(io.Writer) error, err error) {
	refresh, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	missing := s.o.Records.RefreshStored(refresh)
	complete := s.o.Records.Complete() || !s.o.Joins && len(missing) == 0
	plan, records, err := s.capture(ctx)
	if err != nil {
		return nil, err
	}
	b := api.Backup{Node: s.o.Node, Release: s.o.Release, At: time.Now().UTC(), Plan: planhead.ShowVersion(plan.Head.Version())}
	if !complete {
		b.Warnings = append(b.Warnings, fmt.Sprintf("node %s has not fetched all records from the other nodes yet", s.o.Node))
	}
	if plan.Outdated != "" {
		b.Warnings = append(b.Warnings, plan.Outdated)
	}
	b.Incomplete = len(b.Warnings) > 0
	if len(missing) > 0 {
		b.Warnings = append(b.Warnings, "recent changes may be missing, because these nodes did not respond: "+strings.Join(missing, ", "))
	}
	files := s.readableFiles(&b)
	m := manifest{Format: formatName, Version: formatVersion, Summary: b, Records: records}
	return func(w io.Writer) error { return s.write(newWriter(w), &m, &plan, files) }, nil
}

// capture returns a plan, and records that were read while it was active. They therefore
// include the secrets and keys that it uses.
func (s *Source) capture(ctx context.Context) (plan plans.Snapshot, records replica.Snapshot, err error) {
	for start := time.Now(); ; {
		if plan, err = s.o.Plan(); err != nil {
			return plan, records, err
		}
		if plan.Outdated == "" || time.Since(start) > planGrace {
			records = s.o.Records.Snapshot()
			if after, err := s.o.Plan(); err != nil || after.Head.Version() == plan.Head.Version() {
				return plan, records, err
			}
		}
		if !backoff.Sleep(ctx.Done(), retryPause) {
			return plan, records, ctx.Err()
		}
	}
}

// readableFiles lists the state files to copy, and adds warnings about the others to b. A
// failing disk must not prevent a backup of what is in memory.
func (s *Source) readableFiles(b *api.Backup) (files []string) {
	if err := s.o.Disk.Failed(); errors.Is(err, store.ErrStalled) {
		b.Incomplete, b.Warnings = true, append(b.Warnings, "only the active plan and the records are included, because "+err.Error())
		return nil
	}
	for _, pattern := range s.o.Files {
		names, _ := s.o.Disk.Names(pattern) // the patterns are constants
		for _, name := range names {
			if _, err := s.o.Disk.Load(name); err != nil {
				b.Warnings = append(b.Warnings, "a file was left out: "+err.Error())
			} else {
				files = append(files, name)
			}
		}
	}
	return files
}

func (s *Source) write(w *writer, m *manifest, plan *plans.Snapshot, files []string) error {
	w.addJSON(manifestEntry, m)
	w.addJSON(planEntry, plan)
	for _, t := range m.Records.Tables {
		w.add(recordsDir+t.File, t.Records)
	}
	for _, name := range files { // one at a time, because the plan history has no size limit
		if g, err := s.o.Disk.Load(name); err == nil {
			w.add(stateDir+name, g.Data)
		} else if !errors.Is(err, fs.ErrNotExist) { // its owner may have removed it
			return err
		}
	}
	return w.close()
}

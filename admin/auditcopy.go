package admin

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"meridian/admin/api"
)

// ClusterAuditFunc returns a page of the merged audit logs of all nodes.
type ClusterAuditFunc func(context.Context, api.AuditQuery) (api.ClusterAudit, error)

// AuditCopier copies an audit log to other nodes.
type AuditCopier interface {
	// Copy receives each line after the attempt to write it, without its newline. It must not block.
	Copy(line []byte)
	// Await waits briefly until another node has the lines.
	Await()
}

// CopyTo passes all future entries to c.
func (l *AuditLog) CopyTo(c AuditCopier) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.copier = c
}

func (l *AuditLog) copyLines(written []byte) {
	l.mu.Lock()
	copier := l.copier
	l.mu.Unlock()
	if copier == nil {
		return
	}
	for line := range bytes.Lines(written) {
		copier.Copy(line[:len(line)-1])
	}
}

// copyUnwritten logs and copies the entries that the disk has refused or delayed. They are not part of the
// chain, and keep the number 0.
func (l *AuditLog) copyUnwritten(entries []api.AuditEntry) {
	for i := range entries {
		if line, err := hashEntry(&entries[i]); err == nil {
			l.copyLines(line)
			l.log(&entries[i])
		}
	}
}

// committed returns the files and the head between two commits.
func (l *AuditLog) committed() ([]uint64, api.AuditHead, error) {
	l.commit.Lock()
	defer l.commit.Unlock()
	files, err := auditFiles(l.o.Dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, api.AuditHead{}, fmt.Errorf("reading the audit log: %w", err)
	}
	return files, l.Head(), nil
}

// Verify is VerifyAudit for an open log. It ignores the entries that are appended meanwhile.
func (l *AuditLog) Verify(noted api.AuditHead) (api.AuditReport, error) {
	files, head, err := l.committed()
	if err != nil {
		return api.AuditReport{}, err
	}
	v := &auditCheck{noted: []api.AuditHead{noted, head}, stop: &head, report: api.AuditReport{Files: len(files)}}
	return v.run(l.o.Dir, files)
}

// Scan calls visit for the entries numbered first to last that match their hashes, until it returns
// an error. The line is valid only during the call.
func (l *AuditLog) Scan(first, last uint64, visit func(e *api.AuditEntry, line []byte) error) error {
	files, _, err := l.committed()
	if err != nil {
		return err
	}
	for _, number := range filesBehind(files, first-1) {
		err := lines(filepath.Join(l.o.Dir, auditName(number)), func(line []byte, _ bool) error {
			if e, err := ParseAudit(line); err == nil && first <= e.Seq && e.Seq <= last {
				return visit(&e, line)
			}
			return nil
		})
		if err != nil {
			return fmt.Errorf("reading the audit log: %w", err)
		}
	}
	return nil
}

package admin

import (
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"

	"meridian/admin/api"
)

// errAuditBad ends a verification; the report has the reason.
var errAuditBad = errors.New("an entry failed verification")

// VerifyAudit checks the hash chain of a log's files, oldest first, and reports the
// first invalid entry. The log does not have to be open. Given a non-zero head that was
// recorded earlier, it also detects a rewritten log. It returns an error only if the
// files cannot be read; problems in the log are in the report.
func VerifyAudit(dir string, noted api.AuditHead) (api.AuditReport, error) {
	files, err := auditFiles(dir)
	if err != nil {
		return api.AuditReport{}, fmt.Errorf("reading the audit log: %w", err)
	}
	marked, err := readMark(dir) // read this before the files, which may still be growing
	v := &auditCheck{noted: []api.AuditHead{noted, marked}, report: api.AuditReport{Files: len(files), Head: api.AuditHead{Hash: noHash()}}}
	if err != nil {
		v.report.Warnings = append(v.report.Warnings, err.Error())
	}
	return v.run(dir, files)
}

// run checks the files with the given first entries.
func (v *auditCheck) run(dir string, files []uint64) (api.AuditReport, error) {
	for i, first := range files {
		err := v.file(dir, first, i == len(files)-1)
		if errors.Is(err, errAuditEnough) {
			break
		}
		if errors.Is(err, errAuditBad) {
			return v.report, nil
		}
		if err != nil {
			return v.report, fmt.Errorf("reading the audit log: %w", err)
		}
	}
	if err := v.end(dir); err != nil && !errors.Is(err, errAuditBad) {
		return v.report, fmt.Errorf("reading the audit log: %w", err)
	}
	v.report.OK = v.report.Bad == nil
	return v.report, nil
}

// auditCheck is the state of a verification.
type auditCheck struct {
	report api.AuditReport
	noted  []api.AuditHead // previously recorded heads
	stop   *api.AuditHead  // if the log is open, its head; later lines may be incomplete
	pruned uint64          // the last entry that was removed according to the log
	path   string          // current file
	line   int             // lines read from the current file
}

// bad records the first invalid entry.
func (v *auditCheck) bad(seq uint64, what, format string, args ...any) error {
	v.report.Bad = &api.AuditFault{File: filepath.Base(v.path), Line: max(v.line, 1), Seq: seq, What: what, Text: fmt.Sprintf(format, args...)}
	return errAuditBad
}

// file checks one file. Only the last one may end in an incomplete line, which
// is still reported as a fault, since no node should be writing.
func (v *auditCheck) file(dir string, first uint64, last bool) error {
	v.path, v.line = filepath.Join(dir, auditName(first)), 0
	err := lines(v.path, func(line []byte, ended bool) error {
		if v.stop != nil && v.report.Head.Seq >= v.stop.Seq {
			return errAuditEnough
		}
		v.line++
		if !ended {
			return v.bad(v.report.Head.Seq+1, "truncated", "the line is incomplete")
		}
		return v.entry(line, first)
	})
	if err == nil && v.line == 0 && !last {
		v.report.Warnings = append(v.report.Warnings, fmt.Sprintf("file %s is empty", auditName(first)))
	}
	return err
}

// entry checks a line against the one before.
func (v *auditCheck) entry(line []byte, first uint64) error {
	e, err := ParseAudit(line)
	want := v.report.Head.Seq + 1
	if err != nil {
		what := "edited"
		if e.Seq == 0 {
			what = "unreadable"
		}
		return v.bad(want, what, "%v", err)
	}
	switch broken := CheckAuditLink(v.report.Head, e.Seq, e.Prev); {
	case v.line == 1 && e.Seq != first:
		return v.bad(e.Seq, "removed", "the file begins with entry %d, but its name says %d", e.Seq, first)
	case broken != nil:
		return v.bad(e.Seq, "edited", "%v", broken)
	case v.report.Entries == 0:
		v.report.First = e.Seq // whether earlier entries may be missing is decided at the end
	case e.Seq != want:
		return v.order(e.Seq, want)
	}
	return v.take(&e)
}

// CheckAuditLink checks the previous hash of an entry that begins a log or directly follows head.
func CheckAuditLink(head api.AuditHead, seq uint64, prev string) error {
	switch {
	case seq == 1 && prev != noHash():
		return fmt.Errorf("the first entry refers to a previous entry with hash %s", prev)
	case seq > 1 && seq == head.Seq+1 && prev != head.Hash:
		return fmt.Errorf("it refers to a previous entry with hash %s, but the previous entry has hash %s",
			prev, head.Hash)
	}
	return nil
}

// order reports whether entry want is out of order or missing.
func (v *auditCheck) order(got, want uint64) error {
	found := got < want
	var err error
	if !found {
		err = lines(v.path, func(line []byte, _ bool) error {
			e, err := ParseAudit(line)
			found = found || err == nil && e.Seq == want
			return nil
		})
	}
	switch {
	case err != nil:
		return err
	case found:
		return v.bad(got, "reordered", "found entry %d where entry %d was expected", got, want)
	default:
		return v.bad(want, "removed", "found entry %d where entry %d was expected, and that entry is not in the file", got, want)
	}
}

// take advances past a valid entry.
func (v *auditCheck) take(e *api.AuditEntry) error {
	for _, noted := range v.noted {
		if e.Seq == noted.Seq && e.Hash != noted.Hash {
			return v.bad(e.Seq, "edited", "its hash is %s, but the recorded head has %s, so the log was rewritten", e.Hash, noted.Hash)
		}
	}
	switch e.Operation {
	case auditTruncated:
		return v.bad(e.Seq, "truncated", "%s", e.Note)
	case auditGap:
		v.report.Gaps += e.Missed
		v.report.Warnings = append(v.report.Warnings, fmt.Sprintf("entry %d: %d missed: %s", e.Seq, e.Missed, e.Note))
	case auditPruned:
		if last, ok := strings.CutPrefix(e.Target, prunedPrefix); ok {
			v.pruned, _ = strconv.ParseUint(last, 10, 64) // the hash is valid, so the number is too
		}
	}
	v.report.Entries++
	v.report.Head = api.AuditHead{Seq: e.Seq, Hash: e.Hash}
	return nil
}

// end checks both ends of the log: that missing entries at the beginning were
// removed by the log itself, and that it reaches its recorded heads.
func (v *auditCheck) end(dir string) error {
	v.line++
	if v.report.First > 1 && v.pruned < v.report.First-1 {
		v.path, v.line = filepath.Join(dir, auditName(v.report.First)), 1
		return v.bad(1, "removed", "the log begins with entry %d, but has no record that earlier entries were rotated out", v.report.First)
	}
	seq := v.report.Head.Seq
	for _, noted := range v.noted {
		switch {
		case noted.Seq > seq:
			return v.bad(seq+1, "truncated", "the log ends at entry %d, but entries were written up to %d (%s)", seq, noted.Seq, noted.Hash)
		case noted.Seq > 0 && noted.Seq < v.report.First:
			v.report.Warnings = append(v.report.Warnings, fmt.Sprintf("entry %d, the recorded head, has been rotated out of the log", noted.Seq))
		}
	}
	return nil
}

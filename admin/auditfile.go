package admin

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/internal/text/shorten"
)

// auditMark is the file that stores the head, so that a missing end is noticed.
// It is written after each commit.
const auditMark = "audit.head"

// auditWriter is an open file of the log.
type auditWriter interface {
	Write(b []byte) (int, error)
	Sync() error
	Truncate(size int64) error
	Close() error
}

// auditName returns the name of the file whose first entry has the given number.
func auditName(first uint64) string { return fmt.Sprintf("audit-%020d.jsonl", first) }

// auditFirst parses the number of the first entry from a file name. It returns false if
// the file is not part of the log.
func auditFirst(name string) (uint64, bool) {
	var first uint64
	_, err := fmt.Sscanf(name, "audit-%d.jsonl", &first)
	return first, err == nil && name == auditName(first)
}

// auditFiles lists the numbers of the first entries of a log's files, in order.
func auditFiles(dir string) ([]uint64, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var out []uint64
	for _, e := range entries {
		if first, ok := auditFirst(e.Name()); ok && e.Type().IsRegular() {
			out = append(out, first)
		}
	}
	slices.Sort(out)
	return out, nil
}

// createAudit creates a file of the log, and makes its name durable. An
// existing file of that name was abandoned after a failure and is replaced.
func createAudit(path string) (auditWriter, error) {
	if err := os.Rename(path, path+".givenup"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	if err := syncDir(filepath.Dir(path)); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// turn ensures that a file is open for the entry numbered next. It starts a new file if
// the current one is full or was abandoned. The caller must hold commit.
func (l *AuditLog) turn(next uint64) (turned bool, err error) {
	if l.out != nil && l.size < l.o.FileSize {
		return false, nil
	}
	out, err := l.o.create(filepath.Join(l.o.Dir, auditName(next)))
	if err != nil {
		return false, err
	}
	l.giveUp()
	l.out, l.size = out, 0
	return true, nil
}

// put writes lines and waits until they are on disk. If writing fails, what was
// written is removed. If the fsync fails, the file is abandoned: a second fsync
// could succeed although data was lost. Callers hold commit.
func (l *AuditLog) put(lines []byte) error {
	_, err := l.out.Write(lines)
	if err == nil {
		if err = l.out.Sync(); err == nil {
			l.size += int64(len(lines))
			return nil
		}
		defer l.giveUp()
	}
	if cut := l.out.Truncate(l.size); cut != nil {
		defer l.giveUp()
		err = errors.Join(err, cut)
	}
	return err
}

func (l *AuditLog) giveUp() {
	if l.out != nil {
		_ = l.out.Close() // it has failed already
		l.out = nil
	}
}

// note writes the head to its file. The caller must hold commit.
func (l *AuditLog) note(head api.AuditHead) {
	if l.mark == nil {
		return
	}
	if _, err := l.mark.WriteAt(fmt.Appendf(nil, "%020d %s\n", head.Seq, head.Hash), 0); err != nil {
		l.o.Logger.Warn("audit head write failed", "error", err)
	}
}

// readMark returns the head stored in a directory, or the zero value if there is none.
func readMark(dir string) (api.AuditHead, error) {
	f, err := os.Open(filepath.Join(dir, auditMark))
	if errors.Is(err, fs.ErrNotExist) {
		return api.AuditHead{}, nil
	}
	if err != nil {
		return api.AuditHead{}, err
	}
	defer func() { _ = f.Close() }() // read only
	data, err := io.ReadAll(io.LimitReader(f, 256))
	if err != nil || len(data) == 0 {
		return api.AuditHead{}, err
	}
	digits, hash, _ := strings.Cut(strings.TrimSuffix(string(data), "\n"), " ")
	seq, err := strconv.ParseUint(digits, 10, 64)
	if err != nil || len(hash) != len(noHash()) {
		return api.AuditHead{}, fmt.Errorf("file %s: must contain a number and a hash, but contains %q", auditMark, shorten.WithEllipsis(string(data), 100))
	}
	return api.AuditHead{Seq: seq, Hash: hash}, nil
}

// surplus returns the files to remove, followed by the oldest file to retain.
func (l *AuditLog) surplus() []uint64 {
	files, err := auditFiles(l.o.Dir)
	if err != nil || len(files) <= l.o.Files {
		return nil
	}
	return files[:len(files)-l.o.Files+1]
}

// pruned returns the entries that announce the removal of surplus files.
func (l *AuditLog) pruned(surplus []uint64) []api.AuditEntry {
	var out []api.AuditEntry
	for i := 1; i < len(surplus); i++ {
		out = append(out, api.AuditEntry{
			At: time.Now().UTC(), Node: l.o.Node, Operation: auditPruned, Outcome: "note", Target: prunedTarget(surplus[i] - 1),
			Note: fmt.Sprintf("file %s is removed: %d files are kept", auditName(surplus[i-1]), l.o.Files),
		})
	}
	return out
}

// remove removes surplus files, except the last of the list, which stays.
func (l *AuditLog) remove(surplus []uint64) {
	for i := 1; i < len(surplus); i++ {
		if err := os.Remove(filepath.Join(l.o.Dir, auditName(surplus[i-1]))); err != nil {
			l.o.Logger.Warn("old audit file removal failed", "error", err)
		}
	}
}

// prunedPrefix precedes the number of the last removed entry.
const prunedPrefix = "entries/"

func prunedTarget(last uint64) string { return prunedPrefix + strconv.FormatUint(last, 10) }

// lines calls do for each line of a file, passing the line without its newline and
// whether it had one. Lines longer than maxAuditLine are truncated. It stops at the
// first error.
func lines(path string, do func(line []byte, ended bool) error) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // read only
	buffered := bufio.NewReaderSize(f, maxAuditLine)
	for {
		line, err := buffered.ReadSlice('\n')
		if len(line) > 0 {
			if err := do(bytes.CutSuffix(line, []byte("\n"))); err != nil {
				return err
			}
		}
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case errors.Is(err, bufio.ErrBufferFull) || err == nil:
		default:
			return err
		}
	}
}

// auditTail is the end of the last file of a log.
type auditTail struct {
	head   api.AuditHead // of the last valid entry
	size   int64         // bytes up to the last newline
	loose  int64         // bytes after the last newline
	broken bool          // the last complete line is not a valid entry
}

func readTail(path string) (t auditTail, err error) {
	err = lines(path, func(line []byte, ended bool) error {
		if !ended {
			t.loose += int64(len(line))
			return nil
		}
		t.size, t.loose = t.size+t.loose+int64(len(line))+1, 0
		e, err := ParseAudit(line)
		if t.broken = err != nil; e.Seq > 0 {
			t.head = api.AuditHead{Seq: e.Seq, Hash: e.Hash}
		}
		return nil
	})
	return t, err
}

// resume finds the end of the log and continues there.
func (l *AuditLog) resume() error {
	files, err := auditFiles(l.o.Dir)
	if err != nil {
		return err
	}
	noted, err := readMark(l.o.Dir)
	if err != nil {
		l.o.Logger.Warn("audit head unreadable", "error", err)
	}
	l.head = api.AuditHead{Hash: noHash()}
	notes, err := l.resumeFiles(files, noted)
	if err != nil {
		return err
	}
	if l.mark, err = os.OpenFile(filepath.Join(l.o.Dir, auditMark), os.O_WRONLY|os.O_CREATE, 0o600); err != nil {
		l.o.Logger.Warn("audit head write failed", "error", err)
	}
	for _, e := range notes {
		if err := l.Append(e); err != nil {
			l.o.Logger.Error("audit log write failed", "error", err)
		}
	}
	return nil
}

// resumeFiles sets head, file and size from the newest file with an entry, and
// returns entries about anything that was wrong.
func (l *AuditLog) resumeFiles(files []uint64, noted api.AuditHead) ([]api.AuditEntry, error) {
	var notes []api.AuditEntry
	for i, file := range slices.Backward(files) {
		tail, err := readTail(filepath.Join(l.o.Dir, auditName(file)))
		if err != nil {
			return nil, err
		}
		if tail.head.Seq == 0 {
			continue
		}
		l.head = tail.head
		if i == len(files)-1 && !tail.broken {
			if notes, err = l.reopen(file, tail); err != nil {
				return nil, err
			}
		}
		break
	}
	if noted.Seq > l.head.Seq {
		notes = append(notes, api.AuditEntry{
			At: time.Now().UTC(), Operation: auditTruncated, Outcome: "note", Missed: noted.Seq - l.head.Seq,
			Note: fmt.Sprintf("the log ends at entry %d, but entries were written up to %d (%s)", l.head.Seq, noted.Seq, noted.Hash),
		})
		l.o.Logger.Error("audit log truncated", "last_entry", l.head.Seq, "expected_entry", noted.Seq)
	}
	return notes, nil
}

// reopen continues a file after its last complete line.
func (l *AuditLog) reopen(first uint64, tail auditTail) ([]api.AuditEntry, error) {
	f, err := os.OpenFile(filepath.Join(l.o.Dir, auditName(first)), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return nil, err
	}
	l.out, l.size = f, tail.size
	if tail.loose == 0 {
		return nil, nil
	}
	if err := f.Truncate(tail.size); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return []api.AuditEntry{{
		At: time.Now().UTC(), Operation: auditGap, Outcome: "note", Missed: 1,
		Note: fmt.Sprintf("%d bytes of an incomplete entry were dropped", tail.loose),
	}}, nil
}

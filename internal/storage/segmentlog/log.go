package segmentlog

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"os"
	"slices"
	"sync"
	"time"
)

// ErrGap means that a chunk cannot be written, because earlier records of its segment are missing.
var ErrGap = errors.New("earlier records of the segment are missing")

var errDamaged = errors.New("the records are damaged")

// idleTime is how long an author's latest segment stays uncompressed after its last record.
const idleTime = time.Hour

// Log is a directory of segments. It is safe for concurrent use.
type Log struct {
	// Valid, if set before the first use, recognizes intact data. Write refuses other records, and at
	// start-up an uncompressed segment is cut before the first of them, so that a copy can repair it.
	Valid func(data []byte) bool
	// AppendOnly, if set before the first use, makes Write refuse a chunk that changes stored records.
	AppendOnly bool

	dir       string
	maxBytes  int64
	retention time.Duration

	mu      sync.Mutex // also held while files are read or written
	files   map[ID]file
	size    int64
	horizon int64 // segments that end at or before this time have been deleted
}

// file is a stored segment.
type file struct {
	Segment
	size int64 // on disk
}

// New returns the Log in a directory, which is read at its first use and created by the first Write.
func New(dir string, maxBytes int64, retention time.Duration) *Log {
	return &Log{dir: dir, maxBytes: maxBytes, retention: retention}
}

func (l *Log) lock() {
	l.mu.Lock()
	if l.files == nil {
		l.load()
	}
}

// Size returns the disk space in use, in bytes.
func (l *Log) Size() int64 {
	l.lock()
	defer l.mu.Unlock()
	return l.size
}

// Segments lists the segments that overlap a period, ordered by their start. A zero time sets no limit.
func (l *Log) Segments(since, until time.Time) (out []Segment) {
	l.lock()
	defer l.mu.Unlock()
	for _, f := range l.files {
		if f.End >= since.UnixMicro() && (until.IsZero() || f.Start <= until.UnixMicro()) {
			out = append(out, f.Segment)
		}
	}
	slices.SortFunc(out, func(a, b Segment) int { return cmp.Or(cmp.Compare(a.Start, b.Start), cmp.Compare(a.Author, b.Author)) })
	return out
}

// Read returns the records of a segment, oldest first. It deletes a damaged segment, so that
// another copy can replace it.
func (l *Log) Read(id ID) (iter.Seq2[time.Time, []byte], error) {
	c, err := l.Export(id, 0)
	if err != nil {
		return nil, err
	}
	lines, err := c.lines()
	if err != nil {
		l.lock()
		defer l.mu.Unlock()
		l.remove(id)
		return nil, fmt.Errorf("%s: %w", l.path(c.Segment), err)
	}
	return records(lines), nil
}

// Lacks reports whether another copy of a segment has records that this Log should have too. offset
// is the argument for Export.
func (l *Log) Lacks(s Segment) (offset int, lacks bool) {
	l.lock()
	defer l.mu.Unlock()
	offset = l.files[s.ID].Length
	return offset, s.Length > offset && s.End > l.horizon
}

// Export returns a chunk that includes everything from an offset on.
func (l *Log) Export(id ID, offset int) (Chunk, error) {
	l.lock()
	defer l.mu.Unlock()
	return l.export(id, offset)
}

func (l *Log) export(id ID, offset int) (Chunk, error) {
	f, known := l.files[id]
	if !known || offset < 0 || offset >= f.Length {
		return Chunk{}, fmt.Errorf("segment %d of %.63q at offset %d: %w", id.Start, id.Author, offset, fs.ErrNotExist)
	}
	data, err := os.ReadFile(l.path(f.Segment))
	if errors.Is(err, fs.ErrNotExist) || err == nil && !f.Compressed && len(data) < f.Length {
		l.remove(id)
		err = fmt.Errorf("%s was deleted or truncated: %w", l.path(f.Segment), fs.ErrNotExist)
	}
	if err == nil && !f.Compressed {
		data = data[offset:f.Length]
	}
	return Chunk{f.Segment, data}, err
}

// Write stores the records of a chunk that the Log does not have yet.
func (l *Log) Write(c Chunk) error {
	lines, err := c.lines()
	if err != nil {
		return err
	}
	if length, _ := measure(lines, l.Valid); length < len(lines) {
		return errDamaged
	}
	l.lock()
	defer l.mu.Unlock()
	f, known := l.files[c.ID]
	missing := c.Length - f.Length
	if missing <= 0 {
		return nil
	}
	if err := l.checkSpace(len(c.Data)); err != nil {
		return err
	}
	switch {
	case missing > len(lines):
		return ErrGap
	case c.Compressed:
		if l.AppendOnly && l.contradicts(c.ID, lines) {
			return errors.New("the records differ from the stored ones")
		}
		return l.replace(c)
	case known && f.Compressed:
		earlier, err := l.linesOf(c.ID)
		if err != nil {
			return err
		}
		return l.replace(Chunk{c.Segment, append(earlier, lines[len(lines)-missing:]...)})
	}
	return l.extend(c.Segment, lines[len(lines)-missing:])
}

// contradicts reports whether a segment is stored, and is not a prefix of lines.
func (l *Log) contradicts(id ID, lines []byte) bool {
	stored, err := l.linesOf(id)
	return err == nil && !bytes.HasPrefix(lines, stored)
}

func (l *Log) linesOf(id ID) ([]byte, error) {
	c, err := l.export(id, 0)
	if err != nil {
		return nil, err
	}
	lines, err := c.lines()
	if err != nil {
		l.remove(id)
	}
	return lines, err
}

// Maintain compresses the segments that are no longer in use, and then deletes the oldest ones
// until the Log is within its limits. It returns the number of segments that are in use.
func (l *Log) Maintain(now time.Time) (active int) {
	all := l.Segments(time.Time{}, time.Time{})
	l.lock()
	defer l.mu.Unlock()
	// Segments from the future are considered separately, because their author's clock may have been corrected.
	type series struct {
		author string
		future bool
	}
	hasLater := map[series]bool{}
	for _, s := range slices.Backward(all) {
		key := series{s.Author, s.Start > now.Add(time.Minute).UnixMicro()}
		if !hasLater[key] && s.End > now.Add(-idleTime).UnixMicro() {
			active++
		} else if !s.Compressed {
			l.compress(s.ID)
		}
		hasLater[key] = true
	}
	expired := now.Add(-l.retention).UnixMicro()
	if l.size < l.maxBytes/2 || l.horizon < expired { // with room to spare, deleted segments may be restored
		l.horizon = expired
	}
	slices.SortFunc(all, func(a, b Segment) int { return cmp.Compare(a.End, b.End) })
	for _, s := range all {
		if s.End > expired && l.size <= l.maxBytes {
			break
		}
		l.horizon = max(l.horizon, s.End)
		l.remove(s.ID)
	}
	return active
}

// compress leaves the segment as it is if that fails.
func (l *Log) compress(id ID) {
	if l.checkSpace(0) != nil {
		return
	}
	if lines, err := l.linesOf(id); err == nil {
		s := l.files[id].Segment
		s.Compressed = true
		_ = l.replace(Chunk{s, compress(lines)})
	}
}

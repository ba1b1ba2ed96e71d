package history

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"meridian/internal/await"
	"meridian/internal/panics"
	"meridian/internal/random"
	"meridian/internal/storage/segmentlog"
)

// Stream names a kind of record, and the directory that holds it.
type Stream string

// The streams.
const (
	Events         Stream = "events"
	Routing        Stream = "routing"         // the inputs of each name server's answers
	Latency        Stream = "latency"         // the learned latency among those inputs
	Traffic        Stream = "traffic"         // request and answer counts for short intervals
	TrafficSummary Stream = "traffic-summary" // the same for long intervals, which fit in less space
	Audit          Stream = "audit"           // copies of the audit logs
	Drills         Stream = "drills"          // the stored reports of drills
)

// streamLimits holds a stream's limits.
type streamLimits struct {
	bytes     int64
	retention time.Duration
	queue     int // records that may wait for the disk
}

// minAuditRetention is how long the Audit stream keeps its records at least, if they fit.
const minAuditRetention = 400 * 24 * time.Hour

// The Drills stream has room for several versions of each report that a node keeps, however old it is.
const drillBytes, drillRetention = 64 << 20, 20 * 365 * 24 * time.Hour

func streams(o Options) map[Stream]streamLimits {
	share := func(percent int64, queue int) streamLimits {
		return streamLimits{o.MaxBytes * percent / 100, o.Retention, queue}
	}
	return map[Stream]streamLimits{
		Events: share(20, 20_000), Routing: share(20, 256), Latency: share(15, 4),
		Traffic: share(20, 16), TrafficSummary: share(25, 16),
		Audit:  {o.AuditBytes, max(o.Retention, minAuditRetention), 10_000},
		Drills: {drillBytes, drillRetention, 256},
	}
}

const (
	// MaxRecord is the maximum size of an encoded record, in bytes.
	MaxRecord = 4 << 20

	// A segment ends after a day, or when the records after its first have reached a size in this
	// range. The size is lower with many authors, because their current segments are uncompressed.
	maxSegmentAge                  = 24 * time.Hour
	minSegmentSize, maxSegmentSize = 32 << 10, 1 << 20
)

// Options are the parameters of New.
type Options struct {
	Node      string
	Location  string
	Dir       string
	MaxBytes  int64
	Retention time.Duration
	Clustered bool // keep new records for a Replicator
	Logger    *slog.Logger

	// AuditBytes is the space for the Audit stream, in addition to MaxBytes.
	AuditBytes int64

	Random random.Source // may be nil
}

// Store holds this node's copy of the history. It is safe for concurrent use.
type Store struct {
	opts    Options
	streams map[Stream]*stream

	mu      sync.Mutex
	queue   []entry
	drained chan struct{} // closed when the queue has been written; nil if no goroutine is writing
	running bool
	unsent  batch
}

// stream is the state of one Stream.
type stream struct {
	name        Stream
	log         *segmentlog.Log
	limits      streamLimits
	size        atomic.Int64 // on disk
	segmentSize atomic.Int64
	lost        atomic.Uint64

	// These fields are guarded by Store.mu.
	queued  int
	dropped bool               // the queue had no room for the latest record
	failure error              // of the latest write
	latest  segmentlog.Segment // ends with the latest record for other nodes

	// These fields belong to the writing goroutine.
	current     segmentlog.Segment
	firstLength int  // of the first record in current
	unsaved     bool // a record of current is not on this node's disk
	interrupted bool // the next record must begin a segment
}

// entry is a record that waits to be encoded and written.
type entry struct {
	stream    *stream
	at        time.Time
	record    func(first bool) any
	afterDrop bool
	sent      bool // by bypassDisk
}

// New returns a Store, which writes nothing until Start.
func New(o Options) *Store {
	s := &Store{opts: o, streams: map[Stream]*stream{}}
	for name, limits := range streams(o) {
		log := segmentlog.New(filepath.Join(o.Dir, string(name)), limits.bytes, limits.retention)
		log.AppendOnly = name == Audit
		if o.Clustered { // a standalone node has no other copy, so it keeps the records after a damaged one
			log.Valid = func(data []byte) bool { return utf8.Valid(data) && json.Valid(data) }
		}
		s.streams[name] = &stream{name: name, log: log, limits: limits, interrupted: true}
	}
	return s
}

// Log returns the stored records of a stream, from all nodes. Its methods wait for the disk.
func (s *Store) Log(name Stream) *segmentlog.Log { return s.streams[name].log }

// Horizon returns the time up to which a stream's limits may have deleted records. It waits for the disk.
func (s *Store) Horizon(name Stream, now time.Time) time.Time {
	st := s.streams[name]
	if st.log.Size() < st.limits.bytes/10*9 {
		return now.Add(-st.limits.retention)
	}
	oldest := now.UnixMicro()
	for _, segment := range st.log.Segments(time.Time{}, time.Time{}) {
		oldest = min(oldest, segment.End)
	}
	return time.UnixMicro(oldest)
}

// Append adds a record without blocking. The record is dropped if the disk cannot keep up.
//
// The record functions are called later, one at a time and in order, and their results are stored
// as JSON unless they are nil. If first is true, the record begins a segment, and must be readable
// without earlier ones. Within a segment, no record is ever missing. A function for the Audit stream
// must return a fixed value, because it can be called twice.
func (s *Store) Append(name Stream, at time.Time, record func(first bool) any) {
	st := s.streams[name]
	s.mu.Lock()
	defer s.mu.Unlock()
	if st.queued >= st.limits.queue {
		st.dropped, st.failure = true, errors.New("the disk is too slow")
		st.lost.Add(1)
		return
	}
	s.queue = append(s.queue, entry{stream: st, at: at, record: record, afterDrop: st.dropped})
	st.queued, st.dropped = st.queued+1, false
	s.startWriter()
}

// Start begins writing.
func (s *Store) Start() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running = true
	s.startWriter()
}

// Stop writes the remaining records.
func (s *Store) Stop(ctx context.Context) {
	s.mu.Lock()
	s.running = false
	s.mu.Unlock()
	s.Flush(ctx)
}

// Flush waits until the appended records have been written, or ctx is canceled.
func (s *Store) Flush(ctx context.Context) {
	s.mu.Lock()
	drained := s.drained
	s.mu.Unlock()
	if drained != nil {
		_ = await.Done(ctx, drained)
	}
}

func (s *Store) startWriter() {
	if !s.running || s.drained != nil {
		return
	}
	s.drained = make(chan struct{})
	go func() {
		for e, ok := s.next(); ok; e, ok = s.next() {
			if err := s.write(e); err != nil {
				e.stream.lost.Add(1)
				s.setFailure(e.stream, err)
			}
		}
	}()
}

// next takes an entry from the queue. If there is none, the writing goroutine must end.
func (s *Store) next() (e entry, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.queue) == 0 {
		close(s.drained)
		s.queue, s.drained = nil, nil
		return e, false
	}
	e, s.queue[0] = s.queue[0], entry{}
	s.queue = s.queue[1:]
	e.stream.queued--
	return e, true
}

// write stores a record. The other nodes get it even if this node's disk is full.
func (s *Store) write(e entry) error {
	st := e.stream
	first := e.afterDrop || st.needsSegment(e.at)
	data, err := s.encode(e, first)
	if data == nil {
		st.interrupted = first || err != nil
		return err
	}
	if first {
		id := s.segmentID(e.at)
		if e.at.Add(time.Second).UnixMicro() >= st.current.End { // otherwise the clock was set back
			id.Start = max(id.Start, st.current.End+1)
		}
		st.current, st.firstLength, st.interrupted = segmentlog.Segment{ID: id}, len(data), false
	}
	c := st.current.Append(e.at, data)
	st.current = c.Segment
	if s.opts.Clustered {
		s.mu.Lock()
		s.unsent.add(streamChunk{st.name, c})
		st.latest = c.Segment
		s.mu.Unlock()
	}
	err = st.log.Write(c)
	if st.unsaved = err != nil; err == nil {
		s.setFailure(st, nil)
	}
	if first {
		st.maintain(e.at)
	}
	return err
}

func (s *Store) segmentID(start time.Time) segmentlog.ID {
	return segmentlog.ID{Author: s.opts.Node, Start: start.UnixMicro()}
}

func (st *stream) needsSegment(at time.Time) bool {
	c := &st.current
	full := c.Length-st.firstLength > max(int(st.segmentSize.Load()), st.firstLength) || c.Length > segmentlog.MaxSegment/2
	clockSetBack := at.Add(time.Second).UnixMicro() < c.End
	return st.interrupted || full || clockSetBack || at.Add(-maxSegmentAge).UnixMicro() > c.Start || st.unsaved && st.log.Writable()
}

func (s *Store) encode(e entry, first bool) (data []byte, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			panics.Log(s.opts.Logger, "encoding a history record panicked", cause)
			err = errors.New("internal error")
		}
	}()
	record := e.record(first)
	if record == nil {
		return nil, nil
	}
	if data, err = json.Marshal(record); len(data) > MaxRecord {
		return nil, fmt.Errorf("a record has %d bytes, but the limit is %d", len(data), MaxRecord)
	}
	return data, err
}

func (s *Store) setFailure(st *stream, err error) {
	s.mu.Lock()
	began := st.failure == nil && err != nil
	st.failure = err
	s.mu.Unlock()
	if began {
		s.opts.Logger.Warn("history not saved", "stream", string(st.name), "error", err)
	}
}

// Maintain applies the age and size limits, and notices that the disk has recovered. It should be
// called every few seconds.
func (s *Store) Maintain(now time.Time) {
	for _, st := range s.streams {
		st.maintain(now)
		if s.failureOf(st) != nil && st.log.Writable() {
			s.setFailure(st, nil)
		}
	}
}

func (st *stream) maintain(now time.Time) {
	authors := int64(max(1, st.log.Maintain(now)))
	st.segmentSize.Store(min(max(st.limits.bytes/8/authors, minSegmentSize), maxSegmentSize))
	st.size.Store(st.log.Size())
}

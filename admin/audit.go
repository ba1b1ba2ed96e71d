package admin

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/internal/text/shorten"
)

// Operation names for entries that describe the log itself.
const (
	auditGap       = "audit_gap"       // entries could not be written
	auditSkipped   = "audit_skipped"   // rejected requests were not logged, and no other entry has reported them
	auditPruned    = "audit_pruned"    // the oldest file was removed, to make room
	auditTruncated = "audit_truncated" // the end of the log was missing when the node started
)

// errAuditClosed is what Append returns after Close.
var errAuditClosed = errors.New("the audit log is closed")

var errAuditSlow = errors.New("the disk did not respond in time")

// AuditOptions are the parameters of OpenAudit.
type AuditOptions struct {
	Dir      string       // created with mode 0700 if missing; must not be writable by others
	Node     string       // name of the node, written into each entry
	FileSize int64        // size in bytes at which the log is rotated; default 16 MiB
	Files    int          // number of files to retain, at least 2; default 64
	Logger   *slog.Logger // if set, also receives each entry, so that a log collector has a copy

	create func(path string) (auditWriter, error) // replaces createAudit in tests
}

func (o AuditOptions) withDefaults() AuditOptions {
	o.FileSize = cmp.Or(o.FileSize, 16<<20)
	o.Files = cmp.Or(o.Files, 64)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.create == nil {
		o.create = createAudit
	}
	return o
}

// AuditLog appends entries to JSON Lines files. Each entry includes the hash of the
// previous one. An entry is on disk once Append returns without error. If the disk
// cannot be written, operations continue: the lost entries are counted, and an
// audit_gap entry precedes the next successful write.
type AuditLog struct {
	o AuditOptions

	mu      sync.Mutex
	pending *auditBatch   // entries of the next commit
	head    api.AuditHead // last entry on disk
	dropped uint64        // entries that did not fit into pending
	copier  AuditCopier   // may be nil

	skipped      uint64      // rejected requests that no entry has reported yet
	skipTimer    *time.Timer // runs reportSkipped; nil unless it is waiting
	skipReported time.Time   // when reportSkipped last wrote an entry

	commit sync.Mutex // held while writing; guards the fields below
	out    auditWriter
	size   int64
	mark   *os.File // file that stores the head; nil if it cannot be written
	gap    auditLoss
	closed bool
}

// auditBatch holds the entries of one commit.
type auditBatch struct {
	entries []api.AuditEntry
	done    chan struct{} // closed once err is set
	err     error
}

// auditLoss counts the entries that could not be written.
type auditLoss struct {
	missed uint64
	since  time.Time
	why    error
}

// OpenAudit opens or creates the log in a directory. It drops a partial line left by a
// killed process, and records an entry if the end of the log is missing.
func OpenAudit(o AuditOptions) (*AuditLog, error) {
	l := &AuditLog{o: o.withDefaults()}
	if err := os.MkdirAll(o.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("creating the audit log directory: %w", err)
	}
	if err := l.resume(); err != nil {
		return nil, fmt.Errorf("opening the audit log in %q: %w", o.Dir, err)
	}
	return l, nil
}

// Limits for a slow or frozen disk, which must not keep operators from making changes.
const (
	auditWait       = 2 * time.Second
	maxAuditPending = 10_000 // entries
)

// Append numbers, chains and writes an entry. Concurrent callers share one fsync. After
// auditWait it returns an error, and the entry is written when the disk responds. If the
// entry records a change, Append also waits for the AuditCopier.
// Rejected requests and notes do not wait for their copy.
func (l *AuditLog) Append(e api.AuditEntry) error {
	bound(&e)
	e.Node = l.o.Node
	l.mu.Lock()
	if l.pending == nil {
		l.pending = &auditBatch{done: make(chan struct{})}
		go l.flush() // Close waits for it
	}
	b, copier := l.pending, l.copier
	if len(b.entries) >= maxAuditPending {
		l.dropped++
		l.mu.Unlock()
		return errAuditSlow
	}
	e.Skipped, l.skipped = l.skipped, 0
	b.entries = append(b.entries, e)
	l.mu.Unlock()
	err := errAuditSlow
	select {
	case <-b.done:
		err = b.err
	case <-time.After(auditWait):
		l.copyUnwritten([]api.AuditEntry{e})
	}
	if copier != nil && e.Outcome != "refused" && e.Outcome != "note" {
		copier.Await()
	}
	return err
}

// Skipped requests get an entry of their own after skipDelay, but at most one in each skipInterval.
const (
	skipDelay    = 5 * time.Second
	skipInterval = time.Hour
)

// Skip counts a rejected request that is not logged. The next entry carries the count.
func (l *AuditLog) Skip() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.skipped++
	if l.skipTimer == nil {
		l.skipTimer = time.AfterFunc(max(skipDelay, time.Until(l.skipReported.Add(skipInterval))), l.reportSkipped)
	}
}

// reportSkipped writes an entry for the skipped requests, unless another entry has reported them.
func (l *AuditLog) reportSkipped() {
	l.mu.Lock()
	if l.skipTimer != nil {
		l.skipTimer.Stop()
		l.skipTimer = nil
	}
	due := l.skipped > 0
	if due {
		l.skipReported = time.Now()
	}
	l.mu.Unlock()
	if due {
		_ = l.Append(api.AuditEntry{ // a failure is reported as a gap
			At: time.Now().UTC(), Operation: auditSkipped, Outcome: "note",
			Note: "rejected requests were not logged because of rate limiting",
		})
	}
}

// flush commits the pending entries.
func (l *AuditLog) flush() {
	l.commit.Lock()
	defer l.commit.Unlock()
	l.mu.Lock()
	b, head, dropped := l.pending, l.head, l.dropped
	l.pending, l.dropped = nil, 0
	l.mu.Unlock()
	defer close(b.done)
	if dropped > 0 {
		l.lose(dropped, errAuditSlow)
	}
	next, err := l.write(b.entries, head)
	if err != nil {
		b.err = fmt.Errorf("writing the audit log: %w", err)
		l.lose(uint64(len(b.entries)), err)
		l.copyUnwritten(b.entries)
		next = head
	}
	next.Missed = l.gap.missed
	l.mu.Lock()
	l.head = next
	l.mu.Unlock()
}

// lose counts entries that could not be written.
func (l *AuditLog) lose(n uint64, err error) {
	if l.gap.missed == 0 {
		l.gap.since = time.Now()
		l.o.Logger.Error("audit log write failed", "error", err)
	}
	l.gap.missed += n
	l.gap.why = err
}

// write seals entries and puts them on disk. Callers hold commit.
func (l *AuditLog) write(entries []api.AuditEntry, head api.AuditHead) (api.AuditHead, error) {
	if l.closed {
		return head, errAuditClosed
	}
	turned, err := l.turn(head.Seq + 1)
	if err != nil {
		return head, err
	}
	var surplus []uint64
	if turned {
		surplus = l.surplus()
	}
	entries = slices.Concat(l.gap.entries(l.o.Node), l.pruned(surplus), entries)
	lines, next, err := seal(entries, head)
	if err != nil {
		return head, err
	}
	if err := l.put(lines); err != nil {
		return head, err
	}
	l.remove(surplus)
	l.gap = auditLoss{}
	l.note(next)
	l.copyLines(lines)
	for i := range entries {
		l.log(&entries[i])
	}
	return next, nil
}

// entries returns an entry that reports the lost entries, if there are any.
func (g *auditLoss) entries(node string) []api.AuditEntry {
	if g.missed == 0 {
		return nil
	}
	return []api.AuditEntry{{
		At: time.Now().UTC(), Node: node, Operation: auditGap, Outcome: "note", Missed: g.missed,
		Note: shorten.WithEllipsis(fmt.Sprintf("entries since %s could not be written: %v", g.since.UTC().Format(time.RFC3339), g.why), maxAuditText),
	}}
}

// log writes an entry to the node's log.
func (l *AuditLog) log(e *api.AuditEntry) {
	l.o.Logger.Info("audit", "seq", e.Seq, "principal", e.Principal, "operation", e.Operation, "path", e.Path,
		"status", e.Status, "outcome", e.Outcome, "reason", e.Reason, "skipped", e.Skipped, "hash", e.Hash)
}

// Head returns the last entry on disk and the number of entries lost or skipped since then.
func (l *AuditLog) Head() api.AuditHead {
	l.mu.Lock()
	defer l.mu.Unlock()
	head := l.head
	head.Skipped = l.skipped
	return head
}

// Close closes the files. Later calls to Append fail.
func (l *AuditLog) Close() error {
	l.reportSkipped()
	l.mu.Lock()
	b := l.pending
	l.mu.Unlock()
	if b != nil {
		<-b.done
	}
	l.commit.Lock()
	defer l.commit.Unlock()
	if l.closed {
		return nil
	}
	l.closed = true
	var errs []error
	if l.out != nil {
		errs = append(errs, l.out.Close())
	}
	if l.mark != nil {
		errs = append(errs, l.mark.Close())
	}
	return errors.Join(errs...)
}

const (
	maxAuditLine = 64 << 10 // maximum line length when reading, in bytes
	maxAuditText = 1024     // maximum field length when writing, in bytes
	maxBypass    = 16       // maximum number of bypassed rules in an entry

	// Unauthenticated requests get less space, so that they cannot quickly displace other entries.
	maxAnonymousMethod = 16
	maxAnonymousText   = 96
)

// hashField separates the part of an entry that its hash covers from the hash.
// Quotes inside of values are escaped, so it cannot occur in one.
const hashField = `,"hash":"`

// noHash is the previous hash of the first entry.
func noHash() string { return strings.Repeat("0", 2*sha256.Size) }

// seal numbers entries and links them to a head. It returns their lines and the
// new head.
func seal(entries []api.AuditEntry, head api.AuditHead) ([]byte, api.AuditHead, error) {
	var out []byte
	for i := range entries {
		e := &entries[i]
		e.Seq, e.Prev = head.Seq+1, head.Hash
		line, err := hashEntry(e)
		if err != nil {
			return nil, head, err
		}
		out = append(out, line...)
		head.Seq, head.Hash = e.Seq, e.Hash
	}
	return out, head, nil
}

// hashEntry sets the hash of an entry, and returns its line.
func hashEntry(e *api.AuditEntry) ([]byte, error) {
	e.Hash = ""
	line, err := json.Marshal(e)
	if err != nil {
		return nil, fmt.Errorf("writing entry %d: %w", e.Seq, err)
	}
	covered := bytes.TrimSuffix(line, []byte(hashField+`"}`))
	sum := sha256.Sum256(covered)
	e.Hash = hex.EncodeToString(sum[:])
	return append(covered, hashField+e.Hash+"\"}\n"...), nil
}

// ParseAudit parses a line without its newline. If only the hash is wrong, it returns
// the entry along with the error.
func ParseAudit(line []byte) (api.AuditEntry, error) {
	var e api.AuditEntry
	if err := json.Unmarshal(line, &e); err != nil {
		return e, fmt.Errorf("reading entry: %w", err)
	}
	at := bytes.LastIndex(line, []byte(hashField))
	if at < 0 || string(line[at:]) != hashField+e.Hash+`"}` {
		return api.AuditEntry{}, errors.New("reading entry: the hash is not the last field")
	}
	if sum := sha256.Sum256(line[:at]); hex.EncodeToString(sum[:]) != e.Hash {
		return e, fmt.Errorf("entry %d does not match its hash", e.Seq)
	}
	return e, nil
}

// bound limits the size of the fields that come from a caller.
func bound(e *api.AuditEntry) {
	for _, field := range []*string{
		&e.Principal, &e.Subject, &e.Remote, &e.Method, &e.Path, &e.Target, &e.Reason, &e.Change, &e.Set, &e.Note,
	} {
		*field = shorten.WithEllipsis(*field, maxAuditText)
	}
	if e.Principal == "" && e.Outcome == "refused" {
		e.Method = shorten.WithEllipsis(e.Method, maxAnonymousMethod)
		e.Path = shorten.WithEllipsis(e.Path, maxAnonymousText)
		e.Note = shorten.WithEllipsis(e.Note, maxAnonymousText)
	}
	e.Bypass = slices.Clone(e.Bypass[:min(len(e.Bypass), maxBypass)])
	for i, name := range e.Bypass {
		e.Bypass[i] = shorten.WithEllipsis(name, 64)
	}
}

// errAuditEnough stops reading once a page is full.
var errAuditEnough = errors.New("the page is full")

// List returns at most limit entries after the one numbered after, oldest
// first; if after is 0, the newest ones. Invalid lines are left out, and hashes
// are not checked: VerifyAudit does that.
func (l *AuditLog) List(after uint64, limit int) (api.Audit, error) {
	out := api.Audit{Head: l.Head()}
	files, err := auditFiles(l.o.Dir)
	if err != nil {
		return out, fmt.Errorf("listing the audit log: %w", err)
	}
	if len(files) > 0 {
		out.Oldest = files[0]
	}
	out.More = out.Head.Seq > max(after+1, out.Oldest)-1+uint64(limit)
	if after == 0 && out.Head.Seq > uint64(limit) {
		after = out.Head.Seq - uint64(limit)
	}
	for _, first := range filesBehind(files, after) {
		err := l.page(&out, first, after, limit)
		if errors.Is(err, errAuditEnough) {
			break
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // pruned meanwhile
			return out, fmt.Errorf("listing the audit log: %w", err)
		}
	}
	return out, nil
}

// filesBehind returns the files that may contain entries after a given one.
func filesBehind(files []uint64, after uint64) []uint64 {
	begin, found := slices.BinarySearch(files, after+1)
	if !found && begin > 0 {
		begin-- // the entry is in the preceding file
	}
	return files[begin:]
}

// page adds the entries of one file that come after the given one and not after
// the head.
func (l *AuditLog) page(out *api.Audit, first, after uint64, limit int) error {
	return lines(filepath.Join(l.o.Dir, auditName(first)), func(line []byte, _ bool) error {
		e, _ := ParseAudit(line)
		if e.Seq <= after { // 0 for an invalid line
			return nil
		}
		if len(out.Entries) >= limit || e.Seq > out.Head.Seq {
			return errAuditEnough
		}
		out.Entries = append(out.Entries, e)
		return nil
	})
}

type auditInput struct {
	After uint64 `query:"after" doc:"Return the entries after this sequence number. If 0, return the newest entries"`
	Limit int    `query:"limit" default:"100" minimum:"1" maximum:"1000" doc:"Maximum number of entries to return"`
}

func (r *routes) addAudit() {
	add(r, spec{
		method: http.MethodGet, path: "/v1/audit", id: "listAudit", summary: "List audit log entries", role: api.Operator,
		detail: "Returns this node's audit log, oldest first. It records every change that was requested from this node, and a rate-limited sample of rejected requests. " +
			"Dry runs and other previews are recorded only if access is denied. " +
			"Each entry contains the hash of the previous one. Use meridian audit verify to check the files.",
	}, func(_ context.Context, in *auditInput) (api.Audit, error) {
		if r.audit == nil {
			return api.Audit{}, unsupported("audit log")
		}
		return r.audit.List(in.After, in.Limit)
	})
	add(r, spec{
		method: http.MethodGet, path: "/v1/cluster/audit", id: "listClusterAudit", role: api.Operator,
		summary: "List the audit log entries of all nodes",
		detail: "Merges this node's copies of the audit logs of all current and former nodes, " +
			"verifies each hash chain, and names the nodes whose entries may be missing.",
	}, func(ctx context.Context, q *api.AuditQuery) (api.ClusterAudit, error) {
		return r.sources.Audit(ctx, *q)
	})
}

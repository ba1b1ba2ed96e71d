package plans

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/backoff"
	"meridian/internal/catalogue"
	"meridian/internal/filewatch"
	"meridian/node/base/problems"
	"meridian/node/base/statefile"
	"meridian/node/declare/plans/planstore"
	"meridian/node/declare/plans/primary"
	"meridian/node/declare/plans/sources"
	"meridian/node/state/snapshot"
)

// serviceFile reads this node's service document, and knows whether it has changed.
type serviceFile struct {
	o       *Options
	history *planstore.History
	role    *primary.Role
	merger  *merger

	known    knownFile // guarded by the load lock
	lastRead atomic.Pointer[configs.Bundle]
	ignored  atomic.Pointer[string] // hash of the document, or nil unless it is ignored
	proposed atomic.Bool            // set once the file has been read after start-up
}

// byFile is the author of plans that were read from the primary's file.
const byFile = "file"

// errNoDocument means that the node file names no service document, so the plan has to
// come from other nodes.
var errNoDocument = errors.New("this node has no service document")

// read reads this node's service document.
func (sf *serviceFile) read() (*configs.Bundle, error) {
	b, err := sf.o.ReadDocument(sf.o.File)
	if err == nil {
		sf.lastRead.Store(b)
	}
	return b, err
}

// files lists the files to watch. They follow the document that was read last, even if it
// was rejected, because the fix may be in one of them.
func (sf *serviceFile) files() []string {
	if sf.o.File == "" {
		return nil
	}
	if b := sf.lastRead.Load(); b != nil {
		return sf.pathsOf(b)
	}
	return []string{sf.o.File}
}

// pathsOf lists the service document and the files that b references.
func (sf *serviceFile) pathsOf(b *configs.Bundle) []string {
	out := []string{sf.o.File}
	for _, name := range b.Sources() {
		out = append(out, filepath.Join(filepath.Dir(sf.o.File), filepath.FromSlash(name)))
	}
	return out
}

// isDisabled reports whether the service document is ignored because planSource is
// api. In that mode the file provides only the first plan.
func (sf *serviceFile) isDisabled() bool {
	return sf.o.Clustered && sf.o.Source == "api" && sf.o.Heads.Known()
}

// fileBlob is the state file that holds the knownFile.
const fileBlob = "planfile"

// knownFile identifies the content that this node's service document had when the node
// last applied it as the primary, or was promoted. The primary merges its file only
// if it differs from this.
type knownFile struct {
	Hash string `json:"hash"`
	Term uint64 `json:"term"` // term in which the hash was recorded
	// Restored is set from a restore until the file is applied. The first start after a
	// restore records the hash and the term. A standalone node uses the knownFile only while this is set.
	Restored bool `json:"restored,omitempty"`

	unsaved bool
}

// source returns "file" if this node applies its service document while it is the primary, and otherwise "api".
func (sf *serviceFile) source() string {
	if sf.o.File == "" {
		return "api"
	}
	return sf.o.Source
}

// primarySource returns the source of the primary. Until it has reported one, that is this node's.
func (sf *serviceFile) primarySource() string {
	if id := sf.role.Primary(); id != sf.o.Heads.Any.ID() {
		return cmp.Or(sf.o.Members.Reports()[id].PlanSource, sf.o.Source)
	}
	return sf.source()
}

// loadKnown reads the knownFile at start-up.
func (sf *serviceFile) loadKnown() {
	var known knownFile
	if sf.o.State.Restore(fileBlob, "modification times are used to detect changes to the service document", statefile.JSON(&known)) {
		sf.known = known
	}
	if known.Restored && known.Term == 0 {
		head, _ := sf.o.Heads.Newest()
		hash, _ := sf.hash() // an unusable file is reported when it is loaded
		sf.saveKnown(knownFile{Hash: hash, Term: max(1, head.Term), Restored: true})
	}
}

// remember records the hash of this node's service document. The caller must hold
// the load lock.
func (sf *serviceFile) remember(hash string, term uint64) {
	known := knownFile{Hash: hash, Term: term}
	if (sf.o.Clustered || sf.known.Restored) && sf.known != known {
		sf.saveKnown(known)
	}
}

// adopt remembers this node's file without applying it, so that only later edits count. The caller must hold
// the load lock.
func (sf *serviceFile) adopt(term, seq uint64) {
	if sf.source() != "file" {
		return
	}
	if b, err := sf.read(); err == nil && b.Document != nil {
		sf.remember(b.Hash, term)
		sf.adoptSource(b, seq)
	}
}

func (sf *serviceFile) adoptSource(b *configs.Bundle, seq uint64) {
	d := fileSubmission(sf.o, b)
	if s := sf.merger.sources.List().Find(d.source.Is); s == nil || s.Hash != b.Hash {
		d.source.Unapplied = !sf.wasApplied(b.Hash)
		sf.merger.record(d, seq)
	}
}

// needsMerge reports whether a standalone node's saved plan, which may be nil, has changes that its file may lack.
func (sf *serviceFile) needsMerge(saved *snapshot.Generation) bool {
	if sf.known.Restored || saved == nil {
		return sf.known.Restored
	}
	list := sf.merger.sources.List().UpTo(saved.Version.Seq)
	if s := list.Find((&sources.Source{Node: sf.o.Node}).Is); s != nil {
		return s.Hash != saved.Version.Hash || len(list.Sources) > 1
	}
	return slices.ContainsFunc(sf.history.Entries(), func(e planstore.Entry) bool { return e.By != "" && e.By != byFile })
}

func (sf *serviceFile) saveKnown(known knownFile) {
	err := sf.o.State.SaveJSON(fileBlob, known)
	sf.o.State.LogSaveError(fileBlob, err)
	known.unsaved = err != nil
	sf.known = known
}

// unchanged reports whether b, read from the primary's file, is the document that
// the file held before. The caller must hold the load lock.
func (sf *serviceFile) unchanged(b *configs.Bundle) bool {
	head, committed := sf.o.Heads.Newest()
	switch {
	case !sf.o.Clustered:
		return sf.known.Restored && b.Document != nil && b.HadHash(sf.known.Hash)
	case !committed || b.Document == nil:
		return false
	case b.Hash == sf.known.Hash:
		return true
	case b.HadHash(sf.known.Hash):
		// Only the release has changed. The file is proposed in place of the plan that it became, but not of a later one.
		return head.Hash != sf.known.Hash
	case sf.known.Term >= head.Term, head.By == byFile:
		return false
	}
	// There is no record of this term, as in the data directory of an earlier
	// release, and the plan did not come from the file. Deployment tools renew
	// modification times, so a document that was a plan before counts as old too.
	wasPlan := slices.ContainsFunc(sf.history.Entries(), func(p planstore.Entry) bool { return b.HadHash(p.Hash) })
	if !wasPlan && sf.modifiedAfter(b, head.At) {
		return false
	}
	sf.remember(b.Hash, head.Term)
	return true
}

// awaitEdit waits until the service document differs from b, or ctx ends.
func (sf *serviceFile) awaitEdit(ctx context.Context, b *configs.Bundle) {
	var files filewatch.Lazy
	for edited := false; !edited && backoff.Sleep(ctx.Done(), time.Second/4); {
		_ = files.Reload(time.Now(), 0, func() error { // the next load reports an error
			hash, err := sf.hash()
			edited = err == nil && hash != b.Hash
			return err
		}, sf.pathsOf(b)...)
	}
}

// modifiedAfter reports whether the service document or a file that it references was
// modified after t.
func (sf *serviceFile) modifiedAfter(b *configs.Bundle, t time.Time) bool {
	return slices.ContainsFunc(sf.pathsOf(b), func(path string) bool {
		info, err := os.Stat(path)
		return err == nil && info.ModTime().After(t)
	})
}

// hash reads this node's service document and returns its hash.
func (sf *serviceFile) hash() (string, error) {
	if sf.o.File == "" {
		return "", errNoDocument
	}
	b, err := sf.read()
	if err != nil {
		return "", err
	}
	if b.Document == nil {
		return "", fmt.Errorf("%s has errors; run meridian check to list them", sf.o.File)
	}
	return b.Hash, nil
}

// promotionWarnings says what becomes of this node's file when the node is promoted with a plan.
func (sf *serviceFile) promotionWarnings(plan *configs.Bundle) []api.Finding {
	if sf.o.Source != "file" {
		return nil
	}
	switch hash, err := sf.hash(); {
	case errors.Is(err, errNoDocument):
		return warning("plan_file_missing", "node %s has no service document, so while it is the primary, "+
			"change the plan with: meridian plan apply FILE", sf.o.Node)
	case err != nil:
		return warning("plan_file_missing", "node %s cannot use its service document: %s", sf.o.Node, Reason(err))
	case hash != plan.Hash:
		return warning("plan_file_differs", "%s on node %s differs from the plan: %s", sf.o.File, sf.o.Node, staleFileAdvice)
	}
	return nil
}

// staleFileAdvice explains what happens to a file that the primary has never applied.
const staleFileAdvice = "only what you edit in it from now on is applied. To update it, run: meridian plan pull FILE"

func warning(rule, format string, args ...any) []api.Finding {
	return []api.Finding{{Rule: rule, Severity: "warning", Text: fmt.Sprintf(format, args...)}}
}

// reportIgnored reports that this node's service document is not applied, unless it has been. It does so
// once per hash.
func (sf *serviceFile) reportIgnored(hash string) {
	if last := sf.ignored.Swap(&hash); last != nil && *last == hash || sf.wasApplied(hash) {
		return
	}
	sf.o.Logger.Warn("service document ignored", "file", sf.o.File, "reason", sf.whyIgnored())
	sf.o.Event(catalogue.PlanFileIgnored, "plan", "%s differs from the plan: %s", sf.o.File, sf.whyIgnored())
}

// wasApplied reports whether a document is the active plan, or the latest one of a source.
func (sf *serviceFile) wasApplied(hash string) bool {
	isIt := func(s *sources.Source) bool { return s.Hash == hash && !s.Unapplied }
	return planHash(sf.o.Publisher.Load()) == hash || sf.merger.sources.List().Find(isIt) != nil
}

// reportProblem reports an ignored file. That is a warning if it was edited on a former primary.
func (sf *serviceFile) reportProblem(add problems.Add) {
	hash := sf.ignored.Load()
	if hash == nil || sf.wasApplied(*hash) {
		return
	}
	code, own := catalogue.PlanFileIgnored, sf.merger.sources.List().Find((&sources.Source{Node: sf.o.Node}).Is)
	if own != nil && own.Hash != *hash && !sf.isDisabled() && sf.role.Primary() != sf.o.Heads.Any.ID() {
		code = catalogue.PlanRejected
	}
	add(code, "plan", "%s differs from the plan: %s", sf.o.File, sf.whyIgnored())
}

func (sf *serviceFile) whyIgnored() string {
	switch primary := sf.role.Primary(); {
	case sf.isDisabled():
		return "the file is ignored because planSource is api"
	case primary == sf.o.Heads.Any.ID():
		return staleFileAdvice
	default:
		return "the file is ignored because node " + sf.o.Members.NameOf(primary) + " is the primary. " +
			"To apply its edits, run: meridian plan apply FILE"
	}
}

func (sf *serviceFile) clearIgnored() { sf.ignored.Store(nil) }

func (sf *serviceFile) setProposed(proposed bool) { sf.proposed.Store(proposed) }

// retrySave retries a failed save of the knownFile. The caller must hold the load lock.
func (sf *serviceFile) retrySave() {
	if sf.known.unsaved {
		sf.saveKnown(sf.known)
	}
}

// shouldPropose reports whether this node has to commit the first plan, or check
// whether its file changed while it was stopped. It returns true once, until proposed is reset.
func (sf *serviceFile) shouldPropose() bool {
	sf.role.NoteStandIn()
	return !sf.proposed.Load() && sf.role.IsPrimary() && !sf.proposed.Swap(true)
}

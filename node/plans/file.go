package plans

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/node/support/statefile"
)

// fileBlob is the state file that holds the knownFile.
const fileBlob = "planfile"

// knownFile identifies the content that this node's service document had when the node
// last applied it as the primary, or was promoted. The primary proposes its file only
// if it differs from this. Comparing the file with the active plan instead would undo
// every change that did not come from the file.
type knownFile struct {
	Hash string `json:"hash"`
	Term uint64 `json:"term"` // term in which the hash was recorded
	// Restored is set from a restore until the file is applied. The first start records the
	// hash and the term. A standalone node uses the knownFile only while this is set.
	Restored bool `json:"restored,omitempty"`

	unsaved bool
}

// source returns how the plan is changed while this node is the primary. A node without a
// service document accepts changes through the API, whatever its planSource is.
func (pl *Plans) source() string {
	if pl.path == "" {
		return "api"
	}
	return pl.opts.Source
}

// primarySource returns the source of the primary. Earlier releases do not report theirs.
func (pl *Plans) primarySource() string {
	if id := pl.Primary(); id != pl.heads.ID() {
		return cmp.Or(pl.members.Reports()[id].PlanSource, pl.opts.Source)
	}
	return pl.source()
}

// loadKnownFile reads the knownFile at start-up.
func (pl *Plans) loadKnownFile() {
	var known knownFile
	if pl.state.Restore(fileBlob, "modification times are used to detect changes to the service document", statefile.JSON(&known)) {
		pl.known = known
	}
	if known.Restored && known.Term == 0 {
		head, _ := pl.heads.Newest()
		hash, _ := pl.fileHash() // an unusable file is reported when it is loaded
		pl.saveKnownFile(knownFile{Hash: hash, Term: max(1, head.Term), Restored: true})
	}
}

// rememberFile records the hash of this node's service document. The caller must hold
// the load lock.
func (pl *Plans) rememberFile(hash string, term uint64) {
	known := knownFile{Hash: hash, Term: term}
	if (pl.opts.Clustered || pl.known.Restored) && pl.known != known {
		pl.saveKnownFile(known)
	}
}

func (pl *Plans) saveKnownFile(known knownFile) {
	err := pl.state.SaveJSON(fileBlob, known)
	pl.state.LogSaveError(fileBlob, err)
	known.unsaved = err != nil
	pl.known = known
}

// fileUnchanged reports whether b, read from the primary's file, is the document that
// the file held before. The caller must hold the load lock.
func (pl *Plans) fileUnchanged(b *configs.Bundle) bool {
	head, committed := pl.heads.Newest()
	switch {
	case !pl.opts.Clustered:
		return pl.known.Restored && b.Document != nil && b.Hash == pl.known.Hash
	case !committed || b.Document == nil:
		return false
	case b.Hash == pl.known.Hash:
		return true
	case b.FormerHash == pl.known.Hash:
		// Only the encoding has changed. The corrected one replaces the same plan, but not a later one.
		return head.Hash != b.FormerHash
	case pl.known.Term >= head.Term, head.By == byFile:
		return false
	}
	// There is no record of this term, as in the data directory of an earlier
	// release, and the plan did not come from the file. Deployment tools renew
	// modification times, so a document that was a plan before counts as old too.
	wasPlan := slices.ContainsFunc(pl.history(), func(p historyEntry) bool { return p.Hash == b.Hash || p.Hash == b.FormerHash })
	if !wasPlan && pl.modifiedAfter(b, head.At) {
		return false
	}
	pl.rememberFile(b.Hash, head.Term)
	return true
}

// modifiedAfter reports whether the service document or a file that it references was
// modified after t.
func (pl *Plans) modifiedAfter(b *configs.Bundle, t time.Time) bool {
	return slices.ContainsFunc(pl.pathsOf(b), func(path string) bool {
		info, err := os.Stat(path)
		return err == nil && info.ModTime().After(t)
	})
}

// fileHash reads this node's service document and returns its hash.
func (pl *Plans) fileHash() (string, error) {
	if pl.path == "" {
		return "", errNoDocument
	}
	b, err := pl.readDocument()
	if err != nil {
		return "", err
	}
	if b.Document == nil {
		return "", fmt.Errorf("%s has errors; run meridian check to list them", pl.path)
	}
	return b.Hash, nil
}

// fileWarnings compares this node's file with a plan that it is about to write
// as the primary. It also returns the hash of the file, which is empty if plans
// do not come from files or the file is unusable.
func (pl *Plans) fileWarnings(plan *configs.Bundle) (hash string, warnings []api.Finding) {
	if pl.source() != "file" {
		return "", nil
	}
	hash, err := pl.fileHash()
	switch {
	case err != nil:
		warnings = warning("plan_file_missing", "node %s cannot use its service document: %s", pl.opts.Node, Reason(err))
	case hash != plan.Hash:
		warnings = warning("plan_file_differs", "%s on node %s differs from the plan: %s", pl.path, pl.opts.Node, staleFileAdvice)
	}
	return hash, warnings
}

// staleFileAdvice explains what happens to a file of the primary that differs
// from the plan and has not changed.
const staleFileAdvice = "the file is ignored until it changes, and the next edit will replace the whole plan. " +
	"Update it first with meridian plan show --out DIR, or apply it unchanged with meridian plan apply FILE"

func warning(rule, format string, args ...any) []api.Finding {
	return []api.Finding{{Rule: rule, Severity: "warning", Text: fmt.Sprintf(format, args...)}}
}

// isIgnoredFile reports whether in matches this node's service document and differs
// from the newest plan.
func (pl *Plans) isIgnoredFile(in *api.Bundle) bool {
	if in == nil {
		return false
	}
	b, err := parseBundle(*in)
	if err != nil || b.Hash == pl.planHash() && !pl.Refused() {
		return false
	}
	hash, err := pl.fileHash()
	return err == nil && hash == b.Hash
}

// reportIgnored reports that this node's service document is not applied. It does so
// once per hash.
func (pl *Plans) reportIgnored(hash string) {
	if last := pl.ignored.Swap(&hash); last != nil && *last == hash {
		return
	}
	pl.log.Warn("service document ignored", "file", pl.path, "reason", pl.whyIgnored())
	pl.event(catalogue.PlanFileIgnored, "plan", "%s differs from the plan: %s", pl.path, pl.whyIgnored())
}

func (pl *Plans) whyIgnored() string {
	switch primary := pl.Primary(); {
	case pl.ignoresFile():
		return "the file is ignored because planSource is api"
	case primary == pl.heads.ID():
		return staleFileAdvice
	default:
		return "the file is ignored because node " + pl.members.NameOf(primary) + " is the primary"
	}
}

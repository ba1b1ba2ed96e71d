package problems

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/text/shorten"
	"meridian/node/base/members/nodereport"
)

const (
	// textRefresh is the minimum time between two changes of a reported text. Errors often
	// contain counts or port numbers, and each change would send a new report to all nodes.
	textRefresh = time.Minute
	// resolveDelay is the time that other nodes get to notice and report the end of a
	// problem that this node had too.
	resolveDelay = 5 * time.Second
	// After a poll, a Tracker pauses for pauseFactor times as long as the poll took, so that
	// a large plan costs a small share of one CPU. longestPause is for polls that were slow
	// because the process was suspended.
	pauseFactor, longestPause = 20, 10 * time.Second
)

// isLocal reports whether only this node can detect a problem. That includes problems with
// certificates other than those of acmeHosts, since they come from local files.
func isLocal(p *api.Problem, acmeHosts []string) bool {
	host, certificate := strings.CutPrefix(p.Subject, "certificate/")
	return catalogue.ProblemOf(p.Code).Scope == catalogue.OwnNode || certificate && !slices.Contains(acmeHosts, host)
}

// key identifies a problem over time and across nodes.
type key struct{ severity, code, subject string }

func keyOf(severity, code, subject string) key {
	return key{severity, shorten.To(code, nodereport.MaxProblemSubject), shorten.To(subject, nodereport.MaxProblemSubject)}
}

// tracked is a problem that this node has, or had until recently.
type tracked struct {
	text          string
	written, seen time.Time // when text was last changed, and when the problem was last found
}

// Findings are the problems that a node found in its latest poll. They must not be modified.
type Findings struct {
	Own      []nodereport.OwnProblem // for nodereport.Report.Own
	Critical []nodereport.OwnProblem // for nodereport.Report.Critical
	Common   []api.Problem           // all problems that other nodes can detect too
	All      []api.Problem

	Complete Lists  // Own and Critical before they were shortened; empty unless Digest is set
	Digest   string // for nodereport.Report.ProblemsDigest

	Age time.Duration // since that poll began
}

// Lists holds the problems that a node reports to the others, without a limit on their number.
type Lists struct {
	Own      []nodereport.OwnProblem `json:"own"`
	Critical []nodereport.OwnProblem `json:"critical"`
}

// digest identifies the problems, regardless of their order and texts.
func (l Lists) digest() string {
	var sum uint64
	for _, p := range slices.Concat(l.Own, l.Critical) {
		hash := sha256.Sum256([]byte(p.Severity + " " + p.Code + " " + p.Subject))
		sum += binary.BigEndian.Uint64(hash[:])
	}
	return strconv.FormatUint(sum, 36)
}

// Tracker follows the problems of this node. The zero value is ready to use. It is safe
// for concurrent use, except that only one goroutine may call Poll.
type Tracker struct {
	pausedUntil time.Time                 // owned by Poll
	polled      atomic.Pointer[time.Time] // when the latest finished poll began

	mu       sync.Mutex
	recent   map[key]tracked
	findings Findings
}

// Poll updates the findings, and should be called every second. find must return only the
// problems that this node detects itself, or nodes would repeat each other's problems
// forever. acmeHosts are the hosts with automatic certificates.
func (t *Tracker) Poll(find func() []api.Problem, acmeHosts []string) {
	start := time.Now()
	if start.Before(t.pausedUntil) {
		return
	}
	all := find()
	now := time.Now()
	t.update(now, all, acmeHosts)
	t.polled.Store(&start)
	t.pausedUntil = now.Add(pauseAfter(now.Sub(start)))
}

func pauseAfter(took time.Duration) time.Duration { return min(pauseFactor*took, longestPause) }

// Findings returns the result of the latest poll.
func (t *Tracker) Findings() Findings {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.findings
	if polled := t.polled.Load(); polled != nil {
		f.Age = time.Since(*polled)
	}
	return f
}

func (t *Tracker) update(now time.Time, all []api.Problem, acmeHosts []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := Findings{All: all}
	for _, p := range all {
		if isLocal(&p, acmeHosts) {
			if p.Severity != catalogue.Info {
				entry, _ := t.track(now, &p)
				f.Own = append(f.Own, entry)
			}
			continue
		}
		f.Common = append(f.Common, p)
		if p.FollowsFrom == "" && showsEverywhere(p.Severity, p.Code) {
			// Wait for a second poll, because nodes briefly disagree while a change spreads.
			if entry, known := t.track(now, &p); known {
				f.Critical = append(f.Critical, entry)
			}
		}
	}
	maps.DeleteFunc(t.recent, func(_ key, p tracked) bool { return now.Sub(p.seen) >= resolveDelay })
	if max(len(f.Own), len(f.Critical)) > nodereport.MaxOwn {
		f.Complete = Lists{slices.Clone(f.Own), slices.Clone(f.Critical)}
		f.Digest = f.Complete.digest()
	}
	f.Own, f.Critical = shortlist(f.Own), shortlist(f.Critical)
	t.findings = f
}

// track returns the report entry of a problem, and whether it was found before. The caller
// must hold t.mu.
func (t *Tracker) track(now time.Time, p *api.Problem) (entry nodereport.OwnProblem, known bool) {
	if t.recent == nil {
		t.recent = map[key]tracked{}
	}
	k := keyOf(p.Severity, p.Code, p.Subject)
	state, known := t.recent[k]
	if text := withSuffix(p.Text, ""); text != state.text && now.Sub(state.written) >= textRefresh {
		state.text, state.written = text, now
	}
	state.seen = now
	t.recent[k] = state
	return nodereport.OwnProblem{Severity: k.severity, Code: k.code, Subject: k.subject, Text: state.text}, known
}

// withSuffix appends suffix to text, and shortens text so that both fit into a report.
func withSuffix(text, suffix string) string {
	if len(text)+len(suffix) > nodereport.MaxProblemText {
		suffix = " …" + suffix
	}
	return shorten.To(text, nodereport.MaxProblemText-len(suffix)) + suffix
}

// shortlist returns the problems that fit into a report, in a stable order. Critical
// problems come first. The codes take turns, so that many problems of one kind do not hide
// another kind.
func shortlist(all []nodereport.OwnProblem) []nodereport.OwnProblem {
	slices.SortFunc(all, func(a, b nodereport.OwnProblem) int {
		return cmp.Or(cmp.Compare(a.Severity, b.Severity), cmp.Compare(a.Code, b.Code), cmp.Compare(a.Subject, b.Subject))
	})
	if all = slices.Compact(all); len(all) <= nodereport.MaxOwn {
		return all
	}
	turn, count := map[nodereport.OwnProblem]int{}, map[string]int{}
	for _, p := range all {
		turn[p] = count[p.Code]
		count[p.Code]++
	}
	slices.SortStableFunc(all, func(a, b nodereport.OwnProblem) int {
		return cmp.Or(cmp.Compare(a.Severity, b.Severity), cmp.Compare(turn[a], turn[b]))
	})
	last := &all[nodereport.MaxOwn-1]
	last.Text = withSuffix(last.Text, fmt.Sprintf(" (the node's own status shows %s)", api.Counted(len(all)-nodereport.MaxOwn, "more problem")))
	return all[:nodereport.MaxOwn]
}

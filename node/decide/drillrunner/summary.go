package drillrunner

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"time"

	"meridian/internal/drill"
	"meridian/node/state/snapshot"
)

// stage is how far the measurements after the end of a drill have progressed.
type stage int

const (
	stageEnded    stage = iota // in-flight requests can still change the result
	stageSettled               // the result is final, but the recovery is still being measured
	stageComplete              // measuring has stopped
)

// sampleSlack allows for the time between two samples, and for nodes that apply the end
// of a drill a moment later.
const sampleSlack = 2 * time.Second

// stageOf returns the stage of measurements that extend this far past the end of a drill.
func stageOf(tail time.Duration) stage {
	switch {
	case tail >= afterDrill-sampleSlack:
		return stageComplete
	case tail >= drill.Settle:
		return stageSettled
	}
	return stageEnded
}

// expectedStage returns the stage that the logs of all running nodes have reached.
func expectedStage(ended, now time.Time) stage { return stageOf(now.Sub(ended) - sampleSlack) }

// summary describes one version of a stored report. It is all that a node keeps of the
// report in memory.
type summary struct {
	Verdict  drill.Verdict `json:"verdict"`
	Logs     int           `json:"logs"`              // number of node logs in the report
	Missing  int           `json:"missing,omitempty"` // number of logs that could not be read
	Complete bool          `json:"complete"`          // all requests were counted
	Lifted   bool          `json:"lifted"`            // every log has the end of the drill
	Tail     time.Duration `json:"tail"`              // how far the shortest log extends past the end
	Built    time.Time     `json:"built"`
	Hash     string        `json:"hash"`
}

func summarize(r *drill.Report, encoded []byte, tail time.Duration, now time.Time) summary {
	hash := sha256.Sum256(encoded)
	return summary{
		Verdict: r.Verdict, Logs: len(r.Nodes), Missing: len(r.Missing), Complete: len(r.Incomplete) == 0,
		Lifted: r.Outcome.State == drill.Ended, Tail: tail, Built: now.UTC(), Hash: hex.EncodeToString(hash[:16]),
	}
}

// finished reports whether there is a stored report that no other version can improve on.
func (s *summary) finished() bool {
	return s != nil && stageOf(s.Tail) == stageComplete && s.Missing == 0 && s.Lifted
}

// improvable reports whether a rebuilt report might replace this one, which may be nil,
// given the stage of the logs and the number of participants that are reachable.
func (s *summary) improvable(expected stage, reachable int) bool {
	if s == nil || !s.Lifted || expected == stageEnded || s.Missing > 0 && reachable > s.Logs {
		return true
	}
	has := stageOf(s.Tail)
	return has < expected && (reachable >= s.Logs || has == stageEnded)
}

// replaces reports whether s is a better version of a report than old, which may be nil.
func (s *summary) replaces(old *summary) bool { return old == nil || s.compare(old) > 0 }

// compare orders the versions of a report; the greatest is kept. The more certain result
// takes precedence, and then the version with more data. Of equally good versions the
// first one stays, so that a report does not change without need.
func (s *summary) compare(o *summary) int {
	return cmp.Or(
		cmp.Compare(s.certainty(), o.certainty()), cmp.Compare(s.Logs, o.Logs), compareBool(s.Complete, o.Complete),
		cmp.Compare(o.Missing, s.Missing), compareBool(s.Lifted, o.Lifted),
		cmp.Compare(min(s.Tail, drill.Settle), min(o.Tail, drill.Settle)), cmp.Compare(stageOf(s.Tail), stageOf(o.Tail)),
		o.Built.Compare(s.Built), cmp.Compare(s.Hash, o.Hash),
	)
}

// certainty ranks results. The highest is one that is based on all requests. Next is a
// violation that shows in a part of them, so that losing a node cannot hide it.
func (s *summary) certainty() int {
	switch {
	case s.Complete && s.Lifted && stageOf(s.Tail) >= stageSettled:
		return 3
	case s.Verdict == drill.NotMet:
		return 2
	case s.Verdict == drill.Met:
		return 1
	}
	return 0
}

func compareBool(a, b bool) int { return cmp.Compare(snapshot.Number(a), snapshot.Number(b)) }

package plans

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"meridian/intent"
	"meridian/node/current"
	"meridian/node/replica"
)

// historyIndexBlob is the state file that lists all plans this node has, newest
// last.
const historyIndexBlob = "plans"

// historyBlob is the state file of a plan in the history.
func historyBlob(v intent.PlanVersion) string { return fmt.Sprintf("plan-%d-%d", v.Term, v.Seq) }

// pastPlan is an entry of the history.
type pastPlan struct {
	Term   uint64    `json:"term"`
	Seq    uint64    `json:"seq"`
	Hash   string    `json:"hash"`
	At     time.Time `json:"at"`
	By     string    `json:"by,omitempty"`
	Reason string    `json:"reason,omitempty"`
	Writer string    `json:"writer,omitempty"`
	Bytes  int       `json:"bytes"`
}

func (p pastPlan) version() intent.PlanVersion {
	return intent.PlanVersion{Term: p.Term, Seq: p.Seq, Hash: p.Hash}
}

// history reads the list of plans, newest last.
func (pl *Plans) history() []pastPlan {
	g, err := pl.Disk.Load(historyIndexBlob)
	if err != nil {
		return nil
	}
	var out []pastPlan
	if err := json.Unmarshal(g.Data, &out); err != nil {
		pl.Log.Error("plan history not readable", "error", err)
	}
	return out
}

// record adds a plan to the list.
func (pl *Plans) record(g *current.Generation, h replica.Head) {
	all := pl.history()
	if slices.ContainsFunc(all, func(p pastPlan) bool { return p.version() == g.Version }) {
		return
	}
	all = append(all, pastPlan{
		Term: g.Version.Term, Seq: g.Version.Seq, Hash: g.Version.Hash, At: h.At, By: h.By, Reason: h.Reason,
		Writer: pl.members.NameOf(h.Writer), Bytes: g.Bundle.Size(),
	})
	if err := pl.Save(historyIndexBlob, all); err != nil {
		pl.Log.Warn("plan history not saved", "error", err)
	}
}

// past reads a plan of the history.
func (pl *Plans) past(v intent.PlanVersion) (*keptPlan, error) {
	saved, err := pl.Disk.Load(historyBlob(v))
	if err != nil {
		return nil, fmt.Errorf("reading plan %d of term %d: %w", v.Seq, v.Term, err)
	}
	_, kept, err := decodePlan(saved.Data)
	if err != nil {
		return nil, fmt.Errorf("reading plan %d of term %d: %w", v.Seq, v.Term, err)
	}
	return kept, nil
}

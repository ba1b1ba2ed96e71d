package replica

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
)

// Report is what a node sends to the others about itself, every second: what it
// serves and what it has counted since it started.
type Report struct {
	version cluster.Version

	Term         uint64            `json:"term"`
	Seq          uint64            `json:"seq"`
	Hash         string            `json:"hash"`
	Provisional  bool              `json:"provisional,omitempty"`
	Unassigned   bool              `json:"unassigned,omitempty"` // the plan does not have its location
	Alone        bool              `json:"alone,omitempty"`      // no contact to most locations
	Refused      string            `json:"refused,omitempty"`    // why the newest plan is not served
	RefusedSeq   uint64            `json:"refusedSeq,omitempty"`
	Rejected     *Rejection        `json:"rejected,omitempty"`
	Answers      map[string]uint64 `json:"answers,omitempty"`  // answers given, by location
	Arrivals     map[string]uint64 `json:"arrivals,omitempty"` // requests received, by outcome
	Errors       uint64            `json:"errors,omitempty"`   // of them, those answered with 500 and above, or cut off
	Breakers     []byte            `json:"breakers,omitempty"` // breaker.EncodeRow; absent without a gateway
	Unresponsive []Unreachable     `json:"silent,omitempty"`   // unresponsive backends; at most edge.MaxUnresponsive
	Scaling      *Scaling          `json:"scaling,omitempty"`  // absent without a driver

	Superseded []intent.PlanVersion `json:"superseded,omitempty"` // superseded plans that are neither restored nor dismissed

	Certificates bool `json:"certificates,omitempty"` // it can order certificates
	Notifies     bool `json:"notifies,omitempty"`     // it can send notifications

	Latency Latency `json:"latency,omitzero"` // absent in reports of earlier releases

	Own []OwnProblem `json:"own,omitempty"` // what only this node knows to be wrong; at most MaxOwn

	// Started is when the node started, or went on after it was suspended, by its own
	// clock: the same in every report, so that all nodes find the same one to have run
	// longest.
	Started time.Time `json:"started,omitzero"`

	// Load has the metrics of the gateway in the last second, by their names in
	// package autoscale; without those that were not measured. Numbers of requests
	// follow from Arrivals.
	Load map[string]float64 `json:"load,omitempty"`
}

func (r Report) Plan() intent.PlanVersion {
	return intent.PlanVersion{Term: r.Term, Seq: r.Seq, Hash: r.Hash}
}

func parseReport(r cluster.Record) (out Report, err error) {
	if err := own(r); err != nil {
		return out, err
	}
	if err := json.Unmarshal(r.Body, &out); err != nil {
		return out, fmt.Errorf("reading the report of node %s: %w", r.Key, err)
	}
	out.version = r.Version
	return out, nil
}

// CutPart splits the key of a part into the node and the part's number.
func CutPart(key string) (node, part string, found bool) { return strings.Cut(key, "/") }

// Rejection is a service document that cannot be used; the last good plan serves.
type Rejection struct {
	File  string    `json:"file"`
	Since time.Time `json:"since"`          // since when no newer document could be used, by the node's clock
	Why   string    `json:"why"`            // with file, line and column; from another node at most maxRejection bytes
	Held  bool      `json:"held,omitempty"` // it compiles there, and is held
}

// maxRejection is the most bytes of a rejection's reason that is sent to other
// nodes.
const maxRejection = 1 << 10

// Short is r with its reason cut to the length that is sent to other nodes.
func (r *Rejection) Short() *Rejection {
	if r == nil || len(r.Why) <= maxRejection {
		return r
	}
	out := *r
	out.Why = Cut(r.Why, maxRejection) + " …"
	return &out
}

// Unreachable is an unresponsive backend of a gateway, as sent in reports.
// Times are durations, so that they are right by other clocks too.
type Unreachable struct {
	Backend  string `json:"backend"`
	SinceMs  int64  `json:"sinceMs"` // time since the first failed attempt in a row
	LastMs   int64  `json:"lastMs"`  // time since the last one
	Attempts int    `json:"attempts"`
	Why      string `json:"why"` // of the last one, at most 96 bytes
}

// Since returns when the first attempt in the row failed.
func (s *Unreachable) Since(now time.Time) time.Time {
	return now.Add(-time.Duration(s.SinceMs) * time.Millisecond)
}

// Text describes it in a sentence.
func (s *Unreachable) Text(now time.Time) string {
	last := (time.Duration(s.LastMs) * time.Millisecond).Round(time.Second)
	return fmt.Sprintf("%s has answered none of %d attempts since %s, last asked %v ago: %s",
		strings.TrimSuffix(s.Backend, "/"), s.Attempts, s.Since(now).UTC().Format(time.RFC3339), last, s.Why)
}

// OwnProblem is a problem in the status of one node that the others do not have.
type OwnProblem struct {
	Severity string `json:"severity"`
	Code     string `json:"code"`
	Subject  string `json:"subject"`
	Text     string `json:"text"` // at most MaxScalingText bytes
}

// MaxOwn is the most problems of its own that a node reports.
const MaxOwn = 8

// Scaling is what a node reports that can change the number of units of its
// location.
type Scaling struct {
	Driver string `json:"driver"` // its kind, as kubernetes

	Applied intent.ID `json:"applied,omitzero"`  // order that was carried out last, by whichever node
	Units   *int      `json:"units,omitempty"`   // that the location is meant to have; only of the node that acts for it
	Answer  string    `json:"answer,omitempty"`  // of the driver to the last order that it carried out, at most MaxScalingText bytes
	Missing bool      `json:"missing,omitempty"` // a metric of the active profile is missing
	Full    bool      `json:"full,omitempty"`    // a rule asks for more units than the profile allows

	Attempts int       `json:"attempts,omitempty"` // that have failed since the last success
	Order    intent.ID `json:"order,omitzero"`     // that they were for
	Error    string    `json:"error,omitempty"`    // of the last one, at most MaxScalingText bytes
	RetryMs  int64     `json:"retryMs,omitempty"`  // until the next one
}

// MaxScalingText is the most bytes of a text in Scaling: reports are small.
const MaxScalingText = 160

// Cut returns the start of s, whole characters in at most limit bytes.
func Cut(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	return strings.ToValidUTF8(s[:limit], "")
}

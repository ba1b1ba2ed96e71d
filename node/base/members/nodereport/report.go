package nodereport

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"strings"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/success"
	"meridian/internal/text/shorten"
	"meridian/routing"
)

// Report is the status that each node sends to the others, or renews, every second. Its
// counters start at zero when the node starts.
type Report struct {
	Disposable bool `json:"disposable,omitempty"` // see intent.Node.Disposable

	version cluster.Version

	Term         uint64            `json:"term"`
	Seq          uint64            `json:"seq"`
	Hash         string            `json:"hash"`
	Unassigned   bool              `json:"unassigned,omitempty"` // the node's location is not in the plan
	Refused      string            `json:"refused,omitempty"`    // why the node has not applied the newest plan
	RefusedSeq   uint64            `json:"refusedSeq,omitempty"`
	Rejected     *Rejection        `json:"rejected,omitempty"`
	Answers      map[string]uint64 `json:"answers,omitempty"`  // answers given, by location
	Arrivals     map[string]uint64 `json:"arrivals,omitempty"` // requests received, by outcome
	Errors       uint64            `json:"errors,omitempty"`   // requests that failed with a 5xx status or were aborted
	Breakers     []byte            `json:"breakers,omitempty"` // breaker.EncodeRow; absent without a gateway
	Unresponsive []Unreachable     `json:"silent,omitempty"`   // unresponsive backends
	Scaling      *Scaling          `json:"scaling,omitempty"`  // absent without a driver

	Unusable     []string `json:"unusable,omitempty"`     // backends that the gateway cannot use, in lower case
	MoreUnusable []byte   `json:"moreUnusable,omitempty"` // see SetUnusable

	Results    Results `json:"results,omitempty"`
	AllResults bool    `json:"allResults,omitempty"` // false if some did not fit

	Outliers []Outlier `json:"outliers,omitempty"`

	Replaced *ReplacedCertificate `json:"replaced,omitempty"`

	PlanSource string `json:"planSource,omitempty"` // how the plan is changed while the node is the primary

	Superseded []intent.PlanVersion `json:"superseded,omitempty"` // superseded plans that are neither restored nor dismissed

	Certificates bool `json:"certificates,omitempty"` // the node can order certificates
	Notifies     bool `json:"notifies,omitempty"`     // the node can send notifications
	Steering     bool `json:"steering,omitempty"`     // the node has steering decisions for the others

	Readiness Readiness `json:"readiness,omitzero"`

	Announced []netip.Addr `json:"announced,omitempty"` // addresses whose routes are enabled in its BGP speaker

	Latency Latency `json:"latency,omitzero"`

	Own []OwnProblem `json:"own,omitempty"` // problems that only this node can detect; at most MaxOwn

	// Critical holds the node's other critical problems and its warm-ups, at most MaxOwn. They are
	// separate because notifications announce Own once for each node, and all nodes may have these.
	Critical []OwnProblem `json:"critical,omitempty"`

	// ProblemsDigest is set if Own or Critical is incomplete. It changes whenever a problem
	// begins or ends, so that the sender of notifications knows when to fetch all of them.
	ProblemsDigest string `json:"problemsDigest,omitempty"`

	// Started is the time, on the node's own clock, at which it started or resumed from a
	// suspension. It is the same in every report, so all nodes agree on which node has run
	// the longest.
	Started time.Time `json:"started,omitzero"`

	// Load holds the gateway's metrics for the last second, under their names in package
	// autoscale. Metrics that were not measured are omitted. Request counts are derived
	// from Arrivals.
	Load map[string]float64 `json:"load,omitempty"`
}

// ReplacedCertificate is a recent servercert.Replacement.
type ReplacedCertificate struct {
	File  string    `json:"file"`
	At    time.Time `json:"at"`
	Hosts []string  `json:"hosts"`
}

// Results holds the results of a gateway's requests for the services that may be failing, by
// the location that handled them.
type Results = map[routing.ProfileName]map[routing.LocationName]*success.Evidence

func (r Report) Plan() intent.PlanVersion {
	return intent.PlanVersion{Term: r.Term, Seq: r.Seq, Hash: r.Hash}
}

// Repeats reports whether renewing an earlier report is as good as sending r. CPU and
// memory use vary even on an idle node, so the values in Load count only if exactLoad is
// set.
func (r Report) Repeats(earlier Report, exactLoad bool) bool {
	sameLoad := maps.EqualFunc(r.Load, earlier.Load, func(a, b float64) bool { return a == b || !exactLoad })
	r.Load, earlier.Load = nil, nil
	return sameLoad && reflect.DeepEqual(r, earlier)
}

// Parse reads the record of a report.
func Parse(r cluster.Record) (out Report, err error) {
	if err := json.Unmarshal(r.Body, &out); err != nil {
		return out, fmt.Errorf("reading the report of node %s: %w", r.Key, err)
	}
	out.version = r.Version
	return out, nil
}

// Displaces reports whether r is a later report of the same node than o.
func (r Report) Displaces(o Report) bool { return o.version.Less(r.version) }

// Rejection describes a service document that was rejected. The last good plan stays
// active.
type Rejection struct {
	File  string    `json:"file"`
	Since time.Time `json:"since"`          // time of the first of the consecutive rejections, on the node's clock
	Why   string    `json:"why"`            // includes file, line and column; at most maxRejection bytes in a report
	Held  bool      `json:"held,omitempty"` // the document is valid, but a safety check has put it on hold
}

// maxRejection is the maximum length, in bytes, of the reason in a report.
const maxRejection = 1 << 10

// Short returns r with its reason truncated for a report.
func (r *Rejection) Short() *Rejection {
	if r == nil || len(r.Why) <= maxRejection {
		return r
	}
	out := *r
	out.Why = shorten.To(r.Why, maxRejection) + " …"
	return &out
}

// Unreachable describes a backend that does not respond to a gateway. It uses durations
// instead of timestamps, so that it does not depend on synchronized clocks.
type Unreachable struct {
	Backend  string `json:"backend"`
	SinceMs  int64  `json:"sinceMs"` // time since the first of the consecutive failures
	LastMs   int64  `json:"lastMs"`  // time since the latest failure
	Attempts int    `json:"attempts"`
	Why      string `json:"why"` // error of the latest failure; at most 96 bytes
}

// Since returns the time of the first of the consecutive failures.
func (s *Unreachable) Since(now time.Time) time.Time {
	return now.Add(-time.Duration(s.SinceMs) * time.Millisecond)
}

// Text describes the failures in a sentence.
func (s *Unreachable) Text(now time.Time) string {
	last := (time.Duration(s.LastMs) * time.Millisecond).Round(time.Second)
	return fmt.Sprintf("%s has not responded to any of %d attempts since %s (last tried %v ago): %s",
		strings.TrimSuffix(s.Backend, "/"), s.Attempts, s.Since(now).UTC().Format(time.RFC3339), last, s.Why)
}

// OwnProblem is a status problem that the reporting node has detected itself.
type OwnProblem struct {
	Severity string `json:"severity"`
	Code     string `json:"code"`
	Subject  string `json:"subject"`
	Text     string `json:"text"`
}

// Limits of the problems in a report.
const (
	MaxOwn            = 8   // entries in each list
	MaxProblemSubject = 160 // bytes
	MaxProblemText    = 320 // bytes
)

// Scaling is the part of a report from a node that has an autoscaling driver.
type Scaling struct {
	Driver string `json:"driver"` // kind of driver, such as "kubernetes"

	Applied intent.ID `json:"applied,omitzero"`  // the last scaling request that any node executed
	Units   *int      `json:"units,omitempty"`   // desired number of units; set only by the node that scales the location
	Answer  string    `json:"answer,omitempty"`  // the driver's response to the last request; at most MaxScalingText bytes
	Missing bool      `json:"missing,omitempty"` // a metric of the active profile is missing
	Full    bool      `json:"full,omitempty"`    // a rule calls for more units than the profile allows

	Attempts int       `json:"attempts,omitempty"` // failed attempts since the last success
	Order    intent.ID `json:"order,omitzero"`     // the request that those attempts were for
	Error    string    `json:"error,omitempty"`    // error of the latest attempt; at most MaxScalingText bytes
	RetryMs  int64     `json:"retryMs,omitempty"`  // time until the next attempt
}

// MaxScalingText is the maximum length, in bytes, of a text in Scaling. It keeps
// reports small.
const MaxScalingText = 160

// Outlier is a pool member that is clearly worse than the others at a gateway.
type Outlier struct {
	Backend string `json:"backend"`
	Text    string `json:"text"`
}

// ChangeWindow covers the time that it takes to notice the outage of a quiet service.
const ChangeWindow = 3 * time.Minute

package drill

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"meridian/routing"
)

// MaxSpec is the maximum size of an encoded Spec in bytes. The spec is replicated to all nodes, as
// part of the routing override that takes the location out of service.
const MaxSpec = 16 << 10

// Mode is how a drill takes its location out of service.
type Mode string

// These are the modes of a drill.
const (
	// Drain withdraws the location from DNS, and relays the requests that still reach it to another
	// location.
	Drain Mode = "drain"
	// Loss withdraws the location from DNS, and refuses the requests that still reach it with 503.
	Loss Mode = "loss"

	// Outage makes the location's probes and requests fail. The location stays in DNS until health
	// checks detect the failure, as in a real outage.
	// If the location has its own servers instead of Meridian's gateways, only the probes fail, so the
	// report has a detection time but no request counts.
	Outage Mode = "outage"
)

// Spec is the specification of one drill.
type Spec struct {
	// ID consists of at most 63 lowercase letters, digits and hyphens.
	ID string `json:"id"`
	// Schedule names the schedule that started the drill. It is empty for a manual drill.
	Schedule string               `json:"schedule,omitempty"`
	Location routing.LocationName `json:"location"`
	// Profile limits the drill to one profile. If it is empty, the drill covers the whole location.
	Profile routing.ProfileName `json:"profile,omitempty"`
	// Services is set only for the checks before a playbook, and then lists the services to check.
	Services []routing.ProfileName `json:"-"`
	Mode     Mode                  `json:"mode"`
	// For is the duration of the drill, from 1 s to 24 h.
	For time.Duration `json:"for"`
	// Share is the fraction of the location's clients to move. Zero means all of them.
	Share      float64    `json:"share,omitempty"`
	Hypothesis Hypothesis `json:"hypothesis,omitzero"`
	Signals    Signals    `json:"signals,omitzero"`
	// Force starts the drill even if safety checks fail. Precheck lists the exceptions.
	Force  bool   `json:"force,omitempty"`
	Reason string `json:"reason,omitempty"`
	By     string `json:"by,omitempty"`
	// Limited is true if the caller was limited to profiles. Such a drill makes way for those of
	// other callers and of schedules.
	Limited bool `json:"limited,omitempty"`
	// AllowDeposing lets a scheduled drill leave a profile with singleActive without a standby.
	AllowDeposing bool `json:"allowDeposing,omitempty"`
	// Scaling records how other locations were scaled to take over the traffic. It is set when the
	// drill starts.
	Scaling []Scaling `json:"scaling,omitempty"`
	// Obstacle says why a real loss would not have moved the clients when the drill started. Such a
	// drill cannot pass.
	Obstacle string `json:"obstacle,omitempty"`
	// Context is set when the drill starts.
	Context Context `json:"context,omitzero"`
}

// MaxObstacle limits Spec.Obstacle, in bytes.
const MaxObstacle = 400

// Hypothesis is what the operator expects of the drill. A nil limit is not
// checked.
type Hypothesis struct {
	// MaxErrorRate is the fraction of all requests that may fail, from 0 to 1.
	MaxErrorRate *float64 `json:"maxErrorRate,omitempty"`
	// MaxErrors is the number of requests that may fail.
	MaxErrors *uint64 `json:"maxErrors,omitempty"`
	// MaxShiftSeconds limits how long clients take to leave the location. Of the requests that
	// reach it after it is disabled, 95% must arrive within this time.
	MaxShiftSeconds *float64 `json:"maxShiftSeconds,omitempty"`
	// MaxP99Millis limits the 99th percentile of request latency during the drill.
	MaxP99Millis *float64 `json:"maxP99Millis,omitempty"`

	// These limits need no gateways. See Report.DNSMoved and Report.Recovery.
	MaxDetectionSeconds *float64 `json:"maxDetectionSeconds,omitempty"`
	MaxDNSSeconds       *float64 `json:"maxDnsSeconds,omitempty"`
	MaxRecoverySeconds  *float64 `json:"maxRecoverySeconds,omitempty"`
}

// Signals holds the conditions that can block or abort a drill.
type Signals struct {
	// Block lists the conditions that must hold for the drill to start. They are checked once.
	Block []Signal `json:"block,omitempty"`
	// Abort lists the conditions that are checked throughout the drill. The drill ends if one of
	// them fails Signal.Failures times in a row.
	Abort []Signal `json:"abort,omitempty"`
}

// Subject names what the drill takes out of service.
func (s Spec) Subject() string {
	if s.Profile == "" {
		return string(s.Location)
	}
	return fmt.Sprintf("profile %s in %s", s.Profile, s.Location)
}

// Portion is the share of the location's clients that are sent elsewhere, in
// (0,1].
func (s Spec) Portion() float64 {
	return cmp.Or(s.Share, 1)
}

// Encode returns the JSON of a valid spec, at most MaxSpec bytes.
func (s Spec) Encode() (json.RawMessage, error) {
	if err := s.Validate(); err != nil {
		return nil, fmt.Errorf("encoding drill %q: %w", s.ID, err)
	}
	data, err := json.Marshal(s)
	if err != nil {
		return nil, fmt.Errorf("encoding drill %q: %w", s.ID, err)
	}
	if len(data) > MaxSpec {
		return nil, fmt.Errorf("encoding drill %q: %d bytes, the limit is %d", s.ID, len(data), MaxSpec)
	}
	return data, nil
}

// DecodeSpec decodes and validates the output of Spec.Encode. Unknown fields are ignored.
func DecodeSpec(data []byte) (Spec, error) {
	if len(data) > MaxSpec {
		return Spec{}, fmt.Errorf("decoding drill: %d bytes, the limit is %d", len(data), MaxSpec)
	}
	var s Spec
	if err := json.Unmarshal(data, &s); err != nil {
		return Spec{}, fmt.Errorf("decoding drill: %w", err)
	}
	if err := s.Validate(); err != nil {
		return Spec{}, fmt.Errorf("decoding drill %q: %w", s.ID, err)
	}
	if len(s.Signals.Block) == 0 { // so that empty lists are not encoded
		s.Signals.Block = nil
	}
	if len(s.Signals.Abort) == 0 {
		s.Signals.Abort = nil
	}
	if len(s.Scaling) == 0 {
		s.Scaling = nil
	}
	return s, nil
}

// Limits of a Spec.
const (
	minFor     = time.Second
	maxFor     = 24 * time.Hour
	maxReason  = 1024
	maxBy      = 256
	maxSignals = 16 // applies separately to Signals.Block and Signals.Abort
)

// Validate returns all problems of the spec, one per line.
func (s Spec) Validate() error {
	var p problems
	p.label("id", s.ID)
	if s.Schedule != "" {
		p.label("schedule", s.Schedule)
	}
	p.add(!isLocation(s.Location),
		"location: %.80q is not a valid location ID; it must have at most 63 lowercase letters and digits", s.Location)
	p.add(s.Mode != Drain && s.Mode != Loss && s.Mode != Outage, "mode: %.80q must be %q, %q or %q", s.Mode, Drain, Loss, Outage)
	p.add(s.Mode == Outage && s.Portion() < 1, "share: %s is not allowed in outage mode, which affects all clients of the location", percent(s.Share))
	p.duration("for", s.For, minFor, maxFor)
	p.number("share", &s.Share, 0, 1)
	p.text("reason", s.Reason, maxReason)
	p.text("profile", string(s.Profile), maxProfileName)
	p.text("by", s.By, maxBy)
	s.Hypothesis.check(&p)
	p.add(s.Hypothesis.MaxDetectionSeconds != nil && s.Mode != Outage,
		"hypothesis: a limit on the detection time needs mode %q, because mode %.80q skips detection", Outage, s.Mode)
	checkSignals(&p, "signals.block", s.Signals.Block)
	checkSignals(&p, "signals.abort", s.Signals.Abort)
	return p.err()
}

func isLocation(l routing.LocationName) bool {
	return l.Valid() && len(l) <= 63
}

func (h Hypothesis) check(p *problems) {
	const day = 86400
	p.number("hypothesis.maxErrorRate", h.MaxErrorRate, 0, 1)
	p.number("hypothesis.maxShiftSeconds", h.MaxShiftSeconds, 0, day)
	p.number("hypothesis.maxP99Millis", h.MaxP99Millis, 0, day*1000)
	p.number("hypothesis.maxDetectionSeconds", h.MaxDetectionSeconds, 0, day)
	p.number("hypothesis.maxDnsSeconds", h.MaxDNSSeconds, 0, day)
	p.number("hypothesis.maxRecoverySeconds", h.MaxRecoverySeconds, 0, day)
}

func checkSignals(p *problems, field string, list []Signal) {
	p.add(len(list) > maxSignals, "%s: has %d signals, but must have at most %d", field, len(list), maxSignals)
	seen := map[string]bool{}
	for i, s := range list[:min(len(list), maxSignals)] {
		at := field + "[" + strconv.Itoa(i) + "]"
		s.check(p, at)
		p.add(seen[s.Name], "%s.name: %.80q is used by more than one signal", at, s.Name)
		seen[s.Name] = true
	}
}

// problems collects validation errors.
type problems struct{ list []error }

func (p *problems) add(bad bool, format string, args ...any) {
	if bad {
		p.list = append(p.list, fmt.Errorf(format, args...))
	}
}

func (p *problems) err() error { return errors.Join(p.list...) }

// duration checks low ≤ d ≤ high.
func (p *problems) duration(field string, d, low, high time.Duration) {
	p.add(d < low || d > high, "%s: %s must be between %s and %s", field, d, low, high)
}

// number checks low ≤ *v ≤ high if v is not nil.
func (p *problems) number(field string, v *float64, low, high float64) {
	if v != nil {
		p.add(!(*v >= low && *v <= high), "%s: %v must be between %v and %v", field, *v, low, high)
	}
}

// label checks for 1 to 63 lower case letters, digits and hyphens.
func (p *problems) label(field, s string) {
	other := func(r rune) bool { return r != '-' && (r < '0' || r > '9') && (r < 'a' || r > 'z') }
	p.add(s == "" || len(s) > 63 || strings.ContainsFunc(s, other),
		"%s: %.80q must consist of 1 to 63 lowercase letters, digits and hyphens", field, s)
}

// text checks that s is a single line of valid UTF-8 with at most limit bytes.
func (p *problems) text(field, s string, limit int) {
	p.add(len(s) > limit, "%s: is %d bytes long, but must be at most %d", field, len(s), limit)
	p.add(!utf8.ValidString(s), "%s: %.80q is not valid UTF-8", field, s)
	p.add(strings.ContainsFunc(s, unprintable), "%s: %.80q must not contain control characters", field, s)
}

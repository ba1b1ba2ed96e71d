package healthprobe

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"meridian/routing"
)

// Limits of an export.
const (
	WarmLimit   = time.Hour // a verdict older than this at Import is forgotten
	maxWarm     = 32 << 20  // bytes
	warmVersion = 1
)

// ErrBadExport is returned for data that Export did not write.
var ErrBadExport = errors.New("invalid saved health status")

// warmFile is the exported form: verdicts, without results.
type warmFile struct {
	Version int          `json:"version"`
	Targets []warmTarget `json:"targets"`
	// Hairpins says for each address family whether this location has reached its own public address.
	// That is a property of the network, so it does not expire.
	Hairpins [2]bool `json:"hairpins,omitzero"`
}

type warmTarget struct {
	ID       TargetID      `json:"id"`
	Place    string        `json:"place"`
	Health   string        `json:"health"`
	Reason   Reason        `json:"reason"`
	Answered bool          `json:"answered,omitempty"`
	Stood    time.Duration `json:"stood"`           // how long the verdict was in force, nanoseconds
	Age      time.Duration `json:"age"`             // since a probe confirmed it
	Down     time.Duration `json:"down,omitempty"`  // since the first failed probe
	BackFor  time.Duration `json:"back,omitempty"`  // since it last came back from down
	Level    int           `json:"level,omitempty"` // of hold-down
	Freed    bool          `json:"freed,omitempty"`
	Expected bool          `json:"expected,omitempty"` // the last outage is not a flap
	Gone     time.Duration `json:"-"`                  // age of the file, added by Import

	Features [featureCount]feature `json:"features,omitzero"`
}

// Export returns the verdicts in a form that Import reads. It holds no header
// values and no other secrets.
func (m *Monitor) Export() []byte {
	m.mu.Lock()
	now := time.Now()
	file := warmFile{Version: warmVersion, Targets: make([]warmTarget, 0, len(m.watches.byID))}
	for _, w := range m.watches.byID {
		if w.tracker.proven {
			file.Targets = append(file.Targets, w.export(now))
		}
	}
	for f := range m.vantage.paths {
		file.Hairpins[f] = m.vantage.paths[f].hairpins
	}
	m.mu.Unlock()
	data, _ := json.Marshal(file) // JSON can encode every field
	return data
}

func (w *watch) export(now time.Time) warmTarget {
	t := &w.tracker
	return warmTarget{
		ID: t.id, Place: w.target.Place(), Health: t.health.String(), Reason: t.reason, Answered: t.answered,
		Stood: now.Sub(t.since), Age: ago(now, w.known), Down: ago(now, t.down), BackFor: ago(now, t.wentUp),
		Level: t.level, Freed: t.freed, Expected: t.expected, Features: w.features,
	}
}

func ago(now, then time.Time) time.Duration {
	if then.IsZero() {
		return 0
	}
	return max(now.Sub(then), 1)
}

// Import restores the health statuses from an export of the given age. They apply to
// targets with the same destination, including targets that SetTargets adds later. They
// are used until probes contradict them, but do not count as votes until the target has
// been probed. On error, nothing changes.
func (m *Monitor) Import(data []byte, age time.Duration) error {
	found, hairpins, err := decodeWarm(data, max(age, 0))
	if err != nil {
		return fmt.Errorf("importing saved health status: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for f := range m.vantage.paths {
		m.vantage.paths[f].hairpins = m.vantage.paths[f].hairpins || hairpins[f]
	}
	for id, w := range m.watches.byID {
		warm, ok := found[id]
		if ok && warm.Place == w.target.Place() && !w.tracker.proven {
			m.restore(w, warm, time.Now())
			m.watches.recount(w)
			m.metrics.health(id, w.tracker.health)
		}
		delete(found, id)
	}
	m.warm = found
	return nil
}

// decodeWarm reads an export and drops what is too old.
func decodeWarm(data []byte, age time.Duration) (found map[TargetID]warmTarget, hairpins [2]bool, err error) {
	if len(data) > maxWarm {
		return nil, hairpins, fmt.Errorf("%w: %d bytes exceed the limit of %d", ErrBadExport, len(data), maxWarm)
	}
	var file warmFile
	if err := json.Unmarshal(data, &file); err != nil {
		return nil, hairpins, fmt.Errorf("%w: %w", ErrBadExport, err)
	}
	if file.Version != warmVersion || len(file.Targets) > MaxTargets {
		return nil, hairpins, fmt.Errorf("%w: version %d with %d targets; must be version %d with at most %d targets",
			ErrBadExport, file.Version, len(file.Targets), warmVersion, MaxTargets)
	}
	found = make(map[TargetID]warmTarget, len(file.Targets))
	for _, t := range file.Targets {
		if err := t.validate(); err != nil {
			return nil, hairpins, err
		}
		t.Stood, t.Age = max(t.Stood, 0), max(t.Age, 0) // a clock may have been set back
		if t.Age+age <= WarmLimit && age <= WarmLimit {
			t.Gone = age
			found[t.ID] = t
		}
	}
	return found, file.Hairpins, nil
}

// maxStood keeps durations from a file far from overflow.
const maxStood = 100 * 365 * 24 * time.Hour

func (t warmTarget) validate() error {
	if t.Health != routing.Up.String() && t.Health != routing.Down.String() {
		return fmt.Errorf("%w: target %.40q: health %.20q must be up or down", ErrBadExport, t.ID, t.Health)
	}
	for _, d := range []time.Duration{t.Stood, t.Age, t.Down, t.BackFor} {
		if d > maxStood {
			return fmt.Errorf("%w: target %.40q: duration %v must be at most %v", ErrBadExport, t.ID, d, maxStood)
		}
	}
	if len(t.ID) > maxTargetID || len(t.Reason) > maxReason || t.Level < 0 || t.Level > maxLevel {
		return fmt.Errorf("%w: target %.40q: reason %.40q or level %d is out of range, or the id is too long", ErrBadExport, t.ID, t.Reason, t.Level)
	}
	return nil
}

// health returns the verdict of a target that is valid.
func (t warmTarget) health() routing.Health {
	if t.Health == routing.Down.String() {
		return routing.Down
	}
	return routing.Up
}

// restore adopts an exported verdict.
func (m *Monitor) restore(w *watch, warm warmTarget, now time.Time) {
	if w.features = warm.Features; m.opt.StartUnchecked {
		return
	}
	// The files of 0.4.0 do not record hairpin. Only a node's own gateway can be up without having responded.
	own := w.target.Location == m.opt.Location && w.target.Node != m.opt.Node
	w.reached = w.reached || own && warm.health() == routing.Up
	w.tracker.restore(warm, now)
	w.known = now.Add(-warm.Age - warm.Gone)
}

// restore adopts an exported verdict. Its times move by the age of the file.
func (t *Tracker) restore(w warmTarget, now time.Time) {
	t.health = w.health()
	t.storedUp = t.health == routing.Up
	t.reason, t.answered, t.proven, t.level, t.freed = w.Reason, w.Answered, true, w.Level, w.Freed
	t.since, t.expected = now.Add(-w.Stood-w.Gone), w.Expected
	if w.Down > 0 {
		t.down = now.Add(-w.Down - w.Gone)
		if !t.expected {
			t.lastOutage = t.down
		}
	}
	if w.BackFor > 0 {
		t.wentUp = now.Add(-w.BackFor - w.Gone)
	}
}

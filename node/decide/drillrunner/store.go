package drillrunner

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"meridian/internal/drill"
	"meridian/internal/storage/store"
	"meridian/node/base/statefile"
)

// drillsFile is the state file with the list of drills.
const drillsFile = "drills"

// savedState is the part of a drillRun that is saved as it is.
type savedState struct {
	Node  string      `json:"node"` // the node that started the drill
	Began time.Time   `json:"began"`
	Ended time.Time   `json:"ended,omitzero"` // zero while the drill is running
	Cause drill.Cause `json:"cause,omitempty"`
	By    string      `json:"by,omitempty"`
	Why   string      `json:"why,omitempty"`

	Participants []drill.Participant `json:"participants,omitempty"` // nil if an earlier release recorded the drill
	Monitors     []drill.Monitor     `json:"monitors,omitempty"`     // the monitor settings at the start of the drill
	Summary      *summary            `json:"summary,omitempty"`      // of the stored report; nil if there is none
}

// storedDrill is the form in which a drill is saved.
type storedDrill struct {
	Spec json.RawMessage `json:"spec"`
	savedState
}

// stored converts a run to its saved form. The caller must hold the Runner's mu.
func (r *drillRun) stored() (storedDrill, error) {
	spec, err := r.spec.Encode()
	return storedDrill{spec, r.savedState}, err
}

// logFile returns the name of the state file with this node's measurements of a drill.
func logFile(id string) string { return fileName("drill-", id) }

// reportFile returns the name of the state file with the stored report of a drill.
func reportFile(id string) string { return fileName("report-", id) }

// fileName joins prefix and id. It uses a hash of id if the name would be too long for
// the store.
func fileName(prefix, id string) string {
	if len(prefix)+len(id) <= store.MaxName {
		return prefix + id
	}
	hash := sha256.Sum256([]byte(id))
	return prefix + hex.EncodeToString(hash[:16])
}

// saveDrills saves the logs of the given runs and the list of drills.
func (d *Runner) saveDrills(runs []*drillRun) {
	d.saving.Lock()
	defer d.saving.Unlock()
	for _, r := range runs {
		data, err := d.currentLog(r).Encode()
		if err == nil {
			err = d.opts.State.Disk().Save(logFile(r.spec.ID), data)
		}
		d.opts.State.LogSaveError("drill", err)
	}
	d.saveList()
}

// saveUnsettled saves the drills that are still being measured when the node stops.
func (d *Runner) saveUnsettled(context.Context) error {
	d.mu.Lock()
	runs := slices.DeleteFunc(slices.Clone(d.runs), func(r *drillRun) bool { return r.recorder == nil || r.settled })
	d.mu.Unlock()
	if len(runs) > 0 {
		d.saveDrills(runs)
	}
	return nil
}

// saveList writes the list of drills, and removes the files of evicted ones. The caller
// holds d.saving.
func (d *Runner) saveList() {
	d.mu.Lock()
	var list []storedDrill
	for _, r := range d.runs {
		if s, err := r.stored(); err == nil {
			list = append(list, s)
		}
	}
	evicted := slices.DeleteFunc(d.evicted, func(id string) bool { return d.find(id) != nil })
	d.evicted = nil
	d.mu.Unlock()
	d.opts.State.SaveOrRetry(drillsFile, list, 0)
	for _, id := range evicted {
		if err := errors.Join(d.opts.State.Disk().Remove(logFile(id)), d.opts.State.Disk().Remove(reportFile(id))); err != nil {
			d.opts.Logger.Warn("files of old drill not removed", "drill", id, "error", err)
		}
	}
}

// loadDrills reads the drills from disk. Measuring resumes for a drill that was
// running, and the first publish shows whether it still is.
func (d *Runner) loadDrills() {
	var list []storedDrill
	if !d.opts.State.Restore(drillsFile, "this node's drill measurements are lost, but reports stored on other nodes are still available", statefile.JSON(&list)) {
		return
	}
	for i := range list {
		spec, err := drill.DecodeSpec(list[i].Spec)
		if err != nil {
			continue
		}
		r := &drillRun{spec: spec, savedState: list[i].savedState, settled: true}
		if r.Ended.IsZero() {
			d.resumeLog(r)
		}
		d.add(r)
	}
}

// resumeLog continues the log of a drill that was running.
func (d *Runner) resumeLog(r *drillRun) {
	log, err := d.storedLog(r.spec.ID)
	if err != nil {
		d.opts.Logger.Warn("drill measurements lost", "drill", r.spec.ID, "error", err)
		log = drill.NewRecorder(r.spec.ID, d.opts.Node, d.opts.Location, nil, time.Now()).Log()
	}
	r.recorder, r.settled = drill.Resume(log, time.Now()), false
}

func (d *Runner) storedLog(id string) (drill.NodeLog, error) {
	g, err := d.opts.State.Disk().Load(logFile(id))
	if _, damaged := errors.AsType[*store.LostError](err); errors.Is(err, fs.ErrNotExist) && !damaged {
		return drill.NodeLog{}, errUnmeasured
	}
	if err != nil {
		return drill.NodeLog{}, fmt.Errorf("reading the measurements of drill %s: %w", id, err)
	}
	return drill.DecodeLog(g.Data)
}

// errUnmeasured is returned for a node that did not take part in a drill.
var errUnmeasured = errors.New("the node has no measurements of the drill")

// drillLog returns this node's measurements of a drill.
func (d *Runner) drillLog(id string) (drill.NodeLog, error) {
	switch r := d.findLocking(id); {
	case r == nil:
		return drill.NodeLog{}, errUnmeasured
	case r.recorder != nil:
		return d.currentLog(r), nil
	}
	return d.storedLog(id)
}

func (d *Runner) currentLog(r *drillRun) drill.NodeLog {
	d.mu.Lock()
	defer d.mu.Unlock()
	return r.recorder.Log()
}

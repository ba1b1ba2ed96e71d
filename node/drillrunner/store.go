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
	"meridian/node/base"
)

// drillsBlob is the state file with the list of drills.
const drillsBlob = "drills"

// storedDrill is a drill on disk.
type storedDrill struct {
	Spec  json.RawMessage `json:"spec"`
	Node  string          `json:"node"`
	Began time.Time       `json:"began"`
	Ended time.Time       `json:"ended,omitzero"`
	Cause drill.Cause     `json:"cause,omitempty"`
	By    string          `json:"by,omitempty"`
	Why   string          `json:"why,omitempty"`

	Participants []drill.Participant `json:"participants,omitempty"`
	Monitors     []drill.Monitor     `json:"monitors,omitempty"`
	Summary      *summary            `json:"summary,omitempty"` // of the stored report
}

// stored converts a run for the disk. The lock is held.
func (r *drillRun) stored() (storedDrill, error) {
	spec, err := r.spec.Encode()
	return storedDrill{
		Spec: spec, Node: r.node, Began: r.began, Ended: r.ended, Cause: r.cause, By: r.by, Why: r.why,
		Participants: r.participants, Monitors: r.monitors, Summary: r.summary,
	}, err
}

// run is the inverse of drillRun.stored. The run does not measure.
func (s *storedDrill) run(spec drill.Spec) *drillRun {
	return &drillRun{
		spec: spec, node: s.Node, began: s.Began, ended: s.Ended, cause: s.Cause, by: s.By, why: s.Why, settled: true,
		participants: s.Participants, monitors: s.Monitors, summary: s.Summary,
	}
}

// logBlob is the state file with this node's measurements of a drill.
func logBlob(id string) string { return blobName("drill-", id) }

// reportBlob is the state file with the stored report of a drill.
func reportBlob(id string) string { return blobName("report-", id) }

// blobName replaces an id with its hash if the name would be too long for the store.
func blobName(prefix, id string) string {
	if len(prefix)+len(id) <= store.MaxName {
		return prefix + id
	}
	hash := sha256.Sum256([]byte(id))
	return prefix + hex.EncodeToString(hash[:16])
}

// saveDrills writes the list and some logs.
func (d *Drills) saveDrills(runs []*drillRun) {
	d.saving.Lock()
	defer d.saving.Unlock()
	for _, r := range runs {
		data, err := r.recorder.Log().Encode()
		if err == nil {
			err = d.Disk.Save(logBlob(r.spec.ID), data)
		}
		d.Saved("drill", err)
	}
	d.saveList()
}

// saveUnsettled saves the drills that are still being measured when the node stops.
func (d *Drills) saveUnsettled(context.Context) error {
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
func (d *Drills) saveList() {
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
	d.Saved("drills", d.Save(drillsBlob, list))
	for _, id := range evicted {
		if err := errors.Join(d.Disk.Remove(logBlob(id)), d.Disk.Remove(reportBlob(id))); err != nil {
			d.Log.Warn("files of old drill not removed", "drill", id, "error", err)
		}
	}
}

// loadDrills reads the drills from disk. One that was running continues; the
// first publish finds out whether it is still in force.
func (d *Drills) loadDrills() error {
	var list []storedDrill
	if !d.Restore(drillsBlob, "what this node measured in drills is lost, reports of other nodes remain", base.Into(&list)) {
		return nil
	}
	for i := range list {
		spec, err := drill.DecodeSpec(list[i].Spec)
		if err != nil {
			continue
		}
		r := list[i].run(spec)
		if r.ended.IsZero() {
			d.resumeLog(r)
		}
		d.runs = append(d.runs, r)
	}
	return nil
}

// resumeLog continues the log of a drill that was running.
func (d *Drills) resumeLog(r *drillRun) {
	log, err := d.storedLog(r.spec.ID)
	if err != nil {
		d.Log.Warn("drill measurements lost", "drill", r.spec.ID, "error", err)
		log = drill.NewRecorder(r.spec.ID, d.Config.Name, d.Config.Location, nil, time.Now()).Log()
	}
	r.recorder, r.settled = drill.Resume(log, time.Now()), false
}

func (d *Drills) storedLog(id string) (drill.NodeLog, error) {
	g, err := d.Disk.Load(logBlob(id))
	if _, damaged := errors.AsType[*store.LostError](err); errors.Is(err, fs.ErrNotExist) && !damaged {
		return drill.NodeLog{}, errUnmeasured
	}
	if err != nil {
		return drill.NodeLog{}, fmt.Errorf("reading what was measured of drill %s: %w", id, err)
	}
	return drill.DecodeLog(g.Data)
}

// errUnmeasured is the error of a node that took no part in a drill.
var errUnmeasured = errors.New("node measured nothing of the drill")

// drillLog returns this node's measurements of a drill.
func (d *Drills) drillLog(id string) (drill.NodeLog, error) {
	switch r := d.known(id); {
	case r == nil:
		return drill.NodeLog{}, errUnmeasured
	case r.recorder != nil:
		return r.recorder.Log(), nil
	}
	return d.storedLog(id)
}

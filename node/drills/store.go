package drills

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"meridian/drill"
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
}

// logBlob is the state file with this node's measurements of a drill.
func logBlob(id string) string { return "drill-" + id }

// saveDrills writes the list and some logs.
func (d *Drills) saveDrills(runs []*drillRun) {
	for _, r := range runs {
		data, err := r.recorder.Log().Encode()
		if err == nil {
			err = d.Disk.Save(logBlob(r.spec.ID), data)
		}
		d.Saved("drill", err)
	}
	d.mu.Lock()
	var list []storedDrill
	for _, r := range d.runs {
		spec, err := r.spec.Encode()
		if err != nil {
			continue
		}
		list = append(list, storedDrill{Spec: spec, Node: r.node, Began: r.began, Ended: r.ended, Cause: r.cause, By: r.by, Why: r.why})
	}
	d.mu.Unlock()
	data, err := json.Marshal(list)
	if err == nil {
		err = d.Disk.Save(drillsBlob, data)
	}
	d.Saved("drills", err)
}

// loadDrills reads the drills from disk. One that was running continues; the
// first publish finds out whether it is still in force.
func (d *Drills) loadDrills() error {
	var list []storedDrill
	if !d.Restore(drillsBlob, "what this node measured in drills is lost, reports of other nodes remain", base.Into(&list)) {
		return nil
	}
	for _, s := range list {
		spec, err := drill.DecodeSpec(s.Spec)
		if err != nil {
			continue
		}
		r := &drillRun{spec: spec, node: s.Node, began: s.Began, ended: s.Ended, cause: s.Cause, by: s.By, why: s.Why, settled: true}
		if s.Ended.IsZero() {
			r.settled = !d.resumeLog(r)
		}
		d.runs = append(d.runs, r)
	}
	return nil
}

// resumeLog continues the log of a drill that was running.
func (d *Drills) resumeLog(r *drillRun) bool {
	log, err := d.storedLog(r.spec.ID)
	if err != nil {
		d.Log.Warn("drill measurements lost", "drill", r.spec.ID, "error", err)
		r.recorder = drill.NewRecorder(r.spec.ID, d.Config.Name, d.Config.Location, nil, time.Now())
		return true
	}
	r.recorder = drill.Resume(log, time.Now())
	return true
}

func (d *Drills) storedLog(id string) (drill.NodeLog, error) {
	g, err := d.Disk.Load(logBlob(id))
	if err != nil {
		return drill.NodeLog{}, fmt.Errorf("reading what was measured of drill %s: %w", id, err)
	}
	return drill.DecodeLog(g.Data)
}

// errUnmeasured is the error of a node that took no part in a drill.
var errUnmeasured = errors.New("node measured nothing of the drill")

// drillLog returns this node's measurements of a drill.
func (d *Drills) drillLog(id string) (drill.NodeLog, error) {
	d.mu.Lock()
	r := d.find(id)
	d.mu.Unlock()
	switch {
	case r == nil:
		return drill.NodeLog{}, errUnmeasured
	case r.recorder != nil:
		return r.recorder.Log(), nil
	}
	return d.storedLog(id)
}

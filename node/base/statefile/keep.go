package statefile

import (
	"bytes"
	"encoding/json"
	"time"
)

// retryInterval is how often Keep repeats a save that has failed.
const retryInterval = 5 * time.Second

// Keep saves state that stays in effect even if it cannot be saved. After a failure, it retries in the
// background until it succeeds or is given a newer value. Only Keep may write that file.
//
// The JSON is padded to reserve bytes. A later value of up to that size can then be saved on a full disk.
func (d *Dir) Keep(name string, value any, reserve int) {
	data, err := json.Marshal(value)
	if err != nil {
		d.LogSaveError(name, err)
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.unsaved[name] = append(data, bytes.Repeat([]byte(" "), max(reserve-len(data), 0))...)
	d.LogSaveError(name, d.saveLocked(name))
}

func (d *Dir) saveLocked(name string) error {
	err := d.disk.SaveEvenIfFull(name, d.unsaved[name])
	if err == nil {
		delete(d.unsaved, name)
	} else if d.retry == nil {
		d.retry = time.AfterFunc(retryInterval, d.saveUnsaved)
	}
	return err
}

func (d *Dir) saveUnsaved() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.retry != nil {
		d.retry.Stop()
		d.retry = nil
	}
	for name := range d.unsaved {
		_ = d.saveLocked(name) // the first failure was logged, and the status reports the disk
	}
}

package statefile

import (
	"encoding/json"
	"time"
)

// retryInterval is how often SaveOrRetry repeats a save that has failed.
const retryInterval = 5 * time.Second

// unsavedFile holds the arguments of store.SaveReserved.
type unsavedFile struct {
	data    []byte
	reserve int
}

// SaveOrRetry saves state that stays in effect even if it cannot be saved. After a failure, it retries
// in the background until it succeeds or is given a newer value. Nothing else may write that file.
//
// A later value of up to reserve bytes can be saved even on a full disk. Unless reserve is 0, the file is
// marked as outdated until the save succeeds. SaveOrRetry reports whether its first attempt did.
func (d *Dir) SaveOrRetry(name string, value any, reserve int) (saved bool) {
	data, err := json.Marshal(value)
	if err != nil {
		d.LogSaveError(name, err)
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.unsaved[name] = unsavedFile{data, reserve}
	err = d.saveLocked(name)
	d.LogSaveError(name, err)
	return err == nil
}

func (d *Dir) saveLocked(name string) error {
	file := d.unsaved[name]
	err := d.disk.SaveReserved(name, file.data, file.reserve)
	if file.reserve > 0 {
		_ = d.disk.SetOutdated(name, err != nil) // a disk that fails completely cannot be marked
	}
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

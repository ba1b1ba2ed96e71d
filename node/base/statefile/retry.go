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
	saved   chan struct{}
}

// SaveOrRetry saves state that stays in effect even if it cannot be saved. After a failure, it retries
// in the background until it succeeds or is given a newer value. Nothing else may write that file.
//
// A later value of up to reserve bytes can be saved even on a full disk. The channel is closed once this
// value is saved.
func (d *Dir) SaveOrRetry(name string, value any, reserve int) (saved <-chan struct{}) {
	data, err := json.Marshal(value)
	if err != nil {
		d.LogSaveError(name, err)
		return nil
	}
	file := unsavedFile{data, reserve, make(chan struct{})}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.unsaved[name] = file
	d.LogSaveError(name, d.saveLocked(name))
	return file.saved
}

func (d *Dir) saveLocked(name string) error {
	file := d.unsaved[name]
	err := d.disk.SaveReserved(name, file.data, file.reserve)
	if err == nil {
		delete(d.unsaved, name)
		close(file.saved)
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

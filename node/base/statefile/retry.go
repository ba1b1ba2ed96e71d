package statefile

import (
	"encoding/json"
	"maps"
	"slices"
	"time"
)

// retryInterval is how often SaveOrRetry repeats a save that has failed.
const retryInterval = 5 * time.Second

// unsavedFile holds the arguments of store.SaveReserved.
type unsavedFile struct {
	data    []byte
	reserve int
	onSaved func()
}

// SaveOrRetry saves state that stays in effect even if it cannot be saved. After a failure, it retries
// in the background until it succeeds or is given a newer value. Nothing else may write that file.
//
// A later value of up to reserve bytes can be saved even on a full disk.
func (d *Dir) SaveOrRetry(name string, value any, reserve int) {
	<-d.StartSave(name, value, reserve, func() {})
}

// StartSave is like SaveOrRetry, but does not wait for the disk. The channel is closed after the first attempt.
// onSaved is called if this value reaches the disk, before any later value is written. It must not block.
func (d *Dir) StartSave(name string, value any, reserve int, onSaved func()) <-chan struct{} {
	attempted := make(chan struct{})
	data, err := json.Marshal(value)
	if err != nil {
		d.LogSaveError(name, err)
		close(attempted)
		return attempted
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.unsaved[name] = &unsavedFile{data, reserve, onSaved}
	go func() {
		defer close(attempted)
		d.LogSaveError(name, d.saveLatest(name))
	}()
	return attempted
}

// saveLatest writes the latest value of a file, unless that is already saved.
func (d *Dir) saveLatest(name string) error {
	d.writing <- struct{}{}
	defer func() { <-d.writing }()
	d.mu.Lock()
	file := d.unsaved[name]
	d.mu.Unlock()
	if file == nil {
		return nil
	}
	err := d.disk.SaveReserved(name, file.data, file.reserve)
	if err == nil {
		file.onSaved()
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case d.unsaved[name] != file: // a newer value has its own attempt
	case err == nil:
		delete(d.unsaved, name)
	case d.retry == nil:
		d.retry = time.AfterFunc(retryInterval, d.saveUnsaved)
	}
	return err
}

func (d *Dir) saveUnsaved() {
	d.mu.Lock()
	if d.retry != nil {
		d.retry.Stop()
		d.retry = nil
	}
	names := slices.Collect(maps.Keys(d.unsaved))
	d.mu.Unlock()
	for _, name := range names {
		_ = d.saveLatest(name) // the first failure was logged, and the status reports the disk
	}
}

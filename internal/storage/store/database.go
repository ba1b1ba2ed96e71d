package store

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"time"

	"go.etcd.io/bbolt"
	bbolterrors "go.etcd.io/bbolt/errors"
)

// Database holds many small values by key, for state that is too large to rewrite on every
// change. It is the bbolt file NAME.db, which is created by the first Put. bbolt does not
// detect damaged values, so each begins with a checksum.
type Database struct {
	store *Store
	name  string
	db    *bbolt.DB // nil until it is opened for writing; guarded by store.mu
}

const (
	bucket        = "values"
	valueSumBytes = 16
)

// Database returns the database with a name. Close closes it.
func (s *Store) Database(name string) *Database {
	defer s.begin()()
	d := &Database{store: s, name: name}
	s.databases = append(s.databases, d)
	return d
}

func (d *Database) path() string { return filepath.Join(d.store.dir, d.name+".db") }

// Load passes every intact value to use, which must not keep it. If the file is damaged,
// Load renames it to NAME.db.damaged and returns a *DamageError. The caller must then put
// the values again. If the file is locked or cannot be read, Load preserves it and returns a
// *ReadError. Load must be called before Put.
func (d *Database) Load(use func(value []byte)) error {
	info, err := os.Stat(d.path())
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err == nil && info.Size() == 0: // bbolt would try to initialize it
		err = ErrTruncated
	case err == nil:
		err = guarded(func() error { return d.read(use) })
	}
	if err == nil {
		return nil
	}
	if cause := d.whyUnreadable(err); cause != nil {
		err = &ReadError{File: d.name + ".db", Err: cause}
		d.store.Preserve(d.name, err)
		return err
	}
	_ = os.Rename(d.path(), d.path()+".damaged") // if this fails, so does Put
	return &DamageError{File: d.name + ".db", Err: err}
}

// whyUnreadable returns what kept Load from reading the file, or nil if err is due to its contents.
func (d *Database) whyUnreadable(err error) error {
	if errors.Is(err, bbolterrors.ErrTimeout) {
		return errFileLocked
	}
	if fromSystem(err) {
		return err
	}
	// bbolt maps the file into memory, where an I/O error looks like a truncated file.
	f, err := os.Open(d.path())
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // read only
	_, err = io.Copy(io.Discard, f)
	return err
}

func (d *Database) read(use func([]byte)) (damage error) {
	db, err := bbolt.Open(d.path(), 0o600, &bbolt.Options{ReadOnly: true, PreLoadFreelist: true, Timeout: time.Second})
	if err != nil {
		return err
	}
	defer func() { _ = db.Close() }() // read only
	err = db.View(func(tx *bbolt.Tx) error {
		b := tx.Bucket([]byte(bucket))
		if b == nil {
			return ErrTruncated
		}
		return b.ForEach(func(key, stored []byte) error {
			if len(stored) < valueSumBytes || len(stored) > MaxSize || len(key) > bbolt.MaxKeySize || !bytes.Equal(stored, d.seal(key, stored[valueSumBytes:])) {
				damage = ErrChecksum
			} else {
				use(stored[valueSumBytes:])
			}
			return nil
		})
	})
	return cmp.Or(err, damage)
}

func (d *Database) seal(key, value []byte) []byte {
	sum := checksum(d.name, key, value)
	return slices.Concat(sum[:valueSumBytes], value)
}

// guarded runs a database operation. bbolt reports damaged pages by panicking, and reading
// a truncated file causes a memory fault.
func guarded(do func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("damaged page: %v", r)
		}
	}()
	return do()
}

// Put sets values in one durable transaction. A nil value deletes its key.
func (d *Database) Put(values map[string][]byte) error {
	if err := d.store.checkWritable(d.name); err != nil || len(values) == 0 {
		return err
	}
	defer d.store.begin()()
	err := d.store.simulateFault()
	if err == nil {
		err = guarded(func() error { return d.put(values) })
	}
	if err != nil {
		err = &SaveError{Name: d.name, Step: "writing", Err: err}
	}
	d.store.failed.Store(&err)
	return err
}

func (d *Database) open() error {
	db, err := bbolt.Open(d.path(), 0o600, &bbolt.Options{Timeout: time.Second})
	if err != nil {
		const initialSize = 4 * 4096
		if info, statErr := os.Stat(d.path()); statErr == nil && info.Size() < initialSize { // created on a full disk
			_ = os.Remove(d.path())
		}
		return err
	}
	d.db = db
	return d.store.disk.sync()
}

// errUnchanged rolls back a transaction that would write nothing new.
var errUnchanged = errors.New("unchanged")

func (d *Database) put(values map[string][]byte) error {
	if d.db == nil {
		if err := d.open(); err != nil {
			return err
		}
	}
	err := d.db.Update(func(tx *bbolt.Tx) error {
		changed := tx.Bucket([]byte(bucket)) == nil
		b, err := tx.CreateBucketIfNotExists([]byte(bucket))
		if err != nil {
			return err
		}
		for _, name := range slices.Sorted(maps.Keys(values)) { // bbolt inserts sorted keys much faster
			key := []byte(name)
			if values[name] == nil {
				changed, err = true, b.Delete(key)
			} else if sealed := d.seal(key, values[name]); !bytes.Equal(sealed, b.Get(key)) {
				changed, err = true, b.Put(key, sealed)
			}
			if err != nil {
				return err
			}
		}
		if !changed {
			return errUnchanged
		}
		return nil
	})
	if errors.Is(err, errUnchanged) {
		return nil
	}
	return err
}

func (d *Database) close() error {
	if d.db == nil {
		return nil
	}
	return d.db.Close()
}

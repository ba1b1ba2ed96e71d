package store

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Store keeps blobs in one directory, which no other process uses. Its methods
// may be called by many goroutines at once.
type Store struct {
	dir   string
	disk  disk
	lock  *os.File
	fault func() error // see OpenFaulty

	mu        sync.Mutex                // one write at a time; a Load sees whole files without it
	failed    atomic.Pointer[error]     // result of the last Save; nil: there was none
	busySince atomic.Pointer[time.Time] // start of the current operation, or nil
	databases []*Database
	preserved sync.Map // the *ReadError of each name that must not be written
}

// Generation is one saved state of a blob.
type Generation struct {
	Data     []byte
	SavedAt  time.Time // by the wall clock of the machine, UTC
	Previous bool      // the current file could not be used
	Warning  error     // why: *DamageError, *ReadError or fs.ErrNotExist; nil unless Previous
	Note     string    // the same for people; empty unless Previous
}

// Open locks a directory for this process, and creates it (mode 0700) if it is
// absent. It fails with ErrLocked while another process uses it. A read-only
// disk can be opened; Save fails then.
func Open(dir string) (*Store, error) { return OpenFaulty(dir, nil) }

// OpenFaulty is like Open, for simulating a bad disk. Unless fault is nil, every write calls
// it first and fails with its error.
func OpenFaulty(dir string, fault func() error) (*Store, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("creating data directory: %w", err)
	}
	held, err := lock(dir)
	if err != nil {
		return nil, fmt.Errorf("locking data directory %q: %w", dir, err)
	}
	return &Store{dir: dir, disk: folder{dir}, lock: held, fault: fault}, nil
}

// Close unlocks the directory. The Store must not be used afterwards.
func (s *Store) Close() error {
	defer s.begin()()
	var err error
	for _, d := range s.databases {
		err = errors.Join(err, d.close())
	}
	return errors.Join(err, s.lock.Close())
}

// Load returns the newest undamaged generation of a blob. If there is none, it
// fails with fs.ErrNotExist when there never was one, else with *LostError.
func (s *Store) Load(name string) (Generation, error) {
	if err := checkName(name); err != nil {
		return Generation{}, err
	}
	g, currentErr := s.read(name, currentFile(name))
	if currentErr == nil {
		return g, nil
	}
	g, previousErr := s.read(name, previousFile(name))
	if previousErr == nil {
		g.Previous, g.Warning = true, currentErr
		g.Note = fmt.Sprintf("using the previous generation of state %q, saved %s: %v", name, g.SavedAt.Format(time.RFC3339), currentErr)
		return g, nil
	}
	if errors.Is(currentErr, fs.ErrNotExist) && errors.Is(previousErr, fs.ErrNotExist) {
		return Generation{}, fmt.Errorf("state %q: %w", name, fs.ErrNotExist)
	}
	return Generation{}, &LostError{Name: name, Current: currentErr, Previous: previousErr}
}

// read reads and verifies one file.
func (s *Store) read(name, file string) (Generation, error) {
	raw, err := s.disk.read(file, MaxSize+int64(headerSize))
	if errors.Is(err, fs.ErrNotExist) {
		return Generation{}, fmt.Errorf("state file %s: %w", file, fs.ErrNotExist)
	}
	if fromSystem(err) {
		return Generation{}, &ReadError{File: file, Err: err}
	}
	if err != nil {
		return Generation{}, &DamageError{File: file, Err: err}
	}
	savedAt, data, err := decode(name, raw)
	if err != nil {
		return Generation{}, &DamageError{File: file, Err: err}
	}
	return Generation{Data: data, SavedAt: savedAt}, nil
}

// Save makes data the current generation of a blob, and the old current generation the
// previous one. It returns nil only when the new generation is durable. After a
// failure, it retries once with a new file, and then returns a *SaveError. It returns
// ErrStalled instead of waiting for a frozen disk.
func (s *Store) Save(name string, data []byte) error {
	if err := s.checkSave(name, data); err != nil {
		return err
	}
	file := encode(name, time.Now(), data)
	return s.unlessStalled(func() error { return s.save(name, file, file[headerSize:]) })
}

func (s *Store) checkSave(name string, data []byte) error {
	if err := s.checkWritable(name); err != nil {
		return err
	}
	if len(data) > MaxSize {
		return fmt.Errorf("state %q: %w: %d", name, ErrTooLarge, len(data))
	}
	return nil
}

func (s *Store) save(name string, file, data []byte) error {
	err := s.write(name, file, data, s.createNew)
	if err != nil {
		err = s.write(name, file, data, s.createNew)
	}
	if err != nil {
		_ = s.disk.remove(newFile(name)) // frees the space; Save removes it too
	}
	s.failed.Store(&err)
	return err
}

// Failed returns ErrStalled, or else the result of the last write. It does not block.
func (s *Store) Failed() error {
	if s.stalled() {
		return ErrStalled
	}
	if err := s.failed.Load(); err != nil {
		return *err
	}
	return nil
}

func (s *Store) simulateFault() error {
	if s.fault == nil {
		return nil
	}
	return s.fault()
}

// write makes one attempt to save a blob. writeNew must leave the synced content in NAME.new.
func (s *Store) write(name string, file, data []byte, writeNew func(name string, file []byte) error) error {
	for _, step := range []struct {
		doing string
		do    func() error
	}{
		{"writing", s.simulateFault},
		{"removing a leftover temporary file", func() error { return s.disk.remove(newFile(name)) }},
		{"writing", func() error { return writeNew(name, file) }},
		{"keeping the previous generation", func() error { return s.keepPrevious(name, data) }},
		{"switching to the new generation", func() error { return s.disk.move(newFile(name), currentFile(name)) }},
		{"syncing the directory", s.disk.sync},
	} {
		if err := step.do(); err != nil {
			return &SaveError{Name: name, Step: step.doing, Err: err}
		}
	}
	return nil
}

func (s *Store) createNew(name string, file []byte) error {
	return writeFile(s.disk.create, newFile(name), file)
}

// writeFile opens, writes and syncs a file.
func writeFile(open func(string) (handle, error), file string, content []byte) error {
	h, err := open(file)
	if err != nil {
		return err
	}
	if _, err = h.Write(content); err == nil {
		err = h.Sync()
	}
	return errors.Join(err, h.Close())
}

// keepPrevious makes the current file the previous one too, if it is undamaged:
// a damaged file must not replace a good one, nor must a repeated save of the
// same data.
func (s *Store) keepPrevious(name string, data []byte) error {
	if g, err := s.read(name, currentFile(name)); err == nil && !bytes.Equal(g.Data, data) {
		return s.keepGeneration(name, g)
	}
	return nil
}

func (s *Store) keepGeneration(name string, g Generation) error {
	if err := s.disk.remove(keptFile(name)); err != nil {
		return err
	}
	if s.disk.keep(currentFile(name), keptFile(name)) != nil { // no hard links here: make a copy
		if err := writeFile(s.disk.create, keptFile(name), encode(name, g.SavedAt, g.Data)); err != nil {
			return err
		}
	}
	return s.disk.move(keptFile(name), previousFile(name))
}

// MaxName is the maximum length of a blob's name, in bytes.
const MaxName = 64

// checkName accepts lower-case letters, digits and hyphens, a letter first.
func checkName(name string) error {
	const letters = "abcdefghijklmnopqrstuvwxyz"
	short := name != "" && len(name) <= MaxName
	if !short || !strings.ContainsRune(letters, rune(name[0])) || strings.Trim(name, letters+"0123456789-") != "" {
		return fmt.Errorf("state name %q: must begin with a letter, contain only a-z, 0-9 and hyphens, and be at most %d bytes long", name, MaxName)
	}
	return nil
}

func currentFile(name string) string  { return name + ".current" }
func previousFile(name string) string { return name + ".previous" }
func newFile(name string) string      { return name + ".new" }
func keptFile(name string) string     { return name + ".kept" } // the previous one, until it has its name

// DamageError is the error of a file whose contents cannot be used. Err says why, and is
// usually ErrTruncated, ErrTrailing, ErrNotOurs, ErrNewerFormat, ErrChecksum or ErrTooLarge.
type DamageError struct {
	File string // name in the directory
	Err  error
}

// Error implements error.
func (e *DamageError) Error() string { return fmt.Sprintf("state file %s: %v", e.File, e.Err) }

// Unwrap returns what is wrong.
func (e *DamageError) Unwrap() error { return e.Err }

// LostError is returned if no generation of a blob can be used, though there
// was one.
type LostError struct {
	Name              string
	Current, Previous error // why; *DamageError, *ReadError or fs.ErrNotExist
}

// Error implements error.
func (e *LostError) Error() string {
	return fmt.Sprintf("state %q: neither generation is usable (current: %v; previous: %v)", e.Name, e.Current, e.Previous)
}

// Unwrap returns both reasons.
func (e *LostError) Unwrap() []error { return []error{e.Current, e.Previous} }

// SaveError is returned if a blob was not made durable. After it, Load returns
// the generation before or the new one, whole. Serving can go on; the data must
// not be reported as durable.
type SaveError struct {
	Name string
	Step string // what failed last
	Err  error
}

// Error implements error.
func (e *SaveError) Error() string {
	return fmt.Sprintf("saving state %q: %s: %v", e.Name, e.Step, e.Err)
}

// Unwrap returns the error of the file system.
func (e *SaveError) Unwrap() error { return e.Err }

// Remove deletes all files of a blob. It is not an error if there are none.
func (s *Store) Remove(name string) error {
	if err := s.checkWritable(name); err != nil {
		return err
	}
	return s.unlessStalled(func() error { return s.remove(name) })
}

func (s *Store) remove(name string) error {
	// The current file goes last, so that a crash cannot bring back an older generation.
	for _, file := range []string{newFile(name), keptFile(name), previousFile(name), currentFile(name)} {
		if err := s.disk.remove(file); err != nil {
			return fmt.Errorf("removing state %q: %w", name, err)
		}
	}
	return nil
}

// Names lists the blobs whose names match a pattern of path.Match.
func (s *Store) Names(pattern string) ([]string, error) {
	names, err := fs.Glob(os.DirFS(s.dir), currentFile(pattern))
	for i, file := range names {
		names[i] = strings.TrimSuffix(file, currentFile(""))
	}
	return names, err
}

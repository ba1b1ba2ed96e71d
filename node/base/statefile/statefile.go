package statefile

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/storage/store"
	"meridian/node/base/problems"
)

// The state files that several packages use.
const (
	Plan     = "plan"             // the active plan
	Active   = "active-locations" // of the profiles with singleActive
	Restored = "active-restored"  // exists from the restore of a backup until Active says so
)

// SaveInterval is how often frequently changing state is saved.
const SaveInterval = 15 * time.Second

// Options are the parameters of Open. All but Fault are required.
type Options struct {
	Path     string    // the data directory
	Started  time.Time // start of the node, which is reported as the time of any damage
	Logger   *slog.Logger
	Problems *problems.List
	Event    func(kind, subject, format string, args ...any)
	Fault    func() error // optional; see store.OpenFaulty
}

// Dir is an open data directory. It is safe for concurrent use.
type Dir struct {
	o    Options
	disk *store.Store

	writing chan struct{} // a semaphore that orders the writes of unsaved

	mu      sync.Mutex
	unsaved map[string]*unsavedFile // see SaveOrRetry
	retry   *time.Timer             // nil unless a retry is scheduled
}

// Open opens and locks the data directory, creating it if necessary.
func Open(o Options) (*Dir, error) {
	disk, err := store.OpenFaulty(o.Path, o.Fault)
	if err != nil {
		return nil, fmt.Errorf("opening the data directory: %w", err)
	}
	return &Dir{o: o, disk: disk, writing: make(chan struct{}, 1), unsaved: map[string]*unsavedFile{}}, nil
}

// Close makes a last attempt to save what SaveOrRetry could not, and releases the data directory.
func (d *Dir) Close() error {
	d.saveUnsaved()
	d.mu.Lock()
	defer d.mu.Unlock()
	if clear(d.unsaved); d.retry != nil {
		d.retry.Stop()
	}
	return d.disk.Close()
}

// Disk returns the underlying store, which reads and writes raw bytes and does not
// report damage.
func (d *Dir) Disk() *store.Store { return d.disk }

// Exists reports whether a state file exists, even if it is damaged.
func (d *Dir) Exists(name string) bool {
	_, err := d.disk.Load(name)
	return err == nil || errors.As(err, new(*store.LostError))
}

// Load reads a state file at start-up. If the file is damaged but its previous
// generation is intact, Load returns that generation and reports the damage. The same
// applies if the file cannot be read, but it is then not written until the next start.
func (d *Dir) Load(name string) (g store.Generation, exists bool, err error) {
	g, err = d.disk.Load(name)
	d.disk.Preserve(name, errors.Join(err, g.Warning))
	var lost *store.LostError // the file exists, but no generation is intact
	if errors.Is(err, fs.ErrNotExist) && !errors.As(err, &lost) {
		return g, false, nil
	}
	if err == nil && g.Previous {
		d.o.Logger.Warn("state file damaged or unreadable, using previous", "state", name, "note", g.Note)
		d.ReportDamage(name, g.Note)
	}
	return g, true, err
}

// Restore loads a state file and passes it to decode. It reports whether the file
// existed and was decoded. If the file is unusable, Restore reports the damage
// together with consequence, which tells the operator what the loss means.
func (d *Dir) Restore(name, consequence string, decode func(g store.Generation) error) bool {
	g, exists, err := d.Load(name)
	if !exists {
		return false
	}
	if err == nil {
		err = decode(g)
	}
	if err != nil {
		d.o.Logger.Error("state file not usable", "state", name, "consequence", consequence, "error", err)
		d.ReportDamage(name, fmt.Sprintf("%v; %s", err, consequence))
	}
	return err == nil
}

// JSON returns a decoder for Restore that unmarshals the file into value.
func JSON(value any) func(store.Generation) error {
	return func(g store.Generation) error { return json.Unmarshal(g.Data, value) }
}

// Bytes returns a decoder for Restore that copies the file into buf. The file must
// have exactly the length of buf.
func Bytes(buf []byte) func(store.Generation) error {
	return func(g store.Generation) error {
		if len(g.Data) != len(buf) {
			return fmt.Errorf("the file holds %d bytes, but must hold %d", len(g.Data), len(buf))
		}
		copy(buf, g.Data)
		return nil
	}
}

// SaveJSON writes value to a state file as JSON.
func (d *Dir) SaveJSON(name string, value any) error {
	data, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return d.disk.Save(name, data)
}

// LogSaveError logs err unless it is nil. It is for state that stays in effect
// even if it cannot be saved.
func (d *Dir) LogSaveError(name string, err error) {
	if err != nil {
		d.o.Logger.Error("state not saved", "state", name, "error", err)
	}
}

// ClearDamage ends the status problem of a state file that has been repaired.
func (d *Dir) ClearDamage(name string) { d.o.Problems.Drop("state/" + name) }

// ReportDamage records an event and a status problem for a state file that was
// found damaged or unreadable at start-up.
func (d *Dir) ReportDamage(name, text string) {
	code := catalogue.StateDamaged
	if d.disk.Preserved(name) {
		code = catalogue.PartMissing
		text += ". The file is left as it is, so changes to this state are not saved. " +
			"Make it readable, or delete it if the disk has lost it, and restart the node"
	}
	d.o.Event(code, "state/"+name, "%s", text)
	d.o.Problems.Put(api.NewProblem(code, "state/"+name, "%s", text).From(api.Instant(d.o.Started)))
}

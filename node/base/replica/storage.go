package replica

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"meridian/cluster"
	"meridian/internal/storage/store"
)

const lossAdvice = "its contents will be fetched from the other nodes; on a standalone node, restore a backup or repeat the lost changes"

// openStorage loads the stored records and creates the saver.
func (t *AnyTable) openStorage() {
	switch {
	case t.File == "":
	case t.Large:
		t.openDatabase()
	default:
		t.saver = &saver{table: t, write: t.saveFile, at: time.Now()}
		_, repair := t.loadFile()
		t.saver.revision = t.ledger.Revision()
		_ = t.saver.start(repair).wait(saveTimeout) // the saver logs errors and retries
	}
}

// loadFile reads the table's state file. previous is true if it had to use the previous
// generation, which is then the only good copy.
func (t *AnyTable) loadFile() (loaded, previous bool) {
	state := t.set.o.State
	loaded = state.Restore(t.File, lossAdvice, func(g store.Generation) error {
		previous = g.Previous
		return t.ledger.Import(g.Data, time.Since(g.SavedAt))
	})
	if !t.DropWithAuthor && (previous || !loaded && state.Exists(t.File)) {
		t.set.markIncomplete()
	}
	return loaded, loaded && previous
}

func (t *AnyTable) saveFile() error {
	var staged [][]byte
	if p := t.staged.Load(); p != nil {
		staged = p.Messages
	}
	return t.set.o.State.Disk().Save(t.File, t.ledger.Export(staged...))
}

// database stores a large table with one value for each key.
type database struct {
	table   *AnyTable
	db      *store.Database
	changed func() []string
	unsaved []string // keys to write again, because the disk may differ from the ledger
	hasFile bool     // the table's state file has been loaded, and must be removed after a save
}

// openDatabase loads a large table. Earlier releases also stored it in a state file, which
// is merged into the database and removed.
func (t *AnyTable) openDatabase() {
	state := t.set.o.State
	d := &database{table: t, db: state.Disk().Database(t.File), changed: t.ledger.Track()}
	if err := d.load(); err != nil {
		t.set.o.Logger.Error("state file not usable", "state", t.File, "consequence", lossAdvice, "error", err)
		state.ReportDamage(t.File, fmt.Sprintf("%v; %s", err, lossAdvice))
		t.set.markIncomplete()
	} else {
		d.changed() // these keys are on disk
	}
	d.hasFile, _ = t.loadFile()
	t.saver = &saver{table: t, write: d.save}
	_ = t.saver.start(true).wait(saveTimeout) // the saver logs errors and retries
}

// load reads the database. It checks signatures only until one is valid, which shows that
// the records belong to this cluster.
func (d *database) load() (refused error) {
	err := d.db.Load(func(value []byte) {
		if d.table.ledger.Len() == 0 {
			refused = cmp.Or(refused, d.table.ledger.Import(value, 0))
		} else {
			refused = cmp.Or(refused, d.table.ledger.ImportVerified(value))
		}
	})
	return cmp.Or(err, refused)
}

func (d *database) save() error {
	staged := cmp.Or(d.table.staged.Load(), &cluster.Prepared{})
	values := map[string][]byte{}
	for _, keys := range [][]string{d.unsaved, d.changed(), staged.Keys} {
		for _, key := range keys {
			values[key] = d.table.ledger.ExportKey(key, staged)
		}
	}
	d.unsaved = staged.Keys
	if err := d.db.Put(values); err != nil {
		d.unsaved = slices.Collect(maps.Keys(values))
		return err
	}
	if !d.hasFile {
		return nil
	}
	err := d.table.set.o.State.Disk().Remove(d.table.File)
	d.hasFile = err != nil
	return err
}

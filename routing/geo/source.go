package geo

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fsnotify/fsnotify"
	"github.com/prometheus/client_golang/prometheus"
)

// maxDatabases is the most database files there may be.
const maxDatabases = 16

// Options are the parameters of Open.
type Options struct {
	BuiltIn   BuiltIn    // the table below the databases
	Databases []string   // paths of mmdb files; a later one takes precedence where it has data
	Overrides []Override // over all databases

	// CacheDir holds decoded databases, which makes the next Open faster. Nothing
	// else may use the directory. If it is empty, there is no cache.
	CacheDir      string
	CacheReadOnly bool // use the cache, but do not create, change or remove files

	Logger     *slog.Logger          // nil: no log
	Registerer prometheus.Registerer // nil: no metrics

	// Changed is called after a database was replaced, by the goroutine that
	// watches the files or that calls Reload. It may call Table; it must not
	// call Reload or Shutdown. May be nil.
	Changed func()
}

func (o *Options) validate() error {
	if len(o.Databases) > maxDatabases {
		return fmt.Errorf("geo: there are %d databases, but the limit is %d", len(o.Databases), maxDatabases)
	}
	return checkPaths(o.Databases)
}

func checkPaths(paths []string) error {
	var errs []error
	for i, path := range paths {
		switch {
		case path == "":
			errs = append(errs, fmt.Errorf("geo: databases[%d]: the path must not be empty", i))
		case slices.Contains(paths[:i], path):
			errs = append(errs, fmt.Errorf("geo: database %s is listed twice", path))
		}
	}
	return errors.Join(errs...)
}

// Names of the layers that are not databases.
const (
	sourceEmbedded  = "embedded"
	sourceOverrides = "overrides"
)

// Source locates clients. Its methods may be called concurrently.
type Source struct {
	log       *slog.Logger
	changed   func()
	embedded  *layer // nil after folding, if there are no databases
	overrides *layer
	names     []string // by source
	metrics   *metrics
	cache     cache

	reload    sync.Mutex // held while the fields below are replaced
	databases atomic.Pointer[[]slot]
	current   atomic.Pointer[folded]

	watcher *watcher // nil before Start
}

// Open reads the embedded table and the databases. It fails if the options are
// invalid; a database that cannot be used is logged, reported by Databases, and
// tried again when it changes.
func Open(o Options) (*Source, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	s := &Source{log: o.Logger, changed: o.Changed, names: []string{sourceEmbedded}}
	if s.log == nil {
		s.log = slog.New(slog.DiscardHandler)
	}
	s.cache = cache{o.CacheDir, o.CacheReadOnly, s.log}
	var slots []slot
	for _, path := range o.Databases {
		slots = append(slots, slot{Database: Database{Path: filepath.Clean(path)}, from: source(len(s.names))})
		s.names = append(s.names, filepath.Base(path))
	}
	s.names = append(s.names, sourceOverrides)
	var err error
	if s.overrides, err = overrideLayer(o.Overrides, source(len(s.names)-1)); err != nil {
		return nil, err
	}
	if s.embedded, err = o.BuiltIn.layer(); err != nil {
		return nil, err
	}
	s.databases.Store(&slots)
	if s.metrics, err = newMetrics(s, o.BuiltIn, o.Registerer); err != nil {
		return nil, fmt.Errorf("geo: registering metrics: %w", err)
	}
	// Errors of databases are in their states and in the log.
	_, _ = s.load()
	if len(slots) == 0 {
		s.embedded = nil // it is not needed again
	}
	return s, nil
}

// Reload reads the databases again; for those that cannot be used it keeps the
// previous data. It calls Options.Changed if anything is new.
func (s *Source) Reload() error {
	changed, err := s.load()
	if changed && s.changed != nil {
		s.changed()
	}
	return err
}

// load replaces databases and the data folded from them.
func (s *Source) load() (changed bool, err error) {
	s.reload.Lock()
	defer s.reload.Unlock()
	var slots []slot
	var errs []error
	for _, r := range loadAll(*s.databases.Load(), &s.cache) {
		s.report(&r.Database, r.changed, r.err)
		slots = append(slots, r.slot)
		changed = changed || r.changed
		errs = append(errs, r.err)
	}
	s.cache.prune(slots)
	if changed || s.current.Load() == nil {
		s.current.Store(s.fold(slots))
	}
	s.databases.Store(&slots) // last, so that Databases is never newer than the data
	return changed, errors.Join(errs...)
}

func (s *Source) fold(slots []slot) *folded {
	layers := []*layer{s.embedded}
	for _, d := range slots {
		if d.layer != nil {
			layers = append(layers, d.layer)
		}
	}
	return fold(s.names, layers, s.overrides)
}

// report logs and counts the result of loading one database.
func (s *Source) report(d *Database, changed bool, err error) {
	switch {
	case err != nil:
		s.metrics.countLoad("error")
		s.log.Warn("geo database load failed", "database", d.Path, "loaded_before", d.SHA256 != "", "error", err)
	case changed:
		s.metrics.countLoad("loaded")
		s.log.Info("geo database loaded", "database", d.Path, "type", d.Type, "layout", d.Layout,
			"networks", d.Networks, "built", d.Built)
		if d.Stale(time.Now()) {
			s.log.Warn("geo database outdated", "database", d.Path, "built", d.Built, "max_age_days", int(staleAfter/(24*time.Hour)))
		}
	default:
		s.metrics.countLoad("unchanged")
	}
}

// Databases returns the state of the database files, in the order of the
// options. A table that is made after the call has at least this data.
func (s *Source) Databases() []Database {
	var out []Database
	for _, d := range *s.databases.Load() {
		out = append(out, d.Database)
	}
	return out
}

// settle is how long the files must be unchanged before they are read.
const settle = 250 * time.Millisecond

// watcher calls reload some time after files changed. It goes by events alone:
// databases are too large to be compared every few seconds, as documents are.
type watcher struct {
	notify *fsnotify.Watcher
	done   chan struct{} // closed when the goroutine has ended
}

// Start watches the directories of the databases until Shutdown. It must be
// called once at most.
func (s *Source) Start() error {
	notify, err := fsnotify.NewWatcher()
	if err != nil {
		return fmt.Errorf("geo: watching databases: %w", err)
	}
	var paths []string
	for _, d := range s.Databases() {
		paths = append(paths, d.Path)
		if err := notify.Add(filepath.Dir(d.Path)); err != nil {
			return errors.Join(fmt.Errorf("geo: watching the directory of %s: %w", d.Path, err), notify.Close())
		}
	}
	s.watcher = &watcher{notify: notify, done: make(chan struct{})}
	go func() {
		defer close(s.watcher.done)
		// Errors of databases are in their states and in the log.
		watch(notify.Events, notify.Errors, paths, s.log, func() { _ = s.Reload() })
	}()
	return nil
}

// Shutdown stops watching and waits until no callback is running.
func (s *Source) Shutdown(ctx context.Context) error {
	if s.watcher == nil {
		return nil
	}
	err := s.watcher.notify.Close()
	select {
	case <-s.watcher.done:
		return err
	case <-ctx.Done():
		return errors.Join(err, fmt.Errorf("geo: waiting for the watcher: %w", ctx.Err()))
	}
}

// watch calls reload when the files have been unchanged for the time of settle
// after an event that concerns one of paths. It returns when events is closed.
func watch(events <-chan fsnotify.Event, faults <-chan error, paths []string, log *slog.Logger, reload func()) {
	quiet := time.NewTimer(settle)
	quiet.Stop()
	defer quiet.Stop()
	for {
		select {
		case e, ok := <-events:
			if !ok {
				return
			}
			if concerns(e, paths) {
				quiet.Reset(settle)
			}
		case err, ok := <-faults:
			if !ok {
				faults = nil
				continue
			}
			// Events may have been lost: read the files again.
			log.Warn("watching geo databases failed", "error", err)
			quiet.Reset(settle)
		case <-quiet.C:
			reload()
		}
	}
}

// concerns reports whether an event may have changed one of paths: it names the
// file, or a symbolic link of the kind that mounted volumes replace ("..data").
func concerns(e fsnotify.Event, paths []string) bool {
	if e.Op == fsnotify.Chmod {
		return false
	}
	return slices.Contains(paths, filepath.Clean(e.Name)) || strings.HasPrefix(filepath.Base(e.Name), "..")
}

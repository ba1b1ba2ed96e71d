package geo

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/internal/filewatch"
)

// maxDatabases limits the number of database files.
const maxDatabases = 16

// Options are the parameters of Open.
type Options struct {
	// Databases lists the paths of mmdb files. If several cover an address, the last one takes
	// precedence.
	Databases []string
	// Overrides set the location of individual networks, and take precedence over all databases.
	Overrides []Override

	// CacheDir holds decoded databases, which makes the next Open faster. Nothing
	// else may use the directory. If it is empty, there is no cache.
	CacheDir string
	// CacheReadOnly prevents files in CacheDir from being created, changed or removed.
	CacheReadOnly bool

	Logger     *slog.Logger          // optional
	Registerer prometheus.Registerer // optional

	// Changed is an optional callback that runs after a database has been replaced. It runs on the
	// goroutine of the file watcher or of Reload's caller. It may call Table, but not Reload or
	// Shutdown.
	Changed func()
}

func checkPaths(paths []string) error {
	if len(paths) > maxDatabases {
		return fmt.Errorf("geo: there are %d databases, but the limit is %d", len(paths), maxDatabases)
	}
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

// Names of the geolocation sources other than database files.
const (
	sourceEmbedded  = "embedded"
	sourceOverrides = "overrides"
)

// Source locates clients. Its methods may be called concurrently.
type Source struct {
	log     *slog.Logger
	changed func()
	// embedded is the decoded built-in table. If no databases are configured, Open sets it to nil
	// after use to save memory.
	embedded  *layer
	overrides *layer
	names     []string // name of each geolocation source
	metrics   *metrics
	cache     cache

	// reload is held while databases and current are updated.
	reload    sync.Mutex
	databases atomic.Pointer[[]slot]
	current   atomic.Pointer[mergedLayers]

	paths []string
	// stamp is a fingerprint of the database files from before Open read them. It lets the watcher
	// detect changes made between Open and Start.
	stamp   [sha256.Size]byte
	watcher *filewatch.Watcher // nil before Start
}

// Open reads the embedded table and the databases. It fails if the options are invalid. An unusable
// database is not an error. It is logged, reported by Databases, and retried when the file changes.
func Open(o Options) (*Source, error) {
	if err := checkPaths(o.Databases); err != nil {
		return nil, err
	}
	s := &Source{changed: o.Changed, names: []string{sourceEmbedded}, paths: o.Databases, stamp: filewatch.Stamp(o.Databases)}
	s.log = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	s.cache = cache{o.CacheDir, o.CacheReadOnly, s.log}
	var slots []slot
	for _, path := range o.Databases {
		slots = append(slots, slot{Path: filepath.Clean(path), from: source(len(s.names))})
		s.names = append(s.names, filepath.Base(path))
	}
	s.names = append(s.names, sourceOverrides)
	var err error
	if s.overrides, err = overrideLayer(o.Overrides, source(len(s.names)-1)); err != nil {
		return nil, err
	}
	if s.embedded, err = builtInLayer(); err != nil {
		return nil, err
	}
	s.databases.Store(&slots)
	if s.metrics, err = newMetrics(s, o.Registerer); err != nil {
		return nil, fmt.Errorf("geo: registering metrics: %w", err)
	}
	// Errors are logged, and reported by Databases.
	_, _ = s.load()
	if len(slots) == 0 {
		s.embedded = nil // without databases there is nothing to merge later, so free the memory
	}
	return s, nil
}

// Reload rereads the databases, and calls Options.Changed if any has changed. A database that fails
// to load keeps its previous data.
func (s *Source) Reload() error {
	changed, err := s.load()
	if changed && s.changed != nil {
		s.changed()
	}
	return err
}

// load rereads the databases and, if any has changed, rebuilds the merged geolocation data.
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
	// Store the databases' status last, so that Databases never reports a version that is not yet
	// in use.
	s.databases.Store(&slots)
	return changed, errors.Join(errs...)
}

func (s *Source) fold(slots []slot) *mergedLayers {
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

// Databases returns the state of the database files, in configuration order. A later call to Table
// uses these versions or newer ones.
func (s *Source) Databases() []Database {
	var out []Database
	for _, d := range *s.databases.Load() {
		out = append(out, d.Database)
	}
	return out
}

// Start watches the databases until Shutdown. It must not be called more than once.
func (s *Source) Start() {
	if len(s.paths) > 0 {
		s.watcher = filewatch.NewLarge(s.paths, s.stamp, func() { _ = s.Reload() }) // Reload logs its errors
	}
}

// Shutdown stops watching and waits until no callback is running.
func (s *Source) Shutdown(ctx context.Context) error {
	if s.watcher == nil {
		return nil
	}
	return s.watcher.Close(ctx)
}

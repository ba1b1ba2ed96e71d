package geo

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/renameio/v2"
)

// CacheDir returns the directory for Options.CacheDir in a node's data directory.
func CacheDir(dataDir string) string { return filepath.Join(dataDir, "geo-cache") }

// cache stores decoded databases on disk, so that a restart does not have to verify and decode them
// again. Each file is named after the SHA-256 of its database. After any cache error, the database
// itself is read instead.
type cache struct {
	// dir is the cache directory. If it is empty, caching is disabled.
	dir      string
	readOnly bool
	log      *slog.Logger
}

// cacheSuffix is the extension of cache files. Temporary files add a random suffix to it.
const cacheSuffix = ".layer"

func (c *cache) path(digest string) string { return filepath.Join(c.dir, digest+cacheSuffix) }

// load returns the decoded database with the given SHA-256 digest, or nil if it is not cached.
func (c *cache) load(digest string, from source) (*layer, databaseInfo) {
	if c.dir == "" {
		return nil, databaseInfo{}
	}
	var l *layer
	var info databaseInfo
	file, err := readFile(c.path(digest), maxDatabaseBytes)
	if err == nil {
		l, info, err = decodeLayer(file, digest, from)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		c.log.Info("geo cache file ignored", "file", c.path(digest), "error", err)
	}
	return l, info
}

// save caches a decoded database under its SHA-256 digest.
func (c *cache) save(digest string, l *layer, info databaseInfo) {
	if c.dir == "" || c.readOnly {
		return
	}
	if err := c.write(digest, l, info); err != nil {
		c.log.Warn("geo cache not written, the next start will be slower", "file", c.path(digest), "error", err)
	}
}

// write replaces a cache file atomically.
func (c *cache) write(digest string, l *layer, info databaseInfo) error {
	if err := os.Mkdir(c.dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	f, err := renameio.TempFile(c.dir, c.path(digest))
	if err != nil {
		return err
	}
	defer f.Cleanup()
	if err := encodeLayer(f, digest, l, info); err != nil {
		return err
	}
	return f.CloseAtomicallyReplace()
}

// prune removes unused cache files, including temporary files left by a crash. It also removes the
// directory if that is then empty.
func (c *cache) prune(used []slot) {
	if c.dir == "" || c.readOnly {
		return
	}
	entries, _ := os.ReadDir(c.dir) // the directory does not exist if no database was ever used
	for _, e := range entries {
		inUse := slices.ContainsFunc(used, func(s slot) bool { return e.Name() == s.SHA256+cacheSuffix })
		if !inUse && strings.Contains(e.Name(), cacheSuffix) {
			_ = os.Remove(filepath.Join(c.dir, e.Name())) // a failed removal is retried at the next load
		}
	}
	if len(used) == 0 && len(entries) > 0 {
		_ = os.Remove(c.dir) // fails harmlessly if the directory is not empty
	}
}

package backup

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/internal/storage/store"
	"meridian/node/base/replica"
)

const (
	formatName    = "meridian-backup"
	formatVersion = 1

	manifestEntry = "manifest.json"
	planEntry     = "plan.json"
	recordsDir    = "records/"
	stateDir      = "state/"
	sumsEntry     = "SHA256SUMS"
)

// These limits are in bytes, and are well above what a node writes.
const (
	maxManifest   = 16 << 20
	maxLargeTable = 1 << 30
	maxOtherEntry = 2 * store.MaxSize
	// maxInMemory limits the plan and the records together, because a restore holds them in memory.
	maxInMemory = 2 << 30
)

type manifest struct {
	Format  string           `json:"format"`
	Version int              `json:"version"`
	Summary api.Backup       `json:"summary"`
	Records replica.Snapshot `json:"records"`
}

// appendSum appends a line in the format of sha256sum.
func appendSum(sums []byte, name string, data []byte) []byte {
	return fmt.Appendf(sums, "%x  %s\n", sha256.Sum256(data), name)
}

// writer writes an archive. After an error it writes nothing more, and close returns the error.
type writer struct {
	gzip *gzip.Writer
	tar  *tar.Writer
	sums []byte
	err  error
}

func newWriter(w io.Writer) *writer {
	z, _ := gzip.NewWriterLevel(w, gzip.BestSpeed) // the level is valid
	return &writer{gzip: z, tar: tar.NewWriter(z)}
}

func (w *writer) add(name string, data []byte) {
	if w.err == nil {
		w.err = w.tar.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(data)), ModTime: time.Now().Truncate(time.Second)})
	}
	if w.err == nil {
		_, w.err = w.tar.Write(data)
		w.sums = appendSum(w.sums, name, data)
	}
}

func (w *writer) addJSON(name string, value any) {
	data, err := json.Marshal(value)
	w.err = errors.Join(w.err, err)
	w.add(name, data)
}

func (w *writer) close() error {
	if w.add(sumsEntry, w.sums); w.err != nil {
		return w.err
	}
	return errors.Join(w.tar.Close(), w.gzip.Close())
}

var (
	errForeign = errors.New("the file is not a Meridian backup")
	errDamaged = errors.New("the backup is truncated or damaged")
)

// reader reads an archive. It checks the name and the size of each entry before reading its data.
type reader struct {
	manifest
	gzip     *gzip.Reader
	tar      *tar.Reader
	sums     []byte
	inMemory int64
}

// newReader reads an archive up to the end of its manifest.
func newReader(from io.Reader) (*reader, error) {
	z, err := gzip.NewReader(from)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errForeign, err)
	}
	r := &reader{gzip: z, tar: tar.NewReader(z)}
	h, err := r.tar.Next()
	if err == nil && h.Name != manifestEntry {
		return nil, fmt.Errorf("%w: it begins with %.80q instead of %s", errForeign, h.Name, manifestEntry)
	}
	var data []byte
	if err == nil {
		data, err = r.read(h)
	}
	if err != nil {
		return nil, fmt.Errorf("%w, or %w: %w", errForeign, errDamaged, err)
	}
	r.sums = appendSum(nil, h.Name, data)
	switch err := json.Unmarshal(data, &r.manifest); {
	case r.Format != formatName:
		return nil, errForeign
	case r.Version != formatVersion:
		return nil, fmt.Errorf("the backup has format version %d, but this release reads only version %d; use the release that wrote it", r.Version, formatVersion)
	case err != nil:
		return nil, fmt.Errorf("%w: %w", errDamaged, err)
	}
	return r, nil
}

// limit returns the maximum size of an entry.
func (r *reader) limit(name string) int64 {
	isLarge := func(t replica.TableSnapshot) bool { return t.Large && name == recordsDir+t.File }
	switch {
	case name == manifestEntry:
		return maxManifest
	case slices.ContainsFunc(r.Records.Tables, isLarge):
		return maxLargeTable
	}
	return maxOtherEntry
}

// read returns the data of the current entry.
func (r *reader) read(h *tar.Header) ([]byte, error) {
	if limit := r.limit(h.Name); h.Size < 0 || h.Size > limit {
		return nil, fmt.Errorf("entry %.80q has %d bytes, and the limit is %d", h.Name, h.Size, limit)
	}
	if !isStateFile(h.Name) {
		if r.inMemory += h.Size; r.inMemory > maxInMemory {
			return nil, fmt.Errorf("with entry %.80q, the plan and the records exceed %d bytes", h.Name, int64(maxInMemory))
		}
	}
	if len(r.sums) > maxOtherEntry {
		return nil, fmt.Errorf("the list of its entries exceeds %d bytes", maxOtherEntry)
	}
	data := make([]byte, h.Size)
	_, err := io.ReadFull(r.tar, data)
	return data, err
}

// isStateFile reports whether a restore writes an entry straight to disk.
func isStateFile(name string) bool {
	dir, _ := path.Split(name)
	return dir == stateDir
}

// each passes the remaining entries to use. They are only known to be intact if it returns nil.
func (r *reader) each(use func(name string, data []byte) error) error {
	for {
		var data []byte
		h, err := r.tar.Next()
		if err == nil {
			data, err = r.read(h)
		}
		if err != nil {
			return fmt.Errorf("%w: %w", errDamaged, err)
		}
		if h.Name == sumsEntry {
			return r.finish(data)
		}
		r.sums = appendSum(r.sums, h.Name, data)
		if err := use(h.Name, data); err != nil {
			return err
		}
	}
}

func (r *reader) finish(sums []byte) error {
	if !bytes.Equal(sums, r.sums) {
		return fmt.Errorf("%w: its contents do not match %s", errDamaged, sumsEntry)
	}
	if _, err := io.Copy(io.Discard, io.LimitReader(r.gzip, maxOtherEntry)); err != nil {
		return fmt.Errorf("%w: %w", errDamaged, err)
	}
	return nil
}

// Verify reads a backup to its end, checks its checksums and returns its summary.
func Verify(from io.Reader) (api.Backup, error) {
	r, err := newReader(from)
	if err != nil {
		return api.Backup{}, err
	}
	return r.Summary, r.each(func(string, []byte) error { return nil })
}

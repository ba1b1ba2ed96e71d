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
	"time"

	"meridian/admin/api"
	"meridian/node/replica"
)

const (
	formatName    = "meridian-backup"
	formatVersion = 1

	manifestEntry = "manifest.json"
	planEntry     = "plan.json"
	recordsDir    = "records/"
	stateDir      = "state/"
	sumsEntry     = "SHA256SUMS"

	// maxEntry limits the size of one entry. It is more than any table can hold.
	maxEntry = 1 << 30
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

// reader reads an archive.
type reader struct {
	manifest
	gzip *gzip.Reader
	tar  *tar.Reader
	sums []byte
}

// newReader reads an archive up to the end of its manifest.
func newReader(from io.Reader) (*reader, error) {
	z, err := gzip.NewReader(from)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errForeign, err)
	}
	r := &reader{gzip: z, tar: tar.NewReader(z)}
	name, data, err := r.next()
	if err != nil {
		return nil, fmt.Errorf("%w, or %w", errForeign, err)
	}
	r.sums = appendSum(nil, name, data)
	switch err := json.Unmarshal(data, &r.manifest); {
	case name != manifestEntry || r.Format != formatName:
		return nil, errForeign
	case r.Version != formatVersion:
		return nil, fmt.Errorf("the backup has format version %d, but this release reads only version %d; use the release that wrote it", r.Version, formatVersion)
	case err != nil:
		return nil, fmt.Errorf("%w: %w", errDamaged, err)
	}
	return r, nil
}

func (r *reader) next() (name string, data []byte, err error) {
	h, err := r.tar.Next()
	if err == nil && h.Size > maxEntry {
		err = fmt.Errorf("entry %.80q is larger than %d bytes", h.Name, maxEntry)
	}
	if err == nil {
		data, err = io.ReadAll(r.tar)
	}
	if err != nil {
		return "", nil, fmt.Errorf("%w: %w", errDamaged, err)
	}
	return h.Name, data, nil
}

// each passes the remaining entries to use. They are only known to be intact if it returns nil.
func (r *reader) each(use func(name string, data []byte) error) error {
	for {
		name, data, err := r.next()
		if err != nil {
			return err
		}
		if name == sumsEntry {
			return r.finish(data)
		}
		r.sums = appendSum(r.sums, name, data)
		if err := use(name, data); err != nil {
			return err
		}
	}
}

func (r *reader) finish(sums []byte) error {
	if !bytes.Equal(sums, r.sums) {
		return fmt.Errorf("%w: its contents do not match %s", errDamaged, sumsEntry)
	}
	if _, err := io.Copy(io.Discard, io.LimitReader(r.gzip, maxEntry)); err != nil {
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

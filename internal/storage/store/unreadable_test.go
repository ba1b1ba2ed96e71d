package store

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"meridian/internal/testing/clocktest"
)

// unreadableDisk fails to read one file.
type unreadableDisk struct {
	disk
	file string
	err  error
}

func (d unreadableDisk) read(name string, limit int64) ([]byte, error) {
	if name == d.file {
		return nil, &fs.PathError{Op: "open", Path: name, Err: d.err}
	}
	return d.disk.read(name, limit)
}

func wantReadError(t *testing.T, step string, err error) {
	t.Helper()
	_, unread := errors.AsType[*ReadError](err)
	if _, damaged := errors.AsType[*DamageError](err); damaged || !unread {
		t.Errorf("%s: got %v, want a *ReadError and no *DamageError", step, err)
	}
}

func TestUnreadableBlobIsPreserved(t *testing.T) {
	for _, cause := range []error{syscall.EACCES, syscall.EMFILE, syscall.EIO, syscall.ENOMEM} {
		s := open(t, t.TempDir())
		save(t, s, "plan", "one", "two")
		working := s.disk
		s.disk = unreadableDisk{working, "plan.current", cause}
		g, err := s.Load("plan")
		if err != nil || string(g.Data) != "one" || !errors.Is(g.Warning, cause) {
			t.Fatalf("got %+v, %v, want the previous generation and a warning of %v", g, err, cause)
		}
		wantReadError(t, "Load", g.Warning)
		s.Preserve("plan", g.Warning)

		s.disk = working
		wantReadError(t, "Save", s.Save("plan", []byte("one")))
		wantReadError(t, "Remove", s.Remove("plan"))
		save(t, s, "other", "one")
		if g, err := s.Load("plan"); err != nil || string(g.Data) != "two" {
			t.Errorf("after %v: got %+v, %v, want two", cause, g, err)
		}
	}
}

// lockFile takes the lock that a program holds while it writes to a database.
func lockFile(path string) (repair func() error, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	return f.Close, syscall.Flock(int(f.Fd()), syscall.LOCK_EX)
}

// linkTo replaces a file with a symbolic link, which also keeps root from reading it.
func linkTo(target string) func(string) (func() error, error) {
	return func(path string) (func() error, error) {
		repair := func() error { return os.Rename(path+".away", path) }
		return repair, errors.Join(os.Rename(path, path+".away"), os.Symlink(target, path))
	}
}

func TestUnreadableDatabaseIsPreserved(t *testing.T) {
	for name, obstruct := range map[string]func(path string) (repair func() error, err error){
		"locked": lockFile, "not opened": linkTo("values.db"), "not read": linkTo("."),
	} {
		clocktest.Bubble(t, func(t *testing.T) {
			dir := t.TempDir()
			s, path := open(t, dir), filepath.Join(dir, "values.db")
			first := s.Database("values")
			if err := errors.Join(first.Put(map[string][]byte{"key": []byte("one")}), s.Close()); err != nil {
				t.Fatal(err)
			}
			repair, err := obstruct(path)
			if err != nil {
				t.Fatal(err)
			}

			s = open(t, dir)
			d := s.Database("values")
			wantReadError(t, name+": Load", d.Load(func([]byte) {}))
			if _, err := os.Lstat(path + ".damaged"); err == nil {
				t.Errorf("%s: the file was renamed", name)
			}
			if err := repair(); err != nil {
				t.Fatal(err)
			}
			wantReadError(t, name+": Put", d.Put(map[string][]byte{"key": nil}))
			s.Close()

			got := ""
			if err := open(t, dir).Database("values").Load(func(v []byte) { got += string(v) }); err != nil || got != "one" {
				t.Errorf("%s: after the repair, got %q, %v, want one", name, got, err)
			}
		})
	}
}

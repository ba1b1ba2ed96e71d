package localplan

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/google/renameio/v2"
	"go.yaml.in/yaml/v4"

	"meridian/cmd/meridian/yamledit"
	"meridian/configs"
	"meridian/configs/importing/importmerge"
	"meridian/node"
)

// Files is a service document on this machine that is being edited.
type Files struct {
	Dir, Main string   // Main is the name of the service document in Dir
	lock      *os.File // keeps other commands from editing the directory until it is closed
	zone      string   // see configs.LoadSource
	Bundle    *configs.Bundle
	Texts     map[string][]byte // all files, by their path in Dir
	changed   []string
	Changes   []string // one line for each change
}

// Open reads a valid document with its files, and locks their directory.
func Open(file string) (*Files, error) { return OpenSource("", file) }

// OpenSource is like Open, but also accepts the file of a team if zone is not empty.
func OpenSource(zone, file string) (_ *Files, err error) {
	p := &Files{Dir: filepath.Dir(file), Main: filepath.Base(file), zone: zone, Texts: map[string][]byte{}}
	if p.lock, err = os.Open(p.Dir); err != nil {
		return nil, err
	}
	_ = syscall.Flock(int(p.lock.Fd()), syscall.LOCK_EX) // some network file systems cannot lock directories
	if err := p.read(); err != nil {
		return nil, errors.Join(err, p.lock.Close())
	}
	return p, nil
}

// Close releases the lock.
func (p *Files) Close() { _ = p.lock.Close() } // read only

func (p *Files) read() (err error) {
	if p.Bundle, err = configs.LoadSource(p.zone, filepath.Join(p.Dir, p.Main)); err != nil {
		return err
	}
	err = p.Bundle.Err()
	for _, name := range append(p.Bundle.Sources(), p.Main) {
		if err == nil {
			p.Texts[name], err = os.ReadFile(filepath.Join(p.Dir, name))
		}
	}
	return err
}

// load reads the edited files in a temporary directory, and optionally checks them as `meridian check` does.
func (p *Files) load(check bool) (b *configs.Bundle, err error) {
	temp, err := os.MkdirTemp("", "meridian-edit")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(temp)
	for _, dir := range p.IncludeDirs() {
		err = errors.Join(err, os.MkdirAll(filepath.Join(temp, dir), 0o700))
	}
	for name, text := range p.Texts {
		path := filepath.Join(temp, name)
		err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, text, 0o600))
	}
	if err == nil && check {
		_, err = node.Check(filepath.Join(temp, p.Main))
	}
	if err == nil {
		b, err = configs.LoadSource(p.zone, filepath.Join(temp, p.Main))
	}
	if err == nil {
		err = b.Err()
	}
	if err != nil {
		return nil, fmt.Errorf("nothing was changed, because the result would be invalid:\n%s", strings.ReplaceAll(err.Error(), temp+"/", ""))
	}
	return b, nil
}

// IncludeDirs returns the directories that a document's patterns need, even if they match nothing.
func (p *Files) IncludeDirs() (dirs []string) {
	var d struct{ Include []string }
	_ = yaml.Unmarshal(p.Texts[p.Main], &d) // loading reports the error
	for _, pattern := range d.Include {
		if pattern = filepath.Clean(pattern); strings.ContainsAny(pattern, "*?[") {
			dirs = append(dirs, filepath.Dir(pattern[:strings.IndexAny(pattern, "*?[")]))
		}
	}
	return dirs
}

// Save writes all changed files under temporary names, and then renames them.
func (p *Files) Save() error {
	var pending []*renameio.PendingFile
	for _, name := range p.changed {
		path := filepath.Join(p.Dir, name)
		if target, err := filepath.EvalSymlinks(path); err == nil {
			path = target
		}
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		f, err := renameio.TempFile(filepath.Dir(path), path)
		if err != nil {
			return err
		}
		defer f.Cleanup()
		_, err = f.Write(p.Texts[name])
		if err = errors.Join(err, copyPermissions(f.File, path), f.Sync()); err != nil {
			return err
		}
		pending = append(pending, f)
	}
	for _, f := range pending {
		if err := f.CloseAtomicallyReplace(); err != nil {
			return err
		}
	}
	return nil
}

// copyPermissions keeps a file readable by the node's user when another user replaces it.
func copyPermissions(f *os.File, from string) error {
	info, err := os.Stat(from)
	if errors.Is(err, fs.ErrNotExist) {
		return f.Chmod(0o644)
	}
	if err != nil {
		return err
	}
	if owner, ok := info.Sys().(*syscall.Stat_t); ok {
		if err := f.Chown(int(owner.Uid), int(owner.Gid)); err != nil && info.Mode()&0o004 == 0 {
			return err
		}
	}
	return f.Chmod(info.Mode().Perm())
}

// Edit changes the texts in memory. It fails if a text would then differ in more than the edit.
func (p *Files) Edit(edits []importmerge.Edit) error {
	expected := map[string]object{}
	for _, e := range edits {
		file := p.Main
		if strings.Contains(e.Path, "[") { // the entry may be in an included file
			at := p.Bundle.Locate(e.Path, "")
			file, _ = filepath.Rel(p.Dir, at.File) // all files are inside dir
			e.Path = at.Path
		}
		if expected[file] == nil {
			expected[file] = p.values(file)
		}
		applyEdit(expected[file], e)
	}
	return p.update(expected)
}

// update changes the texts of documents in memory, so that they have the given values.
func (p *Files) update(documents map[string]object) error {
	for _, file := range slices.Sorted(maps.Keys(documents)) {
		if reflect.DeepEqual(p.values(file), documents[file]) {
			continue
		}
		text, changes, err := yamledit.Update(p.Texts[file], documents[file])
		if err != nil {
			return fmt.Errorf("nothing was changed, because %s cannot be edited: %w", filepath.Join(p.Dir, file), err)
		}
		p.put(file, text)
		for _, line := range changes {
			p.Changes = append(p.Changes, filepath.Join(p.Dir, file)+": "+line)
		}
	}
	return nil
}

// values decodes a document, which may be new or have only comments.
func (p *Files) values(file string) object {
	if values, ok := yamledit.Decode(p.Texts[file]).(object); ok {
		return values
	}
	return object{}
}

// put sets the text of a file in memory.
func (p *Files) put(file string, text []byte) {
	if p.Texts[file] = text; !slices.Contains(p.changed, file) {
		p.changed = append(p.changed, file)
	}
}

// applyEdit changes plain JSON values. It does nothing if the path does not exist.
func applyEdit(value any, e importmerge.Edit) {
	steps := strings.FieldsFunc(e.Path, func(r rune) bool { return strings.ContainsRune(".[]", r) })
	for _, step := range steps[:len(steps)-1] {
		list, _ := value.([]any)
		mapping, _ := value.(map[string]any)
		value = mapping[step]
		if i, err := strconv.Atoi(step); err == nil && i < len(list) {
			value = list[i]
		}
	}
	parent, ok := value.(map[string]any)
	if !ok {
		return
	}
	key := steps[len(steps)-1]
	before, _ := parent[key].([]any)
	if added, _ := e.Value.([]any); e.Append {
		e.Value = slices.Concat(before, added)
	}
	parent[key] = e.Value
}

package localplan

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/node/declare/plans/resource"
)

// Add is like Write for changes to resources. It also validates the result, and returns its hash.
func (p *Files) Add(changes []api.ResourceChange, into string) (string, error) {
	want, err := resource.Apply(p.Bundle, api.ResourceEdit{Changes: changes})
	if err != nil {
		return "", err
	}
	return p.write(want, into, true)
}

// Write changes the texts in memory so that they load to want, apart from the order of top-level lists and the
// spelling of records. A new object goes into the file of an object that uses it, or else into the main file.
func (p *Files) Write(want *configs.Bundle) error {
	if want.Hash == p.Bundle.Hash {
		return nil
	}
	_, err := p.write(want, "", false)
	return err
}

func (p *Files) write(want *configs.Bundle, into string, check bool) (hash string, err error) {
	if into = filepath.Clean(cmp.Or(into, p.Main)); !filepath.IsLocal(into) {
		return "", fmt.Errorf("--into %q: must be a relative path inside the directory of %s", into, p.Main)
	}
	documents := map[string]object{into: {}}
	for _, file := range append(p.Bundle.Included(), p.Main) {
		documents[file] = p.values(file)
	}
	if _, err := os.Lstat(filepath.Join(p.Dir, into)); err == nil && !p.isDocument(into) {
		return "", fmt.Errorf("--into %q: %s does not include this file", into, p.Main)
	}
	newRewrite(p.Bundle, want).apply(documents, p.Main, into)
	if err := errors.Join(p.putFiles(want), p.update(documents)); err != nil {
		return "", err
	}
	got, err := p.load(check)
	if err != nil {
		return "", err
	}
	if into != p.Main && got.Hash == p.Bundle.Hash {
		return "", fmt.Errorf("--into %q: %s does not include this file; add it under include", into, p.Main)
	}
	if !reflect.DeepEqual(content(got), content(want)) {
		return "", fmt.Errorf("nothing was changed, because these edits would not have the intended result; "+
			"edit the files by hand:\n%s", strings.Join(p.Changes, "\n"))
	}
	return got.Hash, nil
}

func (p *Files) isDocument(file string) bool {
	return file == p.Main || slices.Contains(p.Bundle.Included(), file)
}

// putFiles sets the policies, certificates and other files that want refers to.
func (p *Files) putFiles(want *configs.Bundle) error {
	for _, f := range want.Files {
		name := filepath.Clean(f.Name)
		if old := p.Bundle.File(f.Name); old != nil && bytes.Equal(old.Data, f.Data) {
			continue
		}
		if p.Texts[name] == nil || p.isDocument(name) {
			exists, err := p.checkNewFile(name, f.Data)
			if err != nil {
				return fmt.Errorf("nothing was changed, because the plan's file %q cannot be written to %s: %w", f.Name, p.Dir, err)
			}
			if p.Texts[name] = f.Data; exists {
				continue
			}
		}
		p.put(name, f.Data)
		p.Changes = append(p.Changes, fmt.Sprintf("%s: written, %s", filepath.Join(p.Dir, name), api.Counted(len(f.Data), "byte")))
	}
	return nil
}

// checkNewFile protects the user's other files, because any team can choose the names of a plan's files.
func (p *Files) checkNewFile(name string, data []byte) (exists bool, err error) {
	root, err := os.OpenRoot(p.Dir)
	if err != nil {
		return false, err
	}
	defer func() { _ = root.Close() }()
	old, err := root.ReadFile(name) // it fails for a link that leaves the directory
	switch {
	case err == nil && !bytes.Equal(old, data):
		return true, errors.New("a different file of that name exists")
	case !errors.Is(err, fs.ErrNotExist):
		return true, err
	case strings.Contains("/"+name, "/."): // programs such as Git execute what they find there
		return false, errors.New("hidden files are not created")
	}
	return false, nil
}

// content returns the parts of a bundle in a form that is equal for bundles with the same meaning.
func content(b *configs.Bundle) object {
	out := object{"files": b.Files, "records": slices.Sorted(maps.Keys(recordLines(b.Records().Records)))}
	for _, s := range b.Sections() {
		if s.Entries != nil && s.Key != "locations" && s.Key != "nameServers" {
			out[s.Key] = slices.Sorted(slices.Values(s.Entries))
		} else if s.Key != "records" {
			out[s.Key] = s.JSON
		}
	}
	return out
}

package localplan

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"meridian/admin/api"
	"meridian/cmd/meridian/yamledit"
	"meridian/configs"
	"meridian/node/declare/plans/resource"
)

// Add makes the changes in memory, validates the result and returns its hash. A nested
// resource goes into the file of its parent, and any other into the file into, if that is set.
func (p *Files) Add(changes []api.ResourceChange, into string) (string, error) {
	if into = filepath.Clean(cmp.Or(into, p.Main)); !filepath.IsLocal(into) {
		return "", fmt.Errorf("--into %q: must be a relative path inside the directory of %s", into, p.Main)
	}
	if _, err := os.Lstat(filepath.Join(p.Dir, into)); err == nil && p.Texts[into] == nil {
		return "", fmt.Errorf("--into %q: %s does not include this file", into, p.Main)
	}
	edited, err := resource.Apply(p.Bundle, api.ResourceEdit{Changes: changes})
	if err != nil {
		return "", err
	}
	want, err := resource.Open(edited)
	if err != nil {
		return "", err
	}
	for _, c := range changes {
		if err := p.apply(want, c, cmp.Or(p.poolFile(want, c, changes), into)); err != nil {
			return "", err
		}
	}
	got, err := p.load()
	switch {
	case err != nil:
		return "", err
	case into != p.Main && got.Hash == p.Bundle.Hash:
		return "", fmt.Errorf("--into %q: %s does not include this file; add it under include", into, p.Main)
	case !maps.Equal(resourceETags(got), resourceETags(edited)) || got.Size() != edited.Size():
		return "", fmt.Errorf("nothing was changed, because the edit would also affect other entries, for example through a YAML alias; make these changes by hand:\n%s", strings.Join(p.Added, "\n"))
	}
	return got.Hash, nil
}

// poolFile returns the file of the existing pool that a new backend joins, or "". A backend
// with a CA file stays in the service document, to which that path is relative.
func (p *Files) poolFile(want *resource.Document, c api.ResourceChange, all []api.ResourceChange) (file string) {
	for _, other := range all {
		pool, member, _ := strings.Cut(other.Name, "/")
		if c.Kind == "backend" && other.Kind == "poolMember" && member == c.Name && !strings.Contains(yamledit.Flow(c.Value), "caFile:") {
			file, _ = filepath.Rel(p.Dir, p.Bundle.Locate(want.Path("backend", pool), "").File) // all files are inside dir
		}
	}
	return file
}

func (p *Files) apply(want *resource.Document, c api.ResourceChange, file string) error {
	if c.Action == api.ActionDelete {
		return p.delete(c)
	}
	r, err := want.Get(c.Kind, c.Name)
	if err != nil {
		return err
	}
	if region := r.Value["azureRegion"]; region != nil { // as init spells it
		r.Value["region"] = region
		delete(r.Value, "azureRegion")
	}
	kind := api.ResourceKindOf(c.Kind)
	list := kind.List
	if parent, _, _ := strings.Cut(c.Name, "/"); kind.Parent != "" {
		at := p.Bundle.Locate(want.Path(kind.Parent, parent), "")
		list = at.Path + "." + list
		if file, err = filepath.Rel(p.Dir, at.File); err != nil {
			return err
		}
	}
	text, err := yamledit.Append(p.Texts[file], list, r.Value)
	if err != nil {
		return fmt.Errorf("adding %s to %s in %s: %w", yamledit.Flow(r.Value), list, file, err)
	}
	p.put(file, text)
	p.Added = append(p.Added, fmt.Sprintf("%s: %s: + %s", filepath.Join(p.Dir, file), list, yamledit.Flow(r.Value)))
	return nil
}

// delete removes a resource. No earlier entry of its list may have been deleted.
func (p *Files) delete(c api.ResourceChange) error {
	d, _ := resource.Open(p.Bundle) // it has been opened before
	at := p.Bundle.Locate(d.Path(c.Kind, c.Name), "")
	file, _ := filepath.Rel(p.Dir, at.File) // all files are inside dir
	text, err := yamledit.Delete(p.Texts[file], at.Path)
	p.put(file, text)
	p.Added = append(p.Added, fmt.Sprintf("%s: %s: - %s", at.File, api.ResourceKindOf(c.Kind).List, c.Name))
	return err
}

// resourceETags identifies the resources of a valid plan, whatever their order.
func resourceETags(b *configs.Bundle) map[string]bool {
	out := map[string]bool{}
	d, _ := resource.Open(b)
	for _, k := range api.ResourceKinds() {
		all, _ := d.List(k.Name, "") // nested resources are part of their parents
		for _, r := range all {
			out[r.ETag] = true
		}
	}
	return out
}

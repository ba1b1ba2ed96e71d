package merge

import (
	"cmp"
	"errors"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/configs/yamldoc"
	"meridian/node/declare/plans/resource"
)

// Conflicts lists the objects that both sides have changed differently.
func (r *Result) Conflicts() []api.ObjectDiff {
	return slices.DeleteFunc(slices.Clone(r.Drift), func(d api.ObjectDiff) bool { return !d.Conflict })
}

// Hide removes the drift of the objects that the author may not see.
func (r *Result) Hide(isHidden func(object string) bool) {
	r.Drift = slices.DeleteFunc(r.Drift, func(d api.ObjectDiff) bool { return !d.Conflict && isHidden(d.Object) })
}

// Bundle returns the merged plan, which must still be compiled. If possible it is one of the inputs, so that
// it has the same hash and positions.
func (r *Result) Bundle() (*configs.Bundle, error) {
	isDocument := len(r.Drift)+len(r.foreign) == 0 && !r.document.Partial
	switch {
	case isDocument && (len(r.Changes) > 0 || r.bases[0] == r.active || string(r.in.Active.Document) == r.bases[0].JSON):
		return r.in.Document, nil
	case len(r.Changes) == 0:
		return r.in.Active, nil
	}
	return r.in.Active.Successor(resource.DocumentName, yamldoc.JoinSections(r.merged), r.readFile)
}

func (r *Result) readFile(name string) ([]byte, error) {
	f := cmp.Or(r.in.Active.File(name), r.in.Document.File(name))
	if r.fromDocument[name] {
		f = r.in.Document.File(name)
	}
	if f == nil {
		return nil, fs.ErrNotExist
	}
	return f.Data, nil
}

// Pulled returns the document with the drift. It keeps its own side of each conflict that take does not name.
func (r *Result) Pulled(take []string) (out api.Bundle, err error) {
	in := r.in
	in.Overwrite = slices.DeleteFunc(names(r.Conflicts()), func(name string) bool {
		return slices.ContainsFunc(take, func(t string) bool { return strings.EqualFold(t, name) || t == api.OverwriteAll })
	})
	r = Merge(in)
	var covered []yamldoc.Section
	for _, s := range r.merged {
		if s.Entries != nil {
			s.Entries = slices.DeleteFunc(slices.Clone(s.Entries), func(entry string) bool {
				return r.foreign[r.active.nameOf(s.Key, entry)]
			})
		}
		if !r.document.Partial || isIncludable(s.Key) {
			covered = append(covered, s)
		}
	}
	text := yamldoc.JoinSections(covered)
	b, err := configs.NewSource(r.active.zone, resource.DocumentName, text, r.readFile)
	if err != nil {
		return out, err
	}
	if !b.Partial {
		text = b.Document
	}
	out = api.Bundle{Name: resource.DocumentName, Document: string(text)}
	for _, f := range b.Files {
		out.Files = append(out.Files, api.File{Path: f.Name, Data: f.Data})
	}
	return out, b.Err()
}

// Locate moves the problems of a merged plan to their places in the document. It returns other errors unchanged.
func (r *Result) Locate(merged *configs.Bundle, err error) error {
	problems, ok := errors.AsType[yamldoc.Problems](err)
	if !ok || merged == r.in.Document {
		return err
	}
	s, out := sideOfBundle(merged), slices.Clone(problems)
	lists := map[string][2][]object{} // of the merged plan and of the document
	for i, p := range out {
		if p.File != resource.DocumentName {
			continue
		}
		key, rest, _ := strings.Cut(p.Path, "[")
		digits, rest, _ := strings.Cut(rest, "]")
		if _, done := lists[key]; !done {
			lists[key] = [2][]object{s.objects(key), r.document.objects(key)}
		}
		path, all := p.Path, lists[key][0]
		if n, err := strconv.Atoi(digits); err == nil && n < len(all) && key != recordsKey {
			at := slices.IndexFunc(lists[key][1], func(o object) bool { return o.name == all[n].name })
			if path = key + "[" + strconv.Itoa(at) + "]" + rest; at < 0 {
				path, p.Message = "", all[n].name+rest+" in the active plan: "+p.Message
			}
		}
		out[i] = r.in.Document.Locate(path, p.Message)
		out[i].Warning = p.Warning
	}
	if removed := slices.DeleteFunc(slices.Clone(r.Drift), isInPlan); problems.Fatal() && len(removed) > 0 {
		out = append(out, r.in.Document.Locate("", "others have removed "+configs.Listed(names(removed))+
			" from the plan. To follow that, run meridian plan pull. To restore them, name them in --overwrite"))
	}
	return out
}

func isInPlan(d api.ObjectDiff) bool { return d.Plan != "" }

package remoteplan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"unicode/utf8"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/yamledit"
	"meridian/configs"
	"meridian/configs/yamldoc"
	"meridian/node/declare/plans/resource"
)

// Fetch downloads a plan. An empty version selects the active one.
func Fetch(ctx context.Context, c *client.Client, version string) (*configs.Bundle, *api.PlanVersion, error) {
	sent, err := c.PlanDocument(ctx, version)
	if err != nil {
		return nil, nil, err
	}
	files := map[string][]byte{}
	for _, f := range sent.Files {
		files[f.Path] = f.Data
	}
	b, err := configs.OpenPlan([]byte(sent.Document), files)
	return b, sent.Version, err
}

// Read reads a service document and the files that it refers to. It returns an
// error with line numbers if the document cannot be parsed. The original text is sent
// to the node, so that the node's errors have the same line numbers as the file. A document
// with includes is sent merged.
func Read(file string) (api.Bundle, error) {
	b, err := configs.LoadBundle(file)
	if err != nil {
		return api.Bundle{}, err
	}
	if b.Document == nil {
		_, problems := b.Compile(configs.Options{})
		unexplained := errors.New("the service document could not be parsed, but the compiler reported no error")
		return api.Bundle{}, cmp.Or(problems, unexplained)
	}
	text, err := yamldoc.ReadFile(file)
	if err != nil {
		return api.Bundle{}, err
	}
	out := api.Bundle{Name: "service.json", Document: string(b.AsSubmitted())}
	for _, f := range b.Files {
		out.Files = append(out.Files, api.File{Path: f.Name, Data: f.Data})
	}
	if !b.HasIncludes() && utf8.Valid(text) { // JSON can carry only UTF-8
		out.Name, out.Document = filepath.Base(file), string(text)
	}
	return out, nil
}

// LocateProblems maps the problems of a merged document to the files that it came from.
func LocateProblems(file string, found *api.PlanCheck) {
	b, err := configs.LoadBundle(file)
	if err != nil || !b.HasIncludes() {
		return
	}
	for _, n := range append([]api.PlanRefusal{{Problems: found.Problems}}, found.Nodes...) {
		for i := range n.Problems {
			if p := &n.Problems[i]; p.File == "service.json" {
				at := b.Locate(p.Path, p.Message)
				p.File, p.Line, p.Column, p.Path, p.Message = at.File, at.Line, at.Column, at.Path, at.Message
			}
		}
	}
}

// LocateError is like LocateProblems, for the text of a rejection.
func LocateError(file string, rejection error) error {
	if kind := client.KindOf(rejection); kind != api.Invalid && kind != api.Conflict {
		return rejection
	}
	b, err := configs.LoadBundle(file)
	if err != nil || !b.HasIncludes() {
		return rejection
	}
	problem := regexp.MustCompile(`service\.json:\d+:\d+: (\S+): (.*)`)
	return errors.New(problem.ReplaceAllStringFunc(rejection.Error(), func(line string) string {
		parts := problem.FindStringSubmatch(line)
		return b.Locate(parts[1], parts[2]).String()
	}))
}

// Edit has the primary apply an edit. If the plan is read from a file, the error says how
// to edit that file.
func Edit(ctx context.Context, c *client.Client, e api.ResourceEdit, t api.ChangeOptions) (api.Change, error) {
	out, refusal := c.EditResources(ctx, e, t)
	if client.KindOf(refusal) != api.Conflict {
		return out, refusal
	}
	p, err := c.Plan(ctx)
	if err != nil || p.Source != "file" {
		return out, refusal
	}
	before, _, err := Fetch(ctx, c, p.Version.Text)
	if err != nil {
		return out, refusal
	}
	after, err := resource.Apply(before, e)
	if err != nil {
		return out, err
	}
	return out, fileEditInstructions(&p, before, after, e.Changes[0])
}

// fileEditInstructions returns an error that shows a change, and where to make it.
func fileEditInstructions(p *api.PlanState, before, after *configs.Bundle, c api.ResourceChange) error {
	where, diff := p.File+" on node "+p.Writer.Name, ""
	for i, b := range []*configs.Bundle{before, after} {
		d, err := resource.Open(b)
		if err != nil {
			return err
		}
		if r, err := d.Get(c.Kind, c.Name); err == nil {
			diff += fmt.Sprintf("\n%c %s", "-+"[i], yamledit.Flow(r.Value))
		}
		if local, err := configs.LoadBundle(p.File); err == nil && b == before && local.Hash == p.Version.Hash {
			file, line, _ := local.Place(d.Path(c.Kind, c.Name))
			where = fmt.Sprintf("%s:%d", file, line)
		}
	}
	return fmt.Errorf("nothing was changed, because the plan is read from a file; %s the %s in %s%s", c.Action, api.ResourceKindOf(c.Kind).Noun, where, diff)
}

// OutcomeUnknown reports whether no node has responded, so that a change may or may not have been made.
func OutcomeUnknown(err error) bool {
	var connect *client.ConnectError
	var unknown *client.UnknownError
	return errors.As(err, &connect) || errors.As(err, &unknown) || client.KindOf(err) == api.Unknown
}

package remoteplan

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"unicode/utf8"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/configs"
	"meridian/configs/yamldoc"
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

// anyZone lets the file of a team be read before its zone is known.
const anyZone = "zone.invalid"

// Read reads a service document or the file of a team, and the files that it refers to. It returns an
// error with line numbers if the document cannot be parsed. The original text is sent
// to the node, so that the node's errors have the same line numbers as the file. A document
// with includes is sent merged.
func Read(file string) (api.Bundle, error) {
	b, err := configs.LoadSource(anyZone, file)
	if err != nil {
		return api.Bundle{}, err
	}
	if b.Document == nil && b.Partial {
		return api.Bundle{}, b.Err()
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
	out := api.Bundle{Name: "service.json", Document: string(b.AsSubmitted()), Source: filepath.Base(file)}
	if b.Partial {
		out.Source = cmp.Or(pathInRepository(file), out.Source)
	}
	if data, err := os.ReadFile(versionFile(file)); err == nil {
		var m exportMark
		if err := json.Unmarshal(data, &m); err != nil {
			return out, fmt.Errorf("reading %s: %w", versionFile(file), err)
		}
		out.Source, out.Version = m.Source, m.Version
	}
	for _, f := range b.Files {
		out.Files = append(out.Files, api.File{Path: f.Name, Data: f.Data})
	}
	if !b.HasIncludes() && utf8.Valid(text) { // JSON can carry only UTF-8
		out.Name, out.Document = filepath.Base(file), string(text)
	}
	if out.Source == out.Name {
		out.Source = ""
	}
	return out, nil
}

// pathInRepository returns the path of a file from the root of its Git repository, or "" if it is not in one.
func pathInRepository(file string) string {
	file, _ = filepath.Abs(file) // it has been read
	for dir := filepath.Dir(file); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Lstat(filepath.Join(dir, ".git")); err == nil {
			return filepath.ToSlash(file[len(dir)+1:])
		}
	}
	return ""
}

// versionFile returns the name of the file that says from which plan a document was exported.
func versionFile(document string) string {
	return filepath.Join(filepath.Dir(document), "."+filepath.Base(document)+".version")
}

// exportMark is the content of a versionFile. Each export is a source of its own.
type exportMark struct {
	Source  string           `json:"source"`
	Version *api.PlanVersion `json:"version"`
}

// MarkExported records from which plan a document was exported, so that applying it changes only what was edited.
func MarkExported(document string, v *api.PlanVersion) error {
	data, _ := json.Marshal(exportMark{"export-" + rand.Text(), v}) // it has only numbers and strings
	return os.WriteFile(versionFile(document), data, 0o644)
}

// LocateProblems maps the problems of a merged document to the files that it came from.
func LocateProblems(file string, found *api.PlanCheck) {
	b, err := configs.LoadSource(anyZone, file)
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
	b, err := configs.LoadSource(anyZone, file)
	if err != nil || !b.HasIncludes() {
		return rejection
	}
	problem := regexp.MustCompile(`service\.json:\d+:\d+: (\S+): (.*)`)
	return errors.New(problem.ReplaceAllStringFunc(rejection.Error(), func(line string) string {
		parts := problem.FindStringSubmatch(line)
		return b.Locate(parts[1], parts[2]).String()
	}))
}

// OutcomeUnknown reports whether no node has responded, so that a change may or may not have been made.
func OutcomeUnknown(err error) bool {
	var connect *client.ConnectError
	var unknown *client.UnknownError
	return errors.As(err, &connect) || errors.As(err, &unknown) || client.KindOf(err) == api.Unknown
}

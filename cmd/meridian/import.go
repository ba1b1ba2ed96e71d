package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"meridian/cmd/meridian/importcheck"
	"meridian/configs"
	"meridian/configs/importing"
	"meridian/node"
)

func newImport(a *globalFlags) *cobra.Command {
	cmd := &cobra.Command{Use: "import"}
	cmd.AddCommand(newImportAzure(a), newImportOpenAPI(a), newImportRoute53(a), newImportZone(a))
	return cmd
}

// importer holds the parts in which the import commands differ.
type importer struct {
	convert func(files []string) (*importing.Result, error)
	summary func(*importing.Result) (text string, fields map[string]any)
	advice  string  // for the comment at the top of the document; may be empty
	zone    *string // set by the importers of APIs, whose input names no zone

	out   string
	merge bool
	mergeOptions
}

// attach makes cmd run the importer, and adds the flags that all importers have.
func (im importer) attach(cmd *cobra.Command, a *globalFlags) {
	f := cmd.Flags()
	f.StringVar(&im.out, "out", "imported", "output directory; without --merge, it must not contain a service.yaml")
	f.BoolVar(&im.merge, "merge", false, "add to the service.yaml in the output directory")
	f.BoolVar(&im.skipConflicts, "skip-conflicts", false,
		"with --merge, leave out the records and profiles that conflict with the document")
	if im.zone != nil {
		f.BoolVar(&im.allowOverlap, "allow-overlap", false, "with --merge, accept APIs below the path of an existing API")
	}
	cmd.RunE = func(cmd *cobra.Command, files []string) error { return im.run(cmd, a, files) }
}

func (im importer) document() string { return filepath.Join(im.out, "service.yaml") }

func (im importer) checkFlags(cmd *cobra.Command) error {
	switch _, err := os.Lstat(im.document()); {
	case im.mergeOptions != mergeOptions{} && !im.merge:
		return errors.New("--skip-conflicts and --allow-overlap require --merge")
	case im.merge && cmd.Flags().Changed("name"):
		return errors.New("--name cannot be used with --merge, because the document keeps its name")
	case im.merge && errors.Is(err, os.ErrNotExist):
		return fmt.Errorf("%s does not exist; name its directory with --out, or leave out --merge", im.document())
	case !im.merge && err == nil:
		return fmt.Errorf("%s already exists; add to it with --merge, or choose another directory with --out", im.document())
	}
	return nil
}

func (im importer) run(cmd *cobra.Command, a *globalFlags, files []string) error {
	if err := cmp.Or(a.validate(), im.checkFlags(cmd)); err != nil {
		return err
	}
	write := im.create
	if im.merge {
		write = im.extend
	}
	r, err := write(files)
	if err == nil && r.Document != nil {
		if err := checkImported(im.document(), r); err != nil {
			r.Refused = append(r.Refused, importing.Note{File: im.document(), Message: err.Error()})
		}
	}
	if r != nil && !a.structuredOutput() {
		writeNotes(cmd.OutOrStdout(), r)
	}
	switch {
	case err != nil:
		return err
	case r.Document == nil:
		fmt.Fprintln(cmd.ErrOrStderr(), "meridian: nothing was imported")
	}
	return im.show(cmd.OutOrStdout(), a, im.document(), r)
}

// create imports the files into a new document.
func (im importer) create(files []string) (*importing.Result, error) {
	r, err := im.convert(files)
	if err != nil || r.Document == nil {
		return r, err
	}
	if err := configs.StateSourceDefaults(r, nil); err != nil {
		return r, err
	}
	if err := writeImported(im.out, r, "Imported from "+strings.Join(files, ", ")+".\n"+im.advice); err != nil {
		return r, fmt.Errorf("writing the imported files: %w", err)
	}
	return r, nil
}

// extend imports the files into the existing document.
func (im importer) extend(files []string) (*importing.Result, error) {
	t, err := openImportTarget(im.document())
	if err != nil {
		return nil, err
	}
	defer t.close()
	if im.zone != nil && *im.zone == "" {
		*im.zone = strings.TrimSuffix(string(t.Zone()), ".")
	}
	r, err := im.convert(files)
	if err != nil || r.Document == nil {
		return r, err
	}
	return r, t.merge(r, im.mergeOptions)
}

// checkImported compares the written document with the input, and adds the warnings of meridian check.
func checkImported(document string, r *importing.Result) error {
	report, err := node.Check(document)
	if err == nil {
		err = importcheck.Verify(report.Service, r)
	}
	if err != nil {
		return fmt.Errorf("the document was written, but could not be verified: %w", err)
	}
	for _, p := range report.Warnings {
		if p.Line > 0 {
			p.File += fmt.Sprint(":", p.Line)
		}
		r.Warnings = append(r.Warnings, importing.Note{File: p.File, Path: p.Path, Message: p.Message})
	}
	return nil
}

// show prints the summary of an import. JSON and YAML output also includes the notes. The
// returned error carries the exit code.
func (im importer) show(w io.Writer, a *globalFlags, document string, r *importing.Result) error {
	texts := func(notes []importing.Note) []string {
		out := []string{}
		for _, n := range notes {
			out = append(out, n.String())
		}
		return out
	}
	summary, all := im.summary(r)
	all["document"], all["changed"], all["ignored"], all["refused"] = document, texts(r.Changed), texts(r.Ignored), texts(r.Refused)
	all["conflicts"], all["warnings"] = texts(r.Conflicts), texts(r.Warnings)
	code := exitError(exitIncomplete)
	if r.Document == nil {
		all["document"], code = nil, exitRefused
	}
	err := a.show(w, all, func(w io.Writer) {
		if r.Document != nil {
			fmt.Fprintf(w, "%s: %s\n", document, summary)
		}
	})
	if err != nil || r.Complete() {
		return err
	}
	return code
}

// writeNotes lists everything that was not imported exactly.
func writeNotes(w io.Writer, r *importing.Result) {
	groups := map[importing.Status][]importing.Note{}
	for _, g := range r.Groups {
		groups[g.Status] = append(groups[g.Status], g.Note())
	}
	for _, list := range []struct {
		title string
		notes []importing.Note
	}{
		{"changed", r.Changed},
		{"ignored", r.Ignored},
		{"approximated", groups[importing.Approximated]},
		{"unsupported", groups[importing.Unsupported]},
		{"refused", r.Refused},
		{"warnings", r.Warnings},
		{"conflicts", r.Conflicts},
	} {
		if len(list.notes) == 0 {
			continue
		}
		fmt.Fprintf(w, "%s:\n", list.title)
		for _, n := range list.notes {
			fmt.Fprintf(w, "  %s\n", n)
		}
	}
}

// writeImported writes the service document and its files to dir.
func writeImported(dir string, r *importing.Result, comment string) error {
	text, err := configs.FormatYAML(r.Document, comment)
	if err != nil {
		return err
	}
	if len(text) > configs.MaxDocument {
		return fmt.Errorf("the service document would have %d bytes; the limit is %d", len(text), configs.MaxDocument)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	errs := []error{}
	write := func(name string, data []byte) {
		errs = append(errs, root.MkdirAll(filepath.Dir(name), 0o755), root.WriteFile(name, data, 0o644))
	}
	for _, f := range importedFiles(r) {
		write(f.Name, f.Data)
	}
	write("service.yaml", text)
	return errors.Join(append(errs, root.Close())...)
}

// importedFiles lists the files beside the document. Policies that were refused go to the subdirectory "refused".
func importedFiles(r *importing.Result) []importing.File {
	all := slices.Clone(r.Files)
	for _, f := range r.Unused {
		all = append(all, importing.File{Name: filepath.Join("refused", f.Name), Data: f.Data})
	}
	return all
}

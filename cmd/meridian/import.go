package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/configs/azure"
)

// importOptions holds the flags of "import azure".
type importOptions struct {
	out, name, zone string
	withoutPolicies bool
}

func newImport(a *globalFlags) *cobra.Command {
	cmd := &cobra.Command{Use: "import"}
	cmd.AddCommand(newImportAzure(a))
	return cmd
}

func newImportAzure(a *globalFlags) *cobra.Command {
	var o importOptions
	cmd := &cobra.Command{
		Use: "azure FILE|DIRECTORY...", Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return importAzure(cmd, a, args, o) },
	}
	f := cmd.Flags()
	f.StringVar(&o.out, "out", "imported", "output directory; it must not already contain a service.yaml")
	f.StringVar(&o.name, "name", "", "name of the service (default: the name of the API Management service)")
	f.StringVar(&o.zone, "zone", "", "DNS zone of the service (default: a placeholder)")
	f.BoolVar(&o.withoutPolicies, "without-refused-policies", false, "if an API's policy cannot be imported, import the API without it")
	return cmd
}

func importAzure(cmd *cobra.Command, a *globalFlags, files []string, o importOptions) error {
	if err := a.validate(); err != nil {
		return err
	}
	document := filepath.Join(o.out, "service.yaml")
	if _, err := os.Lstat(document); err == nil {
		return fmt.Errorf("%s already exists; move it away or choose another directory with --out", document)
	}
	sources, err := importSources(cmd.ErrOrStderr(), files)
	if err != nil {
		return err
	}
	r := azure.Import(sources, azure.Options{
		Name: o.name, Zone: o.zone, WithoutPolicies: o.withoutPolicies, FromYAML: configs.FormatJSON,
		Check: configs.JudgeImport(configs.Options{}),
	})
	if !a.structuredOutput() {
		writeNotes(cmd.OutOrStdout(), r)
	}
	if r.Document == nil {
		fmt.Fprintln(cmd.ErrOrStderr(), "meridian: nothing was imported")
	} else if err := writeImported(o.out, r, files); err != nil {
		return fmt.Errorf("writing the imported files: %w", err)
	}
	return a.showImported(cmd.OutOrStdout(), document, r)
}

// showImported prints the summary of an import. JSON and YAML output also includes the
// notes. The returned error carries the exit code.
func (a *globalFlags) showImported(w io.Writer, document string, r *azure.Result) error {
	texts := func(notes []azure.Note) []string {
		out := []string{}
		for _, n := range notes {
			out = append(out, fmt.Sprint(n))
		}
		return out
	}
	all := map[string]any{
		"document": document, "locations": r.Locations, "backends": r.Backends, "apis": r.APIs, "operations": r.Operations, "profiles": r.Profiles, "autoscale": r.Autoscale,
		"changed": texts(r.Changed), "ignored": texts(r.Ignored), "refused": texts(r.Refused),
	}
	code := exitError(exitIncomplete)
	if r.Document == nil {
		all["document"], code = nil, exitRefused
	}
	err := a.show(w, all, func(w io.Writer) {
		if r.Document == nil {
			return
		}
		profiles := api.Counted(r.Profiles, "profile")
		if r.Autoscale > 0 {
			profiles += ", " + api.Counted(r.Autoscale, "autoscale setting")
		}
		fmt.Fprintf(w, "%s: %s, %d backends and pools, %s with %s, %s; %d changed, %d ignored, %d refused\n",
			document, api.Counted(r.Locations, "location"), r.Backends, api.Counted(r.APIs, "API"), api.Counted(r.Operations, "operation"), profiles,
			len(r.Changed), len(r.Ignored), len(r.Refused))
	})
	if err != nil || r.Document != nil && len(r.Refused) == 0 {
		return err
	}
	return code
}

// writeNotes lists the items that were changed, ignored or refused.
func writeNotes(w io.Writer, r *azure.Result) {
	for _, list := range []struct {
		title string
		notes []azure.Note
	}{{"changed", r.Changed}, {"ignored", r.Ignored}, {"refused", r.Refused}} {
		if len(list.notes) == 0 {
			continue
		}
		fmt.Fprintf(w, "%s:\n", list.title)
		for _, n := range list.notes {
			fmt.Fprintf(w, "  %s\n", n)
		}
	}
}

// writeImported writes the service document and its files to dir. Policies that were
// refused go to the subdirectory "refused".
func writeImported(dir string, r *azure.Result, from []string) error {
	text, err := configs.FormatYAML(r.Document, "Imported from "+strings.Join(from, ", ")+".\nBefore you serve this document, set zone and nameServers, and create its secrets.")
	if err != nil {
		return err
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
	for _, f := range r.Files {
		write(filepath.FromSlash(f.Name), f.Data)
	}
	for _, f := range r.Unused {
		write(filepath.Join("refused", filepath.FromSlash(f.Name)), f.Data)
	}
	write("service.yaml", text)
	return errors.Join(append(errs, root.Close())...)
}

// importSources reads the given files, the files in the given directories, and the
// related files that an extractor wrote next to them.
func importSources(w io.Writer, given []string) ([]azure.Source, error) {
	names, err := importFiles(w, given)
	if err != nil {
		return nil, err
	}
	var out []azure.Source
	for _, name := range names {
		data, err := configs.ReadDocument(name)
		if err != nil {
			return nil, fmt.Errorf("reading %s: %w", name, err)
		}
		out = append(out, azure.Source{Name: name, Data: data})
	}
	return out, nil
}

// importFiles lists the files to import, without duplicates.
func importFiles(w io.Writer, given []string) ([]string, error) {
	var out []string
	add := func(names ...string) {
		for _, name := range names {
			if name = filepath.Clean(name); !slices.Contains(out, name) {
				out = append(out, name)
			}
		}
	}
	for _, name := range given {
		if info, err := os.Stat(name); err == nil && info.IsDir() {
			found, err := filesBelow(w, name)
			if err != nil {
				return nil, err
			}
			add(found...)
			continue
		}
		add(name)
		if strings.HasSuffix(strings.ToLower(name), "information.json") {
			add(extractedBeside(filepath.Dir(name))...)
		}
	}
	warnAboutSkippedPolicies(w, out)
	return out, nil
}

// filesBelow lists the importable files in a directory tree, and warns about the
// others.
func filesBelow(w io.Writer, dir string) ([]string, error) {
	var out []string
	err := filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
		file := strings.ToLower(filepath.Base(name))
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != dir && strings.HasPrefix(file, "."):
			return filepath.SkipDir
		case entry.IsDir():
		case strings.HasSuffix(file, ".json") || file == "policy.xml" || strings.HasPrefix(file, "specification."):
			out = append(out, name)
		default:
			fmt.Fprintf(w, "meridian: warning: skipping %s: only JSON files, policy.xml and specification.yaml are imported\n", name)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("reading directory: %w", err)
	}
	return out, nil
}

// extractedBeside lists the policies and the API definition that an extractor wrote to
// dir, and the service-level policy two directories above it.
func extractedBeside(dir string) []string {
	var out []string
	for _, pattern := range [][]string{
		{"policy.xml"}, {"specification.*"}, {"operations", "*", "policy.xml"}, {"apis.json"}, {"..", "..", "policy.xml"},
	} {
		escaped := strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(dir)
		found, _ := filepath.Glob(filepath.Join(append([]string{escaped}, pattern...)...)) // the pattern is valid
		out = append(out, found...)
	}
	return out
}

// warnAboutSkippedPolicies warns about each policy.xml next to the given files that
// will not be imported, because it may protect an API.
func warnAboutSkippedPolicies(w io.Writer, files []string) {
	reported := map[string]bool{}
	for _, file := range files {
		beside := filepath.Join(filepath.Dir(file), "policy.xml")
		if info, err := os.Stat(beside); err != nil || !info.Mode().IsRegular() || reported[beside] || slices.Contains(files, beside) {
			continue
		}
		reported[beside] = true
		fmt.Fprintf(w, "meridian: warning: skipping %s: only the policies inside the JSON files are imported\n", beside)
	}
}

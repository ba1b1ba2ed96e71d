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

// importOptions are the flags of import azure.
type importOptions struct {
	out, name, zone string
	withoutPolicies bool
}

func newImport(a *adminAccess) *cobra.Command {
	cmd := &cobra.Command{Use: "import", Short: "Make a service document of documents of other systems"}
	cmd.AddCommand(newImportAzure(a))
	return cmd
}

func newImportAzure(a *adminAccess) *cobra.Command {
	var o importOptions
	cmd := &cobra.Command{
		Use: "azure FILE|FOLDER...", Short: "Import API Management and Traffic Manager from ARM JSON", Args: cobra.MinimumNArgs(1),
		Long: "Reads REST bodies, lists and deployment templates of Azure Resource Manager with\n" +
			"backends, pools, APIs, operations, policies, named values, fragments, autoscale\n" +
			"settings and Traffic Manager profiles, and writes a service document with its\n" +
			"policy files that check accepts. It reports what it changed, ignored and refused,\n" +
			"each with file and JSON path. Files of deployment parameters among FILE... set the\n" +
			"parameters of templates.\n" +
			"Of a folder as extractors write it, policies and definitions are read too.\n" +
			"Exit status 3: something was refused; 1: nothing was imported.",
		RunE: func(cmd *cobra.Command, args []string) error { return importAzure(cmd, a, args, o) },
	}
	f := cmd.Flags()
	f.StringVar(&o.out, "out", "imported", "folder to write to; it must not have a service.yaml yet")
	f.StringVar(&o.name, "name", "", "name of the service (default: the API Management service's)")
	f.StringVar(&o.zone, "zone", "", "zone of the service (default: a placeholder)")
	f.BoolVar(&o.withoutPolicies, "without-refused-policies", false, "import APIs whose policies are refused, without these policies")
	return cmd
}

func importAzure(cmd *cobra.Command, a *adminAccess, files []string, o importOptions) error {
	if err := a.check(); err != nil {
		return err
	}
	document := filepath.Join(o.out, "service.yaml")
	if _, err := os.Lstat(document); err == nil {
		return fmt.Errorf("%s is there already: want another --out, or the file out of the way", document)
	}
	sources, err := importSources(cmd.ErrOrStderr(), files)
	if err != nil {
		return err
	}
	r := azure.Import(sources, azure.Options{
		Name: o.name, Zone: o.zone, WithoutPolicies: o.withoutPolicies, FromYAML: configs.FormatJSON,
		Check: configs.JudgeImport(configs.Options{}),
	})
	if !a.forPrograms() {
		writeNotes(cmd.OutOrStdout(), r)
	}
	if r.Document == nil {
		fmt.Fprintln(cmd.ErrOrStderr(), "meridian: nothing was imported")
	} else if err := writeImported(o.out, r, files); err != nil {
		return fmt.Errorf("writing what was imported: %w", err)
	}
	return a.showImported(cmd.OutOrStdout(), document, r)
}

// showImported shows the result of an import, with its notes if it is for
// programs; the error is the exit status.
func (a *adminAccess) showImported(w io.Writer, document string, r *azure.Result) error {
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

// writeNotes writes what was changed, ignored and refused.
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

// writeImported writes the document and its files into a folder, the files of
// refused policies into its folder refused.
func writeImported(dir string, r *azure.Result, from []string) error {
	text, err := configs.FormatYAML(r.Document, "Imported from "+strings.Join(from, ", ")+".\nBefore it is served: zone, nameServers and secrets.")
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

// importSources reads the files to import: those that are given, all of a
// folder, and the files that an extractor has written beside them.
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

// importFiles lists the files to import, each once.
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
	warnOfPolicies(w, out)
	return out, nil
}

// filesBelow lists the files of a folder that can be imported, and reports the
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
			fmt.Fprintf(w, "meridian: warning: %s is not read: want JSON, policy.xml or specification.yaml\n", name)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("reading folder: %w", err)
	}
	return out, nil
}

// extractedBeside lists the policies and the definition that an extractor has
// written beside a file of a folder, and the policies of the service above it.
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

// warnOfPolicies warns of each policy document beside the files that is not
// read: it may protect an API.
func warnOfPolicies(w io.Writer, files []string) {
	reported := map[string]bool{}
	for _, file := range files {
		beside := filepath.Join(filepath.Dir(file), "policy.xml")
		if info, err := os.Stat(beside); err != nil || !info.Mode().IsRegular() || reported[beside] || slices.Contains(files, beside) {
			continue
		}
		reported[beside] = true
		fmt.Fprintf(w, "meridian: warning: %s is not read: policies count where they are in the JSON\n", beside)
	}
}

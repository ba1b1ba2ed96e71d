package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/cmd/meridian/localplan"
	"meridian/cmd/meridian/output"
	"meridian/configs"
	"meridian/configs/importing"
	"meridian/configs/importing/azure"
	"meridian/configs/importing/dnsimport"
	"meridian/configs/yamldoc"
	"meridian/internal/text/textfile"
)

func newImport(a *globalFlags) *cobra.Command {
	return group("import", newImportAzure(a), newImportOpenAPI(a), newImportRoute53(a), newImportZone(a))
}

// importer holds the parts in which the import commands differ.
type importer struct {
	convert func(files []string) (*importing.Result, error)
	summary func(*importing.Result) (text string, fields map[string]any)
	advice  string  // for the comment at the top of the document; may be empty
	zone    *string // set by the importers of APIs, whose input names no zone

	out   string
	merge bool
	localplan.MergeOptions
}

// attach makes cmd run the importer, and adds the flags that all importers have.
func (im importer) attach(cmd *cobra.Command, a *globalFlags) {
	f := cmd.Flags()
	f.StringVar(&im.out, "out", "imported", "output directory; without --merge, it must not contain a service.yaml")
	f.BoolVar(&im.merge, "merge", false, "add to the service.yaml in the output directory")
	f.BoolVar(&im.SkipConflicts, "skip-conflicts", false,
		"with --merge, leave out the records and profiles that conflict with the document")
	if im.zone != nil {
		f.BoolVar(&im.AllowOverlap, "allow-overlap", false, "with --merge, accept APIs below the path of an existing API")
	}
	cmd.RunE = func(cmd *cobra.Command, files []string) error { return im.run(cmd, a, files) }
}

func (im importer) document() string { return filepath.Join(im.out, "service.yaml") }

func (im importer) checkFlags(cmd *cobra.Command) error {
	switch _, err := os.Lstat(im.document()); {
	case im.MergeOptions != localplan.MergeOptions{} && !im.merge:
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
	if err := im.checkFlags(cmd); err != nil {
		return err
	}
	write := im.create
	if im.merge {
		write = im.extend
	}
	r, err := write(files)
	if err == nil && r.Document != nil {
		if err := localplan.CheckImport(im.document(), r); err != nil {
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
	if err := localplan.WriteImport(im.out, r, "Imported from "+strings.Join(files, ", ")+".\n"+im.advice); err != nil {
		return r, fmt.Errorf("writing the imported files: %w", err)
	}
	return r, nil
}

// extend imports the files into the existing document.
func (im importer) extend(files []string) (*importing.Result, error) {
	t, err := localplan.OpenImportTarget(im.document())
	if err != nil {
		return nil, err
	}
	defer t.Close()
	if im.zone != nil && *im.zone == "" {
		*im.zone = strings.TrimSuffix(string(t.Zone()), ".")
	}
	r, err := im.convert(files)
	if err != nil || r.Document == nil {
		return r, err
	}
	return r, t.Merge(r, im.MergeOptions)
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
		if im.merge && !output.PrinterOf(w).TSV {
			document = "merged into " + document
		}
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
		output.UnwrappedLines(w, "  ", list.notes)
	}
}

func newImportAzure(a *globalFlags) *cobra.Command {
	o := azure.Options{FromYAML: yamldoc.FormatJSON, Check: configs.JudgeImport(configs.Options{})}
	cmd := &cobra.Command{Use: "azure FILE|DIRECTORY...", Args: cobra.MinimumNArgs(1)}
	importer{zone: &o.Zone, summary: apiImportSummary, convert: func(files []string) (*importing.Result, error) {
		names, err := azure.FindFiles(cmd.ErrOrStderr(), files)
		if err != nil {
			return nil, err
		}
		var sources []importing.Source
		for _, name := range names {
			data, err := yamldoc.ReadFile(name)
			if err != nil {
				return nil, fmt.Errorf("reading %s: %w", name, err)
			}
			sources = append(sources, importing.Source{Name: name, Data: data})
		}
		return azure.Import(sources, o), nil
	}}.attach(cmd, a)
	f := cmd.Flags()
	f.StringVar(&o.Name, "name", "", "name of the service (default: the name of the API Management service)")
	f.StringVar(&o.Zone, "zone", "", "DNS zone of the service (default: a placeholder)")
	f.BoolVar(&o.WithoutPolicies, "without-refused-policies", false, "if an API's policy cannot be imported, import the API without it")
	return cmd
}

func apiImportSummary(r *importing.Result) (string, map[string]any) {
	profiles := api.Counted(r.Profiles, "profile")
	if r.Autoscale > 0 {
		profiles += ", " + api.Counted(r.Autoscale, "autoscale setting")
	}
	text := fmt.Sprintf("%s, %d backends and pools, %s with %s, %s; %d changed, %d ignored, %d refused",
		api.Counted(r.Locations, "location"), r.Backends, api.Counted(r.APIs, "API"), api.Counted(r.Operations, "operation"), profiles,
		len(r.Changed), len(r.Ignored), len(r.Refused))
	return text, map[string]any{
		"locations": r.Locations, "backends": r.Backends, "apis": r.APIs, "operations": r.Operations, "profiles": r.Profiles, "autoscale": r.Autoscale,
	}
}

func newImportOpenAPI(a *globalFlags) *cobra.Command {
	o := azure.OpenAPIOptions{FromYAML: yamldoc.FormatJSON, Check: configs.JudgeImport(configs.Options{})}
	cmd := command("openapi FILE")
	const advice = "The gateway does not authenticate requests to this API until you configure that."
	importer{advice: advice, zone: &o.Zone, summary: openAPIImportSummary, convert: func(files []string) (*importing.Result, error) {
		data, err := textfile.ReadGiven(files[0], yamldoc.MaxSize)
		if err != nil {
			return nil, err
		}
		return azure.ImportOpenAPI(importing.Source{Name: files[0], Data: data}, o), nil
	}}.attach(cmd, a)
	f := cmd.Flags()
	f.StringVar(&o.Name, "name", "", "name of the service (default: the title of the API)")
	f.StringVar(&o.Zone, "zone", "", "DNS zone of the service (default: a placeholder)")
	f.StringVar(&o.Path, "path", "", "base path of the API at the gateway (default: the path of its server)")
	f.StringVar(&o.Backend, "backend", "", "URL to forward requests to (default: the server in the definition)")
	return cmd
}

func openAPIImportSummary(r *importing.Result) (string, map[string]any) {
	text := fmt.Sprintf("%s with %s; %d changed, %d ignored, %d refused",
		api.Counted(r.APIs, "API"), api.Counted(r.Operations, "operation"), len(r.Changed), len(r.Ignored), len(r.Refused))
	return text, map[string]any{"apis": r.APIs, "operations": r.Operations}
}

// newDNSImport completes a command that imports the DNS data in its file arguments.
func newDNSImport(a *globalFlags, cmd *cobra.Command, convert func([]importing.Source, dnsimport.Options) *importing.Result) *cobra.Command {
	o := dnsimport.Options{Check: configs.JudgeImport(configs.Options{})}
	importer{summary: dnsImportSummary, convert: func(files []string) (*importing.Result, error) {
		var sources []importing.Source
		for _, name := range files {
			data, err := textfile.ReadGiven(name, dnsimport.MaxInput)
			if err != nil {
				return nil, err
			}
			sources = append(sources, importing.Source{Name: name, Data: data})
		}
		return convert(sources, o), nil
	}}.attach(cmd, a)
	cmd.Flags().StringVar(&o.Name, "name", "", "name of the service (default: imported)")
	cmd.Flags().StringVar(&o.Zone, "zone", "", "name of the zone (default: taken from the input)")
	return cmd
}

func dnsImportSummary(r *importing.Result) (string, map[string]any) {
	count := map[importing.Status]int{}
	for _, g := range r.Groups {
		count[g.Status]++
	}
	exact, approximated, unsupported := count[importing.Exact], count[importing.Approximated], count[importing.Unsupported]
	text := fmt.Sprintf("%s, %s, %s; %s: %d exact, %d approximated, %d unsupported",
		api.Counted(r.Records, "static record"), api.Counted(r.Profiles, "profile"), api.Counted(r.Locations, "location"),
		api.Counted(len(r.Groups), "record group"), exact, approximated, unsupported)
	if len(r.Refused) > 0 {
		text += fmt.Sprintf("; %d refused", len(r.Refused))
	}
	return text, map[string]any{
		"records": r.Records, "profiles": r.Profiles, "locations": r.Locations, "groups": append([]importing.Group{}, r.Groups...),
		"exact": exact, "approximated": approximated, "unsupported": unsupported,
	}
}

func newImportRoute53(a *globalFlags) *cobra.Command {
	return newDNSImport(a, &cobra.Command{Use: "route53 FILE...", Args: cobra.MinimumNArgs(1)}, dnsimport.Route53)
}

func newImportZone(a *globalFlags) *cobra.Command {
	cmd := command("zone FILE")
	return newDNSImport(a, cmd, func(files []importing.Source, o dnsimport.Options) *importing.Result {
		include := func(name string) ([]byte, error) { return dnsimport.ReadIncluded(files[0].Name, name) }
		return dnsimport.ZoneFile(files[0], include, o)
	})
}

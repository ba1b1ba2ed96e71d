package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/configs/azure"
	"meridian/configs/importing"
	"meridian/internal/text/textfile"
)

func newImportOpenAPI(a *globalFlags) *cobra.Command {
	o := azure.OpenAPIOptions{Options: azure.Options{FromYAML: configs.FormatJSON, Check: configs.JudgeImport(configs.Options{})}}
	cmd := &cobra.Command{Use: "openapi FILE", Args: cobra.ExactArgs(1)}
	const advice = "The gateway does not authenticate requests to this API until you configure that."
	importer{advice: advice, zone: &o.Zone, summary: openAPIImportSummary, convert: func(files []string) (*importing.Result, error) {
		data, err := textfile.ReadGiven(files[0], configs.MaxDocument)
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

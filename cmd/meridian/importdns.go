package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/configs/dnsimport"
	"meridian/configs/importing"
	"meridian/internal/text/textfile"
)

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

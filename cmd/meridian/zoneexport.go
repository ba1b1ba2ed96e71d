package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/zoneexport"
	"meridian/configs"
	"meridian/internal/storage/atomicfile"
)

func newZoneExport(a *globalFlags) *cobra.Command {
	cmd := &cobra.Command{Use: "export [ZONE]", Args: cobra.MaximumNArgs(1)}
	file := cmd.Flags().StringP("file", "f", "", "service document to export, instead of the plan of a running node")
	dir := cmd.Flags().String("out", "", "directory in which to write one file for each zone (default: print one zone)")
	cmd.RunE = a.withClient(func(cmd *cobra.Command, args []string, c *client.Client) error {
		o := zoneexport.Options{Serial: uint32(time.Now().Unix()), Lookup: func(host string) []netip.Addr {
			ctx, cancel := context.WithTimeout(cmd.Context(), a.timeout)
			defer cancel()
			addrs, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host) // the export warns about the name
			for i := range addrs {
				addrs[i] = addrs[i].Unmap()
			}
			return addrs
		}}
		s, err := loadForExport(cmd.Context(), c, *file, &o)
		if err != nil {
			return err
		}
		x, files := zoneexport.New(s, o), []zoneexport.File{}
		if *dir != "" && len(args) == 0 {
			for i := range s.Zones {
				files = append(files, x.Export(&s.Zones[i]))
			}
			return writeZoneFiles(cmd, a, files, *dir)
		}
		z, err := selectZone(cmd, s, cmp.Or(args...))
		if err != nil {
			return err
		}
		return writeZoneFiles(cmd, a, append(files, x.Export(z)), *dir)
	})
	return cmd
}

// loadForExport compiles a file, or else a node's plan, whose state it adds to o.
func loadForExport(ctx context.Context, c *client.Client, file string, o *zoneexport.Options) (*configs.Service, error) {
	if file != "" {
		b, err := configs.LoadBundle(file)
		if err != nil {
			return nil, err
		}
		return b.Compile(configs.Options{})
	}
	b, _, err := fetchPlan(ctx, c, "")
	if err != nil {
		return nil, fmt.Errorf("reading the plan (use --file if no node is running): %w", err)
	}
	locations, err := c.Locations(ctx)
	if err != nil {
		return nil, err
	}
	s, err := b.Compile(configs.Options{Gateways: zoneexport.RegisteredGateways(locations.Locations)})
	if err != nil {
		return nil, err
	}
	o.Locations = locations.Locations
	o.Profiles, err = fetchProfiles(ctx, c, s)
	return s, err
}

// fetchProfiles returns the state of all profiles, including those beyond the limit of the list.
func fetchProfiles(ctx context.Context, c *client.Client, s *configs.Service) ([]api.Profile, error) {
	list, err := c.Profiles(ctx, 0)
	if err != nil {
		return nil, err
	}
	listed := map[string]bool{}
	for _, p := range list.Profiles {
		listed[p.Name] = true
	}
	for _, p := range s.Plan.Profiles {
		if listed[string(p.Name)] {
			continue
		}
		state, err := c.Profile(ctx, string(p.Name))
		if err != nil && !(s.Derived[p.Name] && client.KindOf(err) == api.NotFound) {
			return nil, err
		}
		list.Profiles = append(list.Profiles, state)
	}
	return list.Profiles, nil
}

func writeZoneFiles(cmd *cobra.Command, a *globalFlags, files []zoneexport.File, dir string) (err error) {
	text := files[0].Text
	if dir != "" {
		if text, err = saveZoneFiles(files, dir); err != nil {
			return err
		}
	}
	if a.structuredOutput() {
		err = a.show(cmd.OutOrStdout(), files, nil)
	} else {
		_, err = io.WriteString(cmd.OutOrStdout(), text)
	}
	for _, f := range files {
		for _, warning := range f.Warnings {
			fmt.Fprintln(cmd.ErrOrStderr(), "warning:", warning)
		}
		if !f.Complete && err == nil {
			err = exitError(exitRefused)
		}
	}
	return err
}

// saveZoneFiles replaces each file atomically, and returns their paths, one on each line. An
// incomplete export does not replace an earlier one.
func saveZoneFiles(files []zoneexport.File, dir string) (paths string, err error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	for _, f := range files {
		path := filepath.Join(dir, string(f.Zone)+"zone")
		if _, err := os.Stat(path); err == nil && !f.Complete {
			path += ".incomplete"
		}
		if err := atomicfile.Write(path, []byte(f.Text), 0o644); err != nil {
			return "", err
		}
		paths += path + "\n"
	}
	return paths, nil
}

package zoneexport

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/google/renameio/v2"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/remoteplan"
	"meridian/configs"
)

// Load compiles a file, or else a node's plan, whose state it adds to o.
func Load(ctx context.Context, c *client.Client, file string, o *Options) (*configs.Service, error) {
	if file != "" {
		b, err := configs.LoadBundle(file)
		if err != nil {
			return nil, err
		}
		return b.Compile(configs.Options{})
	}
	b, _, err := remoteplan.Fetch(ctx, c, "")
	if err != nil {
		return nil, fmt.Errorf("reading the plan (use --file if no node is running): %w", err)
	}
	locations, err := c.Locations(ctx)
	if err != nil {
		return nil, err
	}
	s, err := b.Compile(configs.Options{Gateways: RegisteredGateways(locations.Locations)})
	if err != nil {
		return nil, err
	}
	o.Locations = locations.Locations
	o.Profiles, err = fetchProfiles(ctx, c, s)
	return s, err
}

// fetchProfiles returns the state of all profiles, including those that the list leaves out.
func fetchProfiles(ctx context.Context, c *client.Client, s *configs.Service) ([]api.Profile, error) {
	list, err := c.Profiles(ctx)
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

// Save replaces each file atomically, and returns their paths, one on each line. An
// incomplete export does not replace an earlier one.
// Its file then gets the suffix .incomplete.
func Save(files []File, dir string) (paths string, err error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	for _, f := range files {
		path := filepath.Join(dir, string(f.Zone)+"zone")
		if _, err := os.Stat(path); err == nil && !f.Complete {
			path += ".incomplete"
		}
		if err := renameio.WriteFile(path, []byte(f.Text), 0o644, renameio.WithTempDir(filepath.Dir(path))); err != nil {
			return "", err
		}
		paths += path + "\n"
	}
	return paths, nil
}

package setup

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/cmd/meridian/remoteplan"
	"meridian/configs"
	"meridian/node"
)

type object = map[string]any

// Addition collects what `location add` or `service add` creates, or `location remove` deletes.
type Addition struct {
	bundle  *configs.Bundle
	plan    planOutline
	dir     string // for new files
	Changes []api.ResourceChange
	files   []generatedFile
	Steps   []string // left to the user
}

// NewAddition returns what build adds to a plan under a name. New files go into dir.
func NewAddition(b *configs.Bundle, dir, name string, build func(*Addition, string) error) (*Addition, error) {
	x := &Addition{bundle: b, dir: dir}
	if err := json.Unmarshal(b.Document, &x.plan); err != nil {
		return nil, fmt.Errorf("reading the plan: %w", err)
	}
	return x, build(x, name)
}

func (x *Addition) create(kind, name string, value object) {
	x.Changes = append(x.Changes, api.ResourceChange{Action: api.ActionCreate, Kind: kind, Name: name, Value: value})
}

// Step adds something that the user must do afterwards.
func (x *Addition) Step(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(x.Steps, text) {
		x.Steps = append(x.Steps, text)
	}
}

// noteLoopback adds a step for a backend that gateways refuse by default.
func (x *Addition) noteLoopback(b backendServer) {
	if slices.ContainsFunc(b.addrs(), netip.Addr.IsLoopback) {
		x.Step("If gateway.backends.allow of an existing node lacks %s, add it and restart the node.", b.addrs()[0])
	}
}

// WithFiles writes the new files and then changes the plan. It removes them again if the plan is known to be unchanged.
func (x *Addition) WithFiles(dryRun bool, changePlan func() error) error {
	if dryRun {
		return changePlan()
	}
	err := errors.Join(os.MkdirAll(x.dir, 0o755), writeFiles(x.dir, x.files))
	if err == nil {
		err = changePlan()
	}
	if err != nil && !remoteplan.OutcomeUnknown(err) {
		for _, f := range x.files {
			_ = os.Remove(filepath.Join(x.dir, f.name)) // it may not have been written
		}
	}
	return err
}

// WriteSteps prints the steps as a numbered list.
func (x *Addition) WriteSteps(w io.Writer, dryRun bool) {
	if dryRun || len(x.Steps) == 0 {
		return
	}
	fmt.Fprintln(w, "\nNext steps:")
	for i, step := range x.Steps {
		fmt.Fprintf(w, "\n%d. %s\n", i+1, strings.ReplaceAll(step, "\n", "\n     "))
	}
}

// planOutline holds the parts of a service document that additions build on.
type planOutline struct {
	Name, Zone   string
	NameServers  []configs.NameServerDocument
	Locations    []locationOutline
	Profiles     []profileOutline
	Backends     []object
	APIs         []struct{ Name, Backend string }
	Certificates object
}

type locationOutline struct {
	Name, ID string
	SKU      configs.SKUDocument
	Gateways []configs.GatewayDocument
}

func (l locationOutline) id() string { return cmp.Or(l.ID, node.LocationID(l.Name)) }

type profileOutline struct {
	Name, TrafficRoutingMethod string
	Endpoints                  []endpointOutline
}

type endpointOutline struct {
	Name             string
	Priority, Weight int
}

// isGatewayProfile accepts the relative and the full name.
func (p *planOutline) isGatewayProfile(name string) bool { return p.host(name) == p.host(p.Name) }

// profile returns the zero value if the document does not list the profile.
func (p *planOutline) profile(name string) profileOutline {
	for _, found := range p.Profiles {
		if configs.CanonicalProfileName(p.Zone, found.Name) == configs.CanonicalProfileName(p.Zone, name) {
			return found
		}
	}
	return profileOutline{}
}

func (p *planOutline) backend(name string) object {
	for _, b := range p.Backends {
		if strings.EqualFold(fmt.Sprint(b["name"]), name) {
			return b
		}
	}
	return nil
}

func (p *planOutline) location(name string) (locationOutline, error) {
	var names []string
	for _, l := range p.Locations {
		if names = append(names, l.Name); node.NamesLocation(name, l.Name, l.ID) {
			return l, nil
		}
	}
	return locationOutline{}, fmt.Errorf("location %q is not in the plan; known locations: %s", name, configs.Listed(names))
}

// host returns the full form of a name in the zone, without a trailing dot.
func (p *planOutline) host(name string) string {
	if !strings.HasSuffix(name, ".") {
		name = strings.TrimPrefix(name+"."+p.Zone, "@.")
	}
	return strings.ToLower(strings.TrimSuffix(name, "."))
}

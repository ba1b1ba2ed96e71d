package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/configs"
	"meridian/node"
)

// locationAdd holds the flags of `meridian location add`.
type locationAdd struct {
	api.LocationOrder
	nodes, backends, targets, profiles []string
	like, out                          string

	id        string
	endpoints map[string]int // number of new endpoints, by profile
}

func newLocationAdd(a *globalFlags) *cobra.Command {
	l := &locationAdd{endpoints: map[string]int{}}
	o := &additionFlags{global: a, build: l.build}
	cmd := &cobra.Command{Use: "add NAME", Args: cobra.ExactArgs(1)}
	f := cmd.Flags()
	f.StringVar(&l.ID, "id", "", "ID of the location, consisting of a-z and 0-9 (default: derived from the name)")
	f.IntVar(&l.Capacity, "capacity", 0, "number of nodes that the location is expected to have")
	f.StringSliceVar((*[]string)(&l.Zones), "zones", nil, "availability zones of the location")
	l.Disabled = f.Bool("disabled", true, "add the location in the disabled state")
	latitude := f.Float64("latitude", 0, "latitude in degrees; not needed for well-known cloud regions")
	longitude := f.Float64("longitude", 0, "longitude in degrees; not needed for well-known cloud regions")
	f.StringArrayVar(&l.nodes, "node", nil, "machine that will run Meridian, as IP, or PUBLIC_IP/PRIVATE_IP behind NAT; "+
		"append +IPV6 for dual stack (repeatable)")
	f.StringArrayVar(&l.backends, "backend", nil, "server that the gateways forward requests to, as URL, SERVICE=URL or POOL=URL (repeatable)")
	f.StringArrayVar(&l.targets, "target", nil, "server that clients connect to directly, as HOST, or SERVICE=HOST for a service with its own targets (repeatable)")
	f.StringArrayVar(&l.profiles, "profile", nil, "another profile that should use the location's addresses (repeatable)")
	f.StringVar(&l.like, "like", "", "node file of an existing node, on which the new ones are based (default: one next to the service document or in the current directory)")
	f.StringVar(&l.out, "out", "", "directory for the new node files (default: that of the service document, or the current one)")
	o.addFile(cmd)
	cmd.MarkFlagsRequiredTogether("latitude", "longitude")
	locationOnly := a.mutationWithFlags(cmd, &o.mutationFlags, func(ctx context.Context, c *client.Client, _ []string, t api.ChangeOptions) (api.Change, error) {
		return c.AddLocation(ctx, l.LocationOrder, t)
	}).RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if l.Name = args[0]; f.Changed("latitude") {
			l.Latitude, l.Longitude = latitude, longitude
		}
		if len(l.nodes) == 0 && l.like+l.out != "" {
			return errors.New("--like and --out require --node")
		}
		if slices.ContainsFunc([]string{"node", "backend", "target", "profile", "file", "bypass"}, f.Changed) {
			return o.run(cmd, args)
		}
		return locationOnly(cmd, args)
	}
	return cmd
}

func (l *locationAdd) build(x *addition, name string) error {
	if _, err := x.plan.location(name); err == nil {
		return fmt.Errorf("location %q already exists", name)
	}
	l.id = cmp.Or(l.ID, node.LocationID(name))
	x.changes = append(x.changes, l.Change())
	location := x.changes[0].Value
	for _, text := range l.backends {
		if err := l.addBackend(x, text); err != nil {
			return fmt.Errorf("--backend %q: %w", text, err)
		}
	}
	for _, text := range l.targets {
		if err := l.addTarget(x, location, text); err != nil {
			return fmt.Errorf("--target %q: %w", text, err)
		}
	}
	if err := l.addNodes(x, location); err != nil {
		return err
	}
	if err := l.extendProfiles(x, location["sku"] != nil || location["gateways"] != nil); err != nil {
		return err
	}
	if *l.Disabled {
		x.step("Check that the location is healthy, and then send clients to it:\nmeridian location show %s\nmeridian location enable %[1]s", l.id)
	}
	return nil
}

// splitService parses [SERVICE=]VALUE. As in init, the prefix may also be the location.
func (l *locationAdd) splitService(text string) (service, value string) {
	service, value, found := strings.Cut(text, "=")
	switch {
	case !found || strings.Contains(service, "://"):
		return "", text
	case node.NamesLocation(service, l.Name, l.id):
		return "", value
	}
	return service, value
}

// addBackend adds a server to a pool, with the settings of its last member of the lowest priority.
func (l *locationAdd) addBackend(x *addition, text string) error {
	service, server := l.splitService(text)
	u := parseBackendURL(server)
	if u == nil {
		return errors.New("must be an http or https URL, such as http://10.0.0.5:8080")
	}
	pool, prefix := x.plan.poolOf(service), ""
	member := lastMember(x.plan.backend(pool))
	if member == nil {
		return errors.New("no pool was found for it; name a pool of the plan as POOL=URL, or use --target if there are no gateways")
	}
	if service != "" {
		prefix = pool + "-"
	}
	name := unusedName(func(i int) string { return fmt.Sprintf("%s%s-backend%d", prefix, l.id, i) }, func(name string) bool { return x.plan.backend(name) != nil })
	backend := object{}
	maps.Copy(backend, x.plan.backend(path.Base(fmt.Sprint(member["id"]))))
	if backend["credentials"] != nil {
		x.step("Set the credentials of backend %s. Those of %s were not copied.", name, backend["name"])
	}
	for _, key := range []string{"credentials", "title", "description"} {
		delete(backend, key)
	}
	backend["name"], backend["url"], backend["azureRegion"], member["id"] = name, server, l.Name, name
	x.plan.Backends = append(x.plan.Backends, backend)
	x.create("backend", name, backend)
	x.create("poolMember", pool+"/"+name, member)
	x.noteLoopback(initBackend{URL: u})
	if x.plan.profile(service).Name != "" {
		l.profiles = append(l.profiles, service)
	}
	return nil
}

// poolOf returns the name of the pool that --backend SERVICE=URL extends.
func (p *planOutline) poolOf(service string) string {
	if p.backend(service) != nil {
		return service
	}
	first := service == "" || p.isGatewayProfile(service)
	for _, a := range p.APIs {
		if strings.EqualFold(a.Name, poolName(cmp.Or(p.profile(service).Name, service))) || first && (a.Name == "default" || len(p.APIs) == 1) {
			return a.Backend
		}
	}
	return ""
}

// lastMember returns a copy of the member that a pool uses last, or nil if backend is not a pool.
func lastMember(backend object) (last object) {
	pool, _ := backend["pool"].(object)
	members, _ := pool["services"].([]any)
	lowest := 0.0
	for _, m := range members {
		if priority, _ := m.(object)["priority"].(float64); priority >= lowest {
			last, lowest = m.(object), priority
		}
	}
	return maps.Clone(last)
}

func unusedName(name func(int) string, taken func(string) bool) string {
	i := 1
	for taken(name(i)) {
		i++
	}
	return name(i)
}

func (l *locationAdd) addTarget(x *addition, location object, text string) error {
	service, host := l.splitService(text)
	if !isHost(host) {
		return errors.New("must be an IP address or a host name, without a scheme, port or path")
	}
	if service != "" && !x.plan.isGatewayProfile(service) {
		return l.addEndpoint(x, service, object{"target": host})
	}
	i := slices.IndexFunc(x.plan.Locations, func(other locationOutline) bool { return len(other.Gateways) > 0 })
	if i < 0 {
		return errors.New("no other location lists its servers, so clients would bypass the gateways; use --backend, or SERVICE=HOST")
	}
	listed, _ := location["gateways"].([]configs.GatewayDocument)
	g := x.plan.Locations[i].Gateways[0] // for its port and TLS setting
	g.Name, g.Addresses = fmt.Sprintf("%s-www%d", l.id, len(listed)+1), []string{host}
	location["gateways"] = append(listed, g)
	return nil
}

// mapsClients reports whether a new endpoint needs a decision about which clients it serves.
func (p profileOutline) mapsClients() bool {
	return p.TrafficRoutingMethod == "Geographic" || p.TrafficRoutingMethod == "Subnet"
}

// addEndpoint adds an endpoint with the lowest priority and the weight of the last one.
func (l *locationAdd) addEndpoint(x *addition, profile string, endpoint object) error {
	p := x.plan.profile(profile)
	if p.Name == "" {
		return fmt.Errorf("profile %q is not in the plan", profile)
	}
	if p.mapsClients() {
		x.step("Profile %s uses the %s method. Add its endpoint and mapping with meridian endpoint create.", p.Name, p.TrafficRoutingMethod)
		return nil
	}
	lowest := 0
	for _, e := range p.Endpoints {
		if lowest = max(lowest, e.Priority); e.Weight > 0 {
			endpoint["weight"] = e.Weight
		}
	}
	if lowest > 0 {
		endpoint["priority"] = lowest + l.endpoints[p.Name] + 1
	}
	endpoint["location"] = l.Name
	name := unusedName(func(i int) string { return numbered(l.id, i-1) }, func(name string) bool {
		return slices.ContainsFunc(p.Endpoints, func(e endpointOutline) bool { return strings.EqualFold(e.Name, name) }) ||
			slices.ContainsFunc(x.changes, func(c api.ResourceChange) bool { return c.Kind == "endpoint" && c.Name == p.Name+"/"+name })
	})
	x.create("endpoint", p.Name+"/"+name, endpoint)
	l.endpoints[p.Name]++
	return nil
}

// extendProfiles adds the location to the requested profiles, and reports the others.
func (l *locationAdd) extendProfiles(x *addition, hasAddresses bool) error {
	if hasAddresses {
		l.profiles = append(l.profiles, x.plan.Name)
	}
	for _, name := range l.profiles {
		p := x.plan.profile(name)
		automatic := x.plan.isGatewayProfile(name) && len(p.Endpoints) == 0
		if automatic || l.endpoints[p.Name] > 0 {
			continue
		}
		if err := l.addEndpoint(x, name, object{}); err != nil {
			return err
		}
	}
	var others []string
	for _, p := range x.plan.Profiles {
		if len(p.Endpoints) > 0 && l.endpoints[p.Name] == 0 && !p.mapsClients() {
			others = append(others, p.Name)
		}
	}
	if len(others) > 0 {
		x.step("These profiles do not use the location. Add an endpoint to those that should: %s", configs.Listed(others))
	}
	return nil
}

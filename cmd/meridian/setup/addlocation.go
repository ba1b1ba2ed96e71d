package setup

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/node"
)

// LocationAdd holds the flags of `meridian location add`.
type LocationAdd struct {
	api.LocationOrder
	Nodes, Backends, Targets, Profiles []string
	Like, Out                          string

	id        string
	endpoints map[string]int // number of new endpoints, by profile
}

// Build adds the location with its servers and nodes to x.
func (l *LocationAdd) Build(x *Addition, name string) error {
	if _, err := x.plan.location(name); err == nil {
		return fmt.Errorf("location %q already exists", name)
	}
	l.endpoints = map[string]int{}
	l.id = cmp.Or(l.ID, node.LocationID(name))
	x.Changes = append(x.Changes, l.Change())
	location := x.Changes[0].Value
	for _, text := range l.Backends {
		if err := l.addBackend(x, text); err != nil {
			return fmt.Errorf("--backend %q: %w", text, err)
		}
	}
	for _, text := range l.Targets {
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
		x.Step("Check that the location is healthy, and then send clients to it:\nmeridian location show %s\nmeridian location enable %[1]s", l.id)
	}
	return nil
}

// splitService parses [SERVICE=]VALUE. As in init, the prefix may also be the location.
func (l *LocationAdd) splitService(text string) (service, value string) {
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
func (l *LocationAdd) addBackend(x *Addition, text string) error {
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
		x.Step("Set the credentials of backend %s. Those of %s were not copied.", name, backend["name"])
	}
	for _, key := range []string{"credentials", "title", "description"} {
		delete(backend, key)
	}
	backend["name"], backend["url"], backend["azureRegion"], member["id"] = name, server, l.Name, name
	x.plan.Backends = append(x.plan.Backends, backend)
	x.create("backend", name, backend)
	x.create("poolMember", pool+"/"+name, member)
	x.noteLoopback(backendServer{URL: u})
	if x.plan.profile(service).Name != "" {
		l.Profiles = append(l.Profiles, service)
	}
	return nil
}

// poolOf returns the name of the pool that --backend SERVICE=URL extends.
func (p *planOutline) poolOf(service string) string {
	if p.backend(service) != nil {
		return service
	}
	first := service == "" || p.isGatewayProfile(service)
	ownAPI := configs.PoolName(cmp.Or(p.profile(service).Name, service))
	for _, a := range p.APIs {
		if strings.EqualFold(a.Name, ownAPI) || first && (a.Name == "default" || len(p.APIs) == 1) {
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

func (l *LocationAdd) addTarget(x *Addition, location object, text string) error {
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
func (l *LocationAdd) addEndpoint(x *Addition, profile string, endpoint object) error {
	p := x.plan.profile(profile)
	if p.Name == "" {
		return fmt.Errorf("profile %q is not in the plan", profile)
	}
	if p.mapsClients() {
		x.Step("Profile %s uses the %s method. Add its endpoint and mapping with meridian endpoint create.", p.Name, p.TrafficRoutingMethod)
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
			slices.ContainsFunc(x.Changes, func(c api.ResourceChange) bool { return c.Kind == "endpoint" && c.Name == p.Name+"/"+name })
	})
	x.create("endpoint", p.Name+"/"+name, endpoint)
	l.endpoints[p.Name]++
	return nil
}

// extendProfiles adds the location to the requested profiles, and reports the others.
func (l *LocationAdd) extendProfiles(x *Addition, hasAddresses bool) error {
	if hasAddresses {
		l.Profiles = append(l.Profiles, x.plan.Name)
	}
	for _, name := range l.Profiles {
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
		x.Step("These profiles do not use the location. Add an endpoint to those that should: %s", configs.Listed(others))
	}
	return nil
}

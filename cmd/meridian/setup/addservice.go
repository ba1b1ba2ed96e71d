package setup

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/cmd/meridian/output"
	"meridian/configs"
	"meridian/node"
)

// ServiceAdd holds the flags of `meridian service add`.
type ServiceAdd struct {
	Installation
	BackendFlags, TargetFlags, Locations []string
}

// Build adds the profile of the service to x, with its host names, backends and API.
// It reads the whole plan, which is why a token that is limited to profiles cannot add a service.
func (s *ServiceAdd) Build(x *Addition, name string) error {
	s.Name, s.Gateways = name, len(s.BackendFlags) > 0
	if x.plan.isGatewayProfile(name) {
		return fmt.Errorf("profile %q already exists", name)
	}
	if err := choose(&s.Method, s.Method, methods()); err != nil {
		return fmt.Errorf("--routing-method: %w", err)
	}
	if s.Gateways && s.Protocol != "" && (!strings.EqualFold(s.Protocol, "TCP") || s.ProbePath != "") {
		return errors.New("with --backend, --protocol must be TCP, and cannot be combined with --path")
	}
	if err := s.findSites(&x.plan); err != nil {
		return err
	}
	hosts := []string{x.plan.host(name)}
	for _, host := range s.Hostnames {
		host = strings.TrimSuffix(host, ".")
		hosts = append(hosts, host)
		if isLikelyApex(host, x.plan.Zone) {
			x.Step("Point %s to %s. It %s", host, hosts[0], apexAdvice)
		} else {
			x.Step("Add this record to the zone of %s:\n%s", host, HostRecord(host, hosts[0], x.plan.Zone))
		}
	}
	if !s.Gateways {
		s.addProfile(x, hosts)
	} else if err := s.addBehindGateways(x, hosts); err != nil {
		return err
	}
	if s.Method == "Priority" && x.bundle.Inherited()["singleActive"] == nil {
		x.Step("If only one location may get requests at a time, add `singleActive: true` to the profile.")
	}
	x.Step("Check the health of the service:\nmeridian profile show %s", output.ShellWord(name))
	return nil
}

// findSites sets the locations of the service, in the order of the flags.
func (s *ServiceAdd) findSites(plan *planOutline) error {
	for _, text := range slices.Concat(s.BackendFlags, s.TargetFlags) {
		if err := s.addPair(plan, text); err != nil {
			return fmt.Errorf("%q: %w", text, err)
		}
	}
	for _, name := range s.Locations {
		if err := s.addSite(plan, name); err != nil {
			return fmt.Errorf("--location: %w", err)
		}
	}
	if len(s.Sites) > 0 {
		return nil
	}
	for _, l := range plan.Locations {
		if len(l.Gateways) > 0 {
			s.Sites = append(s.Sites, &site{Name: l.Name, ID: l.id()})
		}
	}
	if len(s.Sites) == 0 {
		return errors.New("no location lists addresses that the service could share; pass --backend, --target or --location")
	}
	return nil
}

func (s *ServiceAdd) addPair(plan *planOutline, text string) error {
	location, server, err := splitPair(text)
	if err != nil {
		return err
	}
	if s.Gateways && parseBackendURL(server) == nil {
		return errors.New("--backend needs an http or https URL, such as http://10.0.0.5:8080")
	}
	if err := s.addSite(plan, location); err != nil {
		return err
	}
	return s.addTo(location, s.addServer, server)
}

func (s *ServiceAdd) addSite(plan *planOutline, name string) error {
	l, err := plan.location(name)
	if err != nil {
		return err
	}
	if s.Gateways && l.SKU.Capacity == 0 && len(l.Gateways) > 0 && len(plan.APIs) == 0 {
		return fmt.Errorf("--backend needs Meridian gateways, but location %q lists only your own servers; use --target", l.Name)
	}
	if !slices.ContainsFunc(s.Sites, func(at *site) bool { return at.ID == l.id() }) {
		s.Sites = append(s.Sites, &site{Name: l.Name, ID: l.id()})
	}
	return nil
}

// addProfile adds a service without backends.
func (s *ServiceAdd) addProfile(x *Addition, hosts []string) {
	var endpoints []object
	for _, at := range s.Sites {
		if len(s.TargetFlags) == 0 {
			endpoints = append(endpoints, object{"name": at.ID, "location": at.Name})
		}
		for i, target := range at.Servers {
			endpoints = append(endpoints, object{"name": numbered(at.ID, i), "location": at.Name, "target": target})
		}
	}
	check := s.healthCheck(hosts[min(1, len(hosts)-1)])
	x.create("profile", s.Name, object{"trafficRoutingMethod": s.Method, "endpoints": endpoints, "monitorConfig": check})
	for _, host := range hosts[1:] {
		x.create("hostname", host, object{"dns": "cname", "profile": s.Name})
	}
}

// numbered returns name, name-2, name-3 and so on.
func numbered(name string, i int) string {
	if i == 0 {
		return name
	}
	return fmt.Sprintf("%s-%d", name, i+1)
}

// healthCheck returns the monitorConfig of a service without backends.
func (s *ServiceAdd) healthCheck(host string) object {
	check := object{}
	if len(s.TargetFlags) > 0 {
		s.Protocol = cmp.Or(s.Protocol, "HTTP")
	}
	if s.Protocol != "" {
		check["protocol"] = s.Protocol
	}
	if s.Port != 0 {
		check["port"] = s.Port
	}
	if !strings.EqualFold(s.Protocol, "TCP") {
		if s.ProbePath != "" {
			check["path"] = s.ProbePath
		} else if len(s.TargetFlags) == 0 { // it would inherit the path of the location's check
			check["path"], check["expectedStatusCodeRanges"] = "/", configs.RootStatuses()
		}
		check["customHeaders"] = []object{{"name": "Host", "value": strings.Replace(host, "*", "health-check", 1)}}
	}
	return check
}

// shortForm returns the service as an entry of services.
func (s *ServiceAdd) shortForm(x *Addition) configs.ShortServiceDocument {
	s.Kubernetes = slices.ContainsFunc(x.plan.Backends, func(b object) bool { return b["resolve"] == "kubernetes" })
	entry := configs.ShortServiceDocument{
		Name: s.Name, HealthPath: s.ProbePath, HealthProtocol: s.Protocol, TrafficRoutingMethod: s.Method, Hostnames: s.Hostnames,
	}
	for _, at := range s.Sites {
		for _, server := range at.Servers {
			u := s.backendURL(server)
			b := configs.ShortBackendDocument{Region: at.Name, URL: u.String()}
			if node.LocationID(at.Name) != at.ID { // the names of the objects are derived from the region
				b.Region = at.ID
			}
			if s.serviceNamespace(u.Hostname()) != "" {
				b.Resolve = "kubernetes"
			}
			entry.Backends = append(entry.Backends, b)
			x.noteLoopback(backendServer{URL: u})
		}
	}
	return entry
}

func (s *ServiceAdd) addBehindGateways(x *Addition, hosts []string) error {
	objects, err := configs.ExpandService(x.plan.Zone, s.shortForm(x))
	if err != nil {
		return err
	}
	for _, kind := range api.ResourceKinds() {
		for _, value := range objects[kind.List] {
			x.create(kind.Name, fmt.Sprint(value["name"]), value)
		}
	}
	if s.HasSeveralServersInALocation() {
		x.Step("If a session must stay on one server, add `balance: hash` to the pool %s.", configs.PoolName(s.Name))
	}
	if x.plan.Certificates == nil {
		x.Step("If the gateways serve HTTPS, make sure that their certificate covers %s.", strings.Join(hosts, ", "))
		return nil
	}
	for _, host := range hosts {
		x.Step("Follow the certificate order, and add any DNS record that it asks for:\nmeridian certificate show %s", output.ShellWord(host))
	}
	return nil
}

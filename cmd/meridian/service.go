package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
)

// serviceAdd holds the flags of `meridian service add`.
type serviceAdd struct {
	setup
	backends, targets, locations []string
}

func newService(a *globalFlags) *cobra.Command {
	s := &serviceAdd{}
	o := &additionFlags{global: a, build: s.build}
	add := &cobra.Command{Use: "add NAME", Args: cobra.ExactArgs(1), RunE: o.run}
	o.addFlags(add)
	o.addFile(add)
	f := add.Flags()
	f.StringVar(&o.into, "into", "", "included file to write the service to, relative to the service document")
	f.StringArrayVar(&s.Hostnames, "hostname", nil, "additional host name of the service; point it to NAME.ZONE with a CNAME record (repeatable)")
	f.StringArrayVar(&s.backends, "backend", nil, "server that the gateways forward requests to, as LOCATION=URL (repeatable)")
	f.StringArrayVar(&s.targets, "target", nil, "server that clients connect to directly, as LOCATION=IP or LOCATION=HOSTNAME (repeatable)")
	f.StringArrayVar(&s.locations, "location", nil, "location whose addresses the service shares (repeatable; default: all)")
	f.StringVar(&s.Method, "routing-method", "Performance", "how a location is chosen for each client: Performance, Priority or Weighted")
	f.StringVar(&s.Protocol, "protocol", "", "protocol of the health check: HTTP, HTTPS or TCP (default: HTTP with --target, otherwise that of the location)")
	f.IntVar(&s.Port, "port", 0, "port of the health check (default: 80 or 443 with --target, otherwise that of the location)")
	f.StringVar(&s.ProbePath, "path", "", pathUsage)
	add.MarkFlagsMutuallyExclusive("backend", "target", "location")
	add.MarkFlagsMutuallyExclusive("backend", "protocol")
	add.MarkFlagsMutuallyExclusive("backend", "port")
	cmd := &cobra.Command{Use: "service"}
	cmd.AddCommand(add, subcommand("list", runQuery(a, listServices, writeProfiles)))
	addProfileCommands(cmd, newProfile(a))
	return cmd
}

func listServices(ctx context.Context, c *client.Client, _ []string) (api.Profiles, error) {
	all, err := withDefaultLimit((*client.Client).Profiles)(c, ctx)
	return withoutGenerated(all), err
}

// withoutGenerated removes the profiles of individual locations and gateways.
func withoutGenerated(all api.Profiles) api.Profiles {
	listed := len(all.Profiles)
	all.Profiles = slices.DeleteFunc(all.Profiles, func(p api.Profile) bool { return p.Generated })
	all.Total -= listed - len(all.Profiles)
	return all
}

func (s *serviceAdd) build(x *addition, name string) error {
	s.Name, s.Gateways = name, len(s.backends) > 0
	if x.plan.isGatewayProfile(name) {
		return fmt.Errorf("profile %q already exists", name)
	}
	if err := choose(&s.Method, s.Method, methods()); err != nil {
		return fmt.Errorf("--routing-method: %w", err)
	}
	if err := s.findSites(&x.plan); err != nil {
		return err
	}
	profile := object{"trafficRoutingMethod": s.Method, "endpoints": s.endpoints()}
	x.create("profile", name, profile)
	hosts := []string{x.plan.host(name)}
	for _, host := range s.Hostnames {
		host = strings.TrimSuffix(host, ".")
		hosts = append(hosts, host)
		x.create("hostname", host, object{"dns": "cname", "profile": name})
		if isLikelyApex(host, x.plan.Zone) {
			x.step("Point %s to %s. It %s", host, hosts[0], apexAdvice)
		} else {
			x.step("Add this record to the zone of %s:\n%s", host, hostRecord(host, hosts[0], x.plan.Zone))
		}
	}
	if s.Gateways {
		s.addAPI(x, hosts)
	} else {
		profile["monitorConfig"] = s.healthCheck(x, hosts[min(1, len(hosts)-1)])
	}
	x.followGatewayProfile(profile, len(s.targets) > 0)
	if s.Method == "Priority" && x.bundle.Inherited()["singleActive"] == nil {
		x.step("If only one location may get requests at a time, add `singleActive: true` to the profile.")
	}
	x.step("Check the health of the service:\nmeridian profile show %s", shellWord(name))
	return nil
}

// findSites sets the locations of the service, in the order of the flags.
func (s *serviceAdd) findSites(plan *planOutline) error {
	for _, text := range slices.Concat(s.backends, s.targets) {
		if err := s.addPair(plan, text); err != nil {
			return fmt.Errorf("%q: %w", text, err)
		}
	}
	for _, name := range s.locations {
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

func (s *serviceAdd) addPair(plan *planOutline, text string) error {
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
	return s.addServer(location, server)
}

func (s *serviceAdd) addSite(plan *planOutline, name string) error {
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

func (s *serviceAdd) endpoints() (out []object) {
	for _, at := range s.Sites {
		if len(s.targets) == 0 {
			out = append(out, object{"name": at.ID, "location": at.Name})
			continue
		}
		for i, target := range at.Servers {
			out = append(out, object{"name": numbered(at.ID, i), "location": at.Name, "target": target})
		}
	}
	return out
}

// numbered returns name, name-2, name-3 and so on.
func numbered(name string, i int) string {
	if i == 0 {
		return name
	}
	return fmt.Sprintf("%s-%d", name, i+1)
}

// healthCheck returns the monitorConfig of a service without backends.
func (s *serviceAdd) healthCheck(x *addition, host string) object {
	check := object{}
	if len(s.targets) > 0 {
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
		} else if len(s.targets) == 0 { // it would inherit the path of the location's check
			check["path"] = "/"
			if statuses := x.bundle.RootStatuses(); statuses != nil {
				check["expectedStatusCodeRanges"] = statuses
			}
		}
		check["customHeaders"] = []object{{"name": "Host", "value": strings.Replace(host, "*", "health-check", 1)}}
	}
	return check
}

// poolName returns the name of a service's pool and API.
func poolName(service string) string {
	return strings.NewReplacer("*", "any", "@", "apex", ".", "-").Replace(strings.TrimSuffix(service, "."))
}

func (s *serviceAdd) addAPI(x *addition, hosts []string) {
	pool := poolName(s.Name)
	s.Kubernetes = slices.ContainsFunc(x.plan.Backends, func(b object) bool { return b["resolve"] == "kubernetes" })
	var members []object
	for _, b := range s.Backends() {
		value := object{"url": b.URL.String(), "probe": object{}}
		if s.ProbePath != "" {
			value["probe"] = object{"path": s.ProbePath}
		}
		if b.Region != "" {
			value["region"] = b.Region
		}
		if b.Namespace != "" {
			value["resolve"] = "kubernetes"
		}
		x.create("backend", pool+"-"+b.Name, value)
		x.noteLoopback(b)
		members = append(members, object{"id": pool + "-" + b.Name})
	}
	settings := object{"healthOf": "location", "services": members}
	if s.HasRegionalBackends() {
		settings["prefer"] = "region"
	}
	if s.HasSeveralServersInALocation() {
		x.step("If a session must stay on one server, add `balance: hash` to the pool %s.", pool)
	}
	x.create("backend", pool, object{"type": "Pool", "pool": settings})
	x.create("api", pool, object{"hosts": hosts, "path": "/", "backend": pool})
	if x.plan.Certificates == nil {
		x.step("If the gateways serve HTTPS, make sure that their certificate covers %s.", strings.Join(hosts, ", "))
		return
	}
	for _, host := range hosts {
		x.step("Follow the certificate order, and add any DNS record that it asks for:\nmeridian certificate show %s", shellWord(host))
	}
}

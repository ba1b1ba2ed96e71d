package zoneexport

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// Options holds the inputs besides the service.
type Options struct {
	Serial uint32
	// Profiles and Locations are the state of a running node. If they are empty, the document
	// decides what is disabled.
	Profiles  []api.Profile
	Locations []api.Location
	// Lookup resolves a host name where a CNAME is not allowed. It returns nil on failure.
	Lookup func(host string) []netip.Addr
}

// RegisteredGateways returns the gateways that are nodes, which the document need not list.
func RegisteredGateways(locations []api.Location) (out []configs.Gateway) {
	for _, l := range locations {
		for _, g := range l.Gateways {
			if !slices.Contains(l.Nodes, g.Node) {
				continue
			}
			i := slices.IndexFunc(out, func(other configs.Gateway) bool { return other.Name == g.Node })
			if i < 0 {
				i, out = len(out), append(out, configs.Gateway{Location: routing.LocationName(l.ID), Name: g.Node, Port: 443})
			}
			if addr, err := netip.ParseAddr(g.Address); err == nil {
				out[i].Addrs = append(out[i].Addrs, addr)
			} else if host, err := dnswire.ParseHostName(g.Address); err == nil {
				out[i].Hosts = append(out[i].Hosts, host)
			}
		}
	}
	return out
}

// File is an exported zone.
type File struct {
	Zone     dnswire.Name `json:"zone"`
	Text     string       `json:"text"`
	Warnings []string     `json:"warnings"`
	Complete bool         `json:"complete"` // false if the addresses of an enabled profile are unknown
}

// Export writes one zone.
func (x *Exporter) Export(z *dnsserver.Zone) File {
	w := &zoneWriter{Zone: z.Origin, Warnings: []string{}, Complete: true}
	w.comment("Zone %s of the Meridian service %s.", z.Origin, x.service.Name)
	w.comment("Each profile has one static answer. Health checks, failover and traffic routing are lost,")
	w.comment("as are generated HTTPS records and temporary TXT records.")
	w.comment("Replace the SOA and NS records at the apex with those of the new provider.")
	if z.Signed {
		w.warn("%s uses DNSSEC, but this file has no keys or signatures. Validating resolvers reject it while the parent has only Meridian's DS record.", z.Origin)
	}
	if z.Sources != nil {
		w.warn("%s has allowedSources, which a zone file cannot express. Restrict it at the new provider.", z.Origin)
	}
	fmt.Fprintf(&w.text, "$ORIGIN %s\n", z.Origin)
	w.record(z.Origin, z.NSTTL(), "SOA", fmt.Sprintf("%s %s %d %d %d %d %d", z.NameServers[0].Name, cmp.Or(z.SOA.Contact, "hostmaster."+z.Origin),
		x.options.Serial, cmp.Or(z.SOA.Refresh, 3600), cmp.Or(z.SOA.Retry, 600), cmp.Or(z.SOA.Expire, 1209600), cmp.Or(z.SOA.Minimum, 30)))
	w.nameServers(z, x.service.Zones)
	for _, r := range slices.SortedStableFunc(slices.Values(z.Records), func(a, b dnswire.Record) int { return a.Name.Compare(b.Name) }) {
		w.record(r.Name, r.TTL, dnswire.TypeName(r.Type), r.PortableData())
	}
	for _, name := range slices.SortedFunc(maps.Keys(z.Profiles), dnswire.Name.Compare) {
		if x.service.Unused(z.Profiles[name]) {
			continue
		}
		if !z.ProfileSources.Of(z.Profiles[name]).Covers(z.Sources) {
			w.warn("%s is left out, because a zone file cannot express its allowedSources.", name)
			continue
		}
		p := &x.service.Plan.Profiles[z.Profiles[name]]
		w.profile(x.service, name, p, x.fallback(request{p.Name, !x.noAlias[name]}))
	}
	w.Text = w.text.String()
	return w.File
}

type zoneWriter struct {
	File
	text strings.Builder
}

func (w *zoneWriter) comment(format string, args ...any) {
	fmt.Fprintln(&w.text, ";", strings.Join(strings.Fields(fmt.Sprintf(format, args...)), " "))
}

func (w *zoneWriter) warn(format string, args ...any) {
	w.Warnings = append(w.Warnings, fmt.Sprintf(format, args...))
	w.comment("WARNING: "+format, args...)
}

func (w *zoneWriter) record(name dnswire.Name, ttl uint32, rrtype, data string) {
	if name[0] == '$' { // would start a directive
		name = `\` + name
	}
	fmt.Fprintf(&w.text, "%s\t%d\tIN\t%s\t%s\n", name, ttl, rrtype, data)
}

func (w *zoneWriter) addresses(name dnswire.Name, ttl uint32, addrs []netip.Addr) {
	for _, a := range slices.Compact(slices.SortedFunc(slices.Values(addrs), netip.Addr.Compare)) {
		if a = a.Unmap(); a.Is4() {
			w.record(name, ttl, "A", a.String())
		} else {
			w.record(name, ttl, "AAAA", a.String())
		}
	}
}

// nameServers writes the NS records of z and of the served zones directly inside it, with glue.
func (w *zoneWriter) nameServers(z *dnsserver.Zone, all []dnsserver.Zone) {
	var origins []dnswire.Name
	for i := range all {
		if all[i].Origin.IsSubdomainOf(z.Origin) {
			origins = append(origins, all[i].Origin)
		}
	}
	for _, origin := range origins {
		if parent, _ := dnswire.ZoneOf(origins, origin.Parent()); origin == z.Origin || parent == z.Origin {
			for _, ns := range z.NameServers {
				w.record(origin, z.NSTTL(), "NS", string(ns.Name))
			}
		}
	}
	for _, ns := range all[0].NameServers {
		if ns.Name.IsSubdomainOf(z.Origin) {
			w.addresses(ns.Name, z.NSTTL(), ns.Addresses)
		}
	}
}

func (w *zoneWriter) profile(s *configs.Service, name dnswire.Name, p *routing.Profile, a answer) {
	w.text.WriteByte('\n')
	warn := w.warn
	if s.Derived[p.Name] {
		warn = w.comment
	}
	switch {
	case a.isEmpty() && a.unknown != "":
		warn("%s is left out, because no address is known for %s. Add its records by hand.", name, strings.TrimSuffix(a.unknown, "."))
		w.Complete = w.Complete && s.Derived[p.Name]
		return
	case a.isEmpty():
		warn("%s is left out, because profile %s has no enabled endpoint that is open to all networks.", name, p.Name)
		return
	}
	w.comment("Profile %s (%s, %s): all clients get %s.", p.Name, p.Method, api.Counted(len(p.Endpoints), "endpoint"), strings.Join(a.endpoints, ", "))
	if a.residency {
		warn("%s loses data residency: clients from all countries are sent to %s.", name, strings.Join(a.endpoints, ", "))
	}
	if a.resolved {
		w.comment("These are the current addresses of a host name, and do not follow its changes.")
	}
	if a.alias != "" {
		w.record(name, p.TTL, "CNAME", a.alias)
	}
	w.addresses(name, p.TTL, a.addrs)
}

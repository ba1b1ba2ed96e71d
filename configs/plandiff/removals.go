package plandiff

import (
	"maps"
	"slices"
	"strings"

	"meridian/configs"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// TrafficKey identifies something whose traffic nodes keep track of. Nodes store
// these keys and send them to each other.
type TrafficKey string

// AnyAPITraffic is the key of the requests to all APIs.
const AnyAPITraffic TrafficKey = "apis"

// APITraffic returns the key of an API, or of one of its operations.
func APITraffic(api, operation string) TrafficKey {
	if operation == "" {
		return TrafficKey("api/" + api)
	}
	return TrafficKey("operation/" + api + "/" + operation)
}

// ListenerTraffic returns the key of a listener.
func ListenerTraffic(name string) TrafficKey { return TrafficKey("listener/" + name) }

// ProfileTraffic returns the key of a profile.
func ProfileTraffic(name routing.ProfileName) TrafficKey { return TrafficKey("profile/" + name) }

// RecordTraffic returns the key of a set of static records.
func RecordTraffic(name dnswire.Name, rrtype uint16) TrafficKey {
	return TrafficKey("record/" + string(name) + "/" + dnswire.TypeName(rrtype))
}

// IsDNS reports whether name servers see this traffic. Otherwise gateways do.
func (k TrafficKey) IsDNS() bool {
	return strings.HasPrefix(string(k), "profile/") || strings.HasPrefix(string(k), "record/")
}

// Removal is something that clients can use under the current plan but not under the
// next.
type Removal struct {
	Entry   string     // the safety.allowRemoval entry that permits it
	Text    string     // description, such as "API orders"
	Traffic TrafficKey // the traffic record that shows whether clients use it
}

// Compiled is a Service with the Bundle that it was compiled from.
type Compiled struct {
	*configs.Service
	Bundle *configs.Bundle
}

// RemovedBy lists what clients lose if next replaces s, except what next permits
// in safety.allowRemoval. Renaming something without changing how clients reach it
// is not a removal.
func (s Compiled) RemovedBy(next Compiled) []Removal {
	var out []Removal
	for i := range s.Bundle.Decoded().APIs {
		out = append(out, removedOfAPI(&s.Bundle.Decoded().APIs[i], s.Bundle.Decoded().APIs, next.Bundle.Decoded().APIs)...)
	}
	if s.Bundle.Decoded().Policies != nil && next.Bundle.Decoded().Policies == nil {
		out = append(out, Removal{"policies", "the global policies", AnyAPITraffic})
	}
	if s.Bundle.Decoded().Certificates != nil && next.Bundle.Decoded().Certificates == nil {
		out = append(out, Removal{"certificates", "the certificates", AnyAPITraffic})
	}
	out = slices.Concat(out, s.removedListeners(next), s.removedNames(next), s.removedCertificates(next))
	allowed := map[string]bool{}
	for _, entry := range next.Bundle.Decoded().Safety.AllowRemoval {
		allowed[strings.ToLower(strings.TrimSuffix(entry, "."))] = true
	}
	return slices.DeleteFunc(out, func(r Removal) bool { return allowed[strings.ToLower(r.Entry)] })
}

// removedOfAPI compares one of the previous APIs with its successor among all.
// Dropping the policies or the jwt key of an API counts as a removal too, even though its requests would
// still be served.
func removedOfAPI(a *configs.APIDocument, previous, all []configs.APIDocument) (out []Removal) {
	traffic := APITraffic(a.Name, "")
	next := successor(a, previous, all)
	switch {
	case next == nil && slices.ContainsFunc(all, func(n configs.APIDocument) bool { return n.Name == a.Name }):
		return []Removal{{"api/" + a.Name, "the path or a host of API " + a.Name, traffic}}
	case next == nil:
		return []Removal{{"api/" + a.Name, "API " + a.Name, traffic}}
	case a.Backend+a.ServiceURL != "" && next.Backend+next.ServiceURL == "" && next.Policies == nil && next.Redirect == nil:
		out = append(out, Removal{"api/" + a.Name, "the backend of API " + a.Name, traffic})
	}
	if a.Policies != nil && next.Policies == nil {
		out = append(out, Removal{"policies/" + a.Name, "the policies of API " + a.Name, traffic})
	}
	if a.JWT != nil && next.JWT == nil {
		out = append(out, Removal{"jwt/" + a.Name, "the token check of API " + a.Name, traffic})
	}
	return append(out, removedOperations(a, next)...)
}

// successor returns the API with the path and all hosts of a, preferably the one with its
// name, or nil. An API that a used to hide counts only if it has the same backend, because
// otherwise the requests would fall through to a different service.
func successor(a *configs.APIDocument, previous, all []configs.APIDocument) *configs.APIDocument {
	if n := apiNamed(all, a.Name); n != nil && covers(n, a) {
		return n
	}
	for i := range all {
		n := &all[i]
		if !covers(n, a) {
			continue
		}
		sameBackend := strings.EqualFold(n.Backend, a.Backend) && n.ServiceURL == a.ServiceURL
		if old := apiNamed(previous, n.Name); sameBackend || old == nil || !covers(old, a) {
			return n
		}
	}
	return nil
}

func apiNamed(all []configs.APIDocument, name string) *configs.APIDocument {
	for i := range all {
		if all[i].Name == name {
			return &all[i]
		}
	}
	return nil
}

// covers reports whether d has the path and all hosts of a.
func covers(d, a *configs.APIDocument) bool {
	hosts := len(d.Hosts) == 0 || len(a.Hosts) > 0 && containsAll(d.Hosts, a.Hosts)
	return hosts && strings.EqualFold(strings.Trim(a.Path, "/"), strings.Trim(d.Path, "/"))
}

// containsAll reports whether every host name in want is also in have.
func containsAll(have, want []string) bool {
	return !slices.ContainsFunc(want, func(w string) bool {
		return !slices.ContainsFunc(have, func(h string) bool { return strings.EqualFold(strings.TrimSuffix(h, "."), strings.TrimSuffix(w, ".")) })
	})
}

func removedOperations(a, next *configs.APIDocument) (out []Removal) {
	for _, op := range a.Operations {
		path, traffic := a.Name+"/"+op.Name, APITraffic(a.Name, op.Name)
		at := slices.IndexFunc(next.Operations, func(n configs.OperationDocument) bool {
			return n.URLTemplate == op.URLTemplate && (strings.EqualFold(n.Method, op.Method) || n.Method == "*" && n.Name == op.Name)
		})
		switch {
		case at < 0:
			out = append(out, Removal{"operation/" + path, "operation " + path, traffic})
		case op.Policies != nil && next.Operations[at].Policies == nil:
			out = append(out, Removal{"policies/" + path, "the policies of operation " + path, traffic})
		}
	}
	return out
}

// removedListeners lists the listeners whose port is closed, or that lose a route.
func (s Compiled) removedListeners(next Compiled) (out []Removal) {
	for i := range s.Listeners {
		l := &s.Listeners[i]
		samePort := func(n configs.Listener) bool {
			return n.Protocol == l.Protocol && n.Port == l.Port && (n.Name == l.Name || maps.Equal(n.Locations, l.Locations))
		}
		switch at := slices.IndexFunc(next.Listeners, samePort); {
		case at < 0:
			out = append(out, Removal{"listener/" + l.Name, "listener " + l.Name, ListenerTraffic(l.Name)})
		case !containsAll(serverNames(&next.Listeners[at]), serverNames(l)) || l.Backend != "" && next.Listeners[at].Backend == "":
			out = append(out, Removal{"listener/" + l.Name, "a route of listener " + l.Name, ListenerTraffic(l.Name)})
		}
	}
	return out
}

func serverNames(l *configs.Listener) (all []string) {
	for _, r := range l.Routes {
		all = append(all, r.ServerNames...)
	}
	return all
}

// removedNames lists the profiles and static records that the next plan no longer
// serves. It omits the generated names of locations and nodes, which are expected to
// disappear with them.
func (s Compiled) removedNames(next Compiled) (out []Removal) {
	names, changed := map[dnswire.Name]bool{}, make([][]dnswire.Record, len(s.Zones))
	for i := range s.Zones {
		changed[i] = s.Zones[i].ChangedRecords(next.Zones)
		for _, r := range changed[i] {
			names[r.Name] = true
		}
		for name := range s.Zones[i].Profiles {
			names[name] = true
		}
	}
	uses := next.NameUses(func(name dnswire.Name) bool { return names[name] })
	add := func(name dnswire.Name, text string, traffic TrafficKey) {
		bare := strings.TrimSuffix(string(name), ".")
		out = append(out, Removal{"name/" + bare, text + " " + bare, traffic})
	}
	for i := range s.Zones {
		zone := &s.Zones[i]
		for _, name := range slices.Sorted(maps.Keys(zone.Profiles)) {
			if profile := s.Plan.Profiles[zone.Profiles[name]].Name; !uses[name].Addresses && !s.Derived[profile] {
				add(name, "name", ProfileTraffic(profile))
			}
		}
		for j := range changed[i] {
			if r := &changed[i][j]; !uses[r.Name].Keeps(r) {
				add(r.Name, dnswire.TypeName(r.Type)+" record", RecordTraffic(r.Name, r.Type))
			}
		}
	}
	return slices.Compact(out)
}

// removedCertificates lists the entries of hostnames and certificates.hosts that
// gateways would no longer present a certificate for. Traffic is not recorded by
// host, so a request to any API counts. Other hosts are removed together with
// their API, listener or zone.
func (s Compiled) removedCertificates(next Compiled) (out []Removal) {
	if s.Certificates == nil || next.Certificates == nil {
		return nil
	}
	hosts := slices.Clone(s.Bundle.Decoded().Certificates.Hosts)
	for _, alias := range s.Aliases {
		hosts = append(hosts, string(alias))
	}
	for _, host := range hosts {
		host = strings.ToLower(strings.TrimSuffix(host, "."))
		if s.Certificates.Covers(host) && !next.Certificates.Covers(host) {
			out = append(out, Removal{"name/" + host, "the certificate for " + host, AnyAPITraffic})
		}
	}
	return out
}

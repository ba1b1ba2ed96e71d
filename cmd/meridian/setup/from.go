package setup

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"meridian/cmd/meridian/localplan"
	"meridian/cmd/meridian/yamledit"
	"meridian/configs"
	"meridian/configs/importing/azure"
	"meridian/configs/importing/importmerge"
	"meridian/internal/network/dnswire"
)

// adoptSource takes the settings that the document of --from decides.
func (c *Init) adoptSource() error {
	if len(c.NodeFlags) == 0 {
		return errors.New("--from needs a --node for each machine, as LOCATION=IP")
	}
	d := c.Source
	c.Gateways = len(d.APIs)+len(d.Listeners) > 0
	decided := []string{"target", "backend", "routing-method", "protocol", "port", "path"}
	if !c.addsGatewayProfile() {
		decided = append(decided, "name", "hostname", "tied-to-region")
	}
	zone := strings.TrimSuffix(string(d.Zone()), ".")
	isImportedZone := len(d.Zones[0].Records) > 0 || d.Keys["soa"] != nil
	if isImportedZone && !strings.EqualFold(strings.TrimSuffix(c.Zone, "."), zone) {
		decided = append(decided, "zone")
	}
	if i := slices.IndexFunc(decided, c.HasFlag); i >= 0 {
		return fmt.Errorf("--%s cannot be used with --from, because the document in %s decides that", decided[i], c.From)
	}
	if !c.Force && !d.HasPlaceholders() {
		return fmt.Errorf("the document in %s already has name servers; use --force to replace them", c.From)
	}
	if !c.HasFlag("zone") {
		if c.Zone = zone; zone == azure.PlaceholderZone && !isImportedZone {
			c.warnings = append(c.warnings, "the zone "+zone+" is the importer's placeholder; set yours with --zone")
		}
	}
	if !c.HasFlag("name") {
		c.Name = d.Name
	}
	return nil
}

// addsGatewayProfile reports whether the imported document needs the gateway profile that init writes.
func (s *Installation) addsGatewayProfile() bool {
	_, defined := s.Source.FindProfile(s.Source.Name)
	return s.Gateways && (!defined || s.Source.DefaultGatewayProfile)
}

// NameServer returns the host name of the name server with an index. It avoids the names of an imported zone,
// which may be those of the old servers.
// The names are ns1, ns2 and so on, with the prefix meridian- if the zone uses one of them.
func (s *Installation) NameServer(index int) string {
	isTaken := func(name string) bool { return s.Source.Uses(dnswire.Name(strings.ToLower(name) + ".")) }
	for prefix := "ns"; ; prefix = "meridian-" + prefix {
		names := make([]string, max(len(s.Machines), index+1))
		for i := range names {
			names[i] = fmt.Sprintf("%s%d.%s", prefix, i+1, s.Zone)
		}
		if s.Source == nil || !slices.ContainsFunc(names, isTaken) {
			return names[index]
		}
	}
}

// SampleName returns a name that the new name servers answer.
func (s *Installation) SampleName() string {
	if s.Source == nil || s.Gateways {
		return s.Domain()
	}
	for _, id := range s.Source.Services {
		if name := string(s.Source.Plan.Profiles[id].Name); !s.Source.Unused(id) && !strings.ContainsAny(name, "*@.") {
			return name + "." + s.Zone
		}
	}
	return s.NameServer(0)
}

// MaxTTL returns the largest TTL of a profile.
func (s *Installation) MaxTTL() int {
	ttl := s.TTL()
	for i := 0; s.Source != nil && i < len(s.Source.Plan.Profiles); i++ {
		ttl = max(ttl, int(s.Source.Plan.Profiles[i].TTL))
	}
	return ttl
}

// PlanFiles lists the other files of the service document.
func (s *Installation) PlanFiles() []string {
	if s.Source == nil {
		return nil
	}
	return s.Source.Bundle.Sources()
}

// PlanEntries lists the files and directories beside the service document that hold the PlanFiles.
func (s *Installation) PlanEntries() (out []string) {
	for _, name := range slices.Concat(s.PlanFiles(), s.includeDirs()) {
		if first, _, _ := strings.Cut(filepath.Clean(name), "/"); first != "." && !slices.Contains(out, first) {
			out = append(out, first)
		}
	}
	return out
}

func (s *Installation) includeDirs() []string {
	if s.Source == nil {
		return nil
	}
	return s.Source.IncludeDirs()
}

// completeSource returns the files of the imported document, with the parts of init's own that it lacks.
func (s *Installation) completeSource(generated []byte) (out []generatedFile, err error) {
	d := s.Source
	own, _ := yamledit.Decode(generated).(object)
	if own == nil {
		return nil, errors.New("the generated settings are not valid YAML")
	}
	// A short TTL lets resolvers follow a rollback of the delegation quickly. If only a record is wrong,
	// correcting it in the plan is faster than such a rollback.
	own["nameServerTTL"] = "5m"
	s.stateDefaults(own)
	var edits []importmerge.Edit
	for _, key := range []string{"name", "zone", "nameServers", "primaryNode"} {
		if own[key] != nil && yamledit.Flow(own[key]) != yamledit.Flow(d.Keys[key]) {
			edits = append(edits, importmerge.Edit{Path: key, Value: own[key]})
		}
	}
	for _, key := range []string{"nameServerTTL", "profileDefaults", "certificates"} {
		if own[key] != nil && d.Keys[key] == nil {
			edits = append(edits, importmerge.Edit{Path: key, Value: own[key]})
		}
	}
	if s.Gateways {
		edits = append(edits, s.gatewayEdits(importmerge.Document{Keys: own})...)
	} else {
		edits = append(edits, s.nameServerEdits(importmerge.Document{Keys: own})...)
	}
	if err := d.Edit(edits); err != nil {
		return nil, err
	}
	inPlace := sameFile(d.Dir, s.Dir)
	for _, name := range slices.Sorted(maps.Keys(d.Texts)) {
		out = append(out, generatedFile{name: name, data: d.Texts[name], inPlace: inPlace})
		if name == d.Main {
			out[len(out)-1].description = "service document for " + s.Zone + ", with its name servers"
		}
	}
	return out, nil
}

// stateDefaults moves the profileDefaults of init's document into its profile, if the imported one has its own.
func (s *Installation) stateDefaults(own object) {
	shared, _ := own["profileDefaults"].(object)
	delete(shared, "singleActive") // the imported profiles would inherit it
	if s.Source.Keys["profileDefaults"] != nil {
		delete(own, "profileDefaults")
		addMissingKeys(importmerge.Document{Keys: own}.List("profiles")[0], shared)
	}
}

// addMissingKeys copies the keys that to lacks, also within sections.
func addMissingKeys(to, from object) {
	for key, value := range from {
		section, isSection := value.(object)
		if own, ok := to[key].(object); ok {
			addMissingKeys(own, section)
		} else if to[key] == nil && (!isSection || len(section) > 0) {
			to[key] = value
		}
	}
}

// nameServerEdits adds the locations of the nodes, because a node outside the plan's locations is unassigned.
func (s *Installation) nameServerEdits(own importmerge.Document) (edits []importmerge.Edit) {
	onlyUsed := s.Source.Keys["generatedNames"] == "used"
	if s.Source.Keys["generatedNames"] == nil && (s.Source.HasPlaceholders() || len(s.Source.Regions) == 0) {
		onlyUsed, edits = true, []importmerge.Edit{{Path: "generatedNames", Value: "used"}}
	}
	for j, l := range own.List("locations") {
		if s.isImported(s.Sites[j].Name) {
			continue
		}
		if onlyUsed {
			delete(l, "disableGateway") // it would also disable the endpoints that are added there later
		}
		edits = append(edits, importmerge.Edit{Path: "locations", Value: []any{l}, Append: true})
	}
	return edits
}

// gatewayEdits adds the locations of the nodes, and a profile that leads to their gateways.
func (s *Installation) gatewayEdits(own importmerge.Document) (edits []importmerge.Edit) {
	add := func(list string, entry object) {
		edits = append(edits, importmerge.Edit{Path: list, Value: []any{entry}, Append: true})
	}
	var endpoints []any
	known := 0
	for j, l := range own.List("locations") {
		endpoints = append(endpoints, object{"name": s.Sites[j].ID, "location": l["name"]})
		i := s.Source.Location(s.Sites[j].Name)
		if i < 0 {
			add("locations", l)
			continue
		}
		known++
		e := importmerge.Edit{Path: fmt.Sprintf("locations[%d].sku", i), Value: l["sku"]}
		if sku, _ := l["sku"].(object); s.Source.List("locations")[i]["sku"] != nil {
			e.Path, e.Value = e.Path+".capacity", sku["capacity"]
		}
		edits = append(edits, e)
	}
	if s.addsGatewayProfile() {
		profile := own.List("profiles")[0]
		if known < len(s.Source.Regions) {
			profile["endpoints"] = endpoints
		}
		add("profiles", profile)
	}
	for _, h := range own.List("hostnames") {
		add("hostnames", h)
	}
	return edits
}

func (s *Installation) warnAboutSource() {
	if s.Source == nil {
		return
	}
	warn := func(format string, args ...any) { s.warnings = append(s.warnings, fmt.Sprintf(format, args...)) }
	var names []string
	for _, r := range s.Source.Regions {
		names = append(names, r.Display)
		hasNode := slices.ContainsFunc(s.Sites, func(at *site) bool { return at.ID == string(r.Name) })
		if s.Gateways && r.Capacity > 0 && !hasNode {
			warn("location %q expects gateways, but has no --node; "+
				"add one, or remove the location, because status reports it as down", r.Display)
		}
	}
	for _, at := range s.Sites {
		if len(names) > 0 && !s.isImported(at.Name) {
			warn("%q is not one of the imported locations (%s), so it is added", at.Name, configs.Listed(names))
		}
	}
	if key := s.SkippedCertificateCheck(); key != "" && s.Gateways && !s.addsGatewayProfile() {
		warn("the health checks of profile %s need tls: {%s: false} to accept the gateways' certificate", s.Name, key)
	}
	s.warnAboutFamily("IPv4", netip.Addr.Is4)
	s.warnAboutFamily("IPv6", netip.Addr.Is6)
}

// warnAboutFamily warns about the health checks that need an address family which the nodes lack. The importer
// did not know the nodes, so its outage warnings assume that every check can run.
func (s *Installation) warnAboutFamily(family string, inFamily func(netip.Addr) bool) {
	hasFamily := func(m machine) bool { return slices.ContainsFunc(m.PublicAddrs(), inFamily) }
	if s.Local || slices.ContainsFunc(s.Machines, hasFamily) {
		return
	}
	addresses := map[string]bool{}
	for i := range s.Source.Monitors {
		if a := s.Source.Monitors[i].Addr; inFamily(a) {
			addresses[a.String()] = true
		}
	}
	if len(addresses) > 0 {
		s.warnings = append(s.warnings, fmt.Sprintf(
			"no --node has an %[1]s address; unless the machines can connect over %[1]s, "+
				"these servers are not checked and can stay in the answers during an outage: %s",
			family, configs.Listed(slices.Sorted(maps.Keys(addresses)))))
	}
}

// importedBackends returns the servers to which the document's APIs lead.
func importedBackends(t *localplan.ImportTarget) (all []backendServer) {
	for _, e := range slices.Concat(t.List("backends"), t.List("apis")) {
		for _, key := range []string{"url", "serviceUrl"} {
			if u := parseBackendURL(fmt.Sprint(e[key])); u != nil {
				all = append(all, backendServer{Name: "imported", URL: u})
			}
		}
	}
	return all
}

func sameFile(a, b string) bool {
	first, err1 := os.Stat(a)
	second, err2 := os.Stat(b)
	return err1 == nil && err2 == nil && os.SameFile(first, second)
}

func (s *Installation) isImported(location string) bool {
	return s.Source != nil && s.Source.Location(location) >= 0
}

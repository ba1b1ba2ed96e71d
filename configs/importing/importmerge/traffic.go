package importmerge

import (
	"fmt"
	"slices"
	"strings"
)

// HasPlaceholders reports whether the name servers are those that an importer writes, so that no node serves the
// document yet.
func (d Document) HasPlaceholders() bool {
	servers := d.Zones[0].NameServers
	return strings.HasSuffix(string(servers[0].Name), ".invalid.") ||
		len(servers) == 2 && fmt.Sprint(servers[0].Addresses, servers[1].Addresses) == "[192.0.2.1] [198.51.100.1]"
}

// checkNodes reports an import that the document's existing nodes could not serve.
func (m *merger) checkNodes() {
	_, hasGateways := m.into.FindProfile(m.into.Name)
	switch {
	case m.into.HasPlaceholders():
	case len(m.into.Regions) == 0 && len(m.from.Regions) > 0:
		m.conflict("locations", "the import adds the document's first locations, so nodes elsewhere would stop serving; "+
			"first list the location of each node, and set generatedNames: used")
	case len(m.into.Regions) > 0 && len(m.from.APIs) > 0 && !hasGateways:
		m.conflict("locations", "the imported APIs need gateways; merge them before you run meridian init, "+
			"or first add gateways to the nodes and set sku for their locations")
	}
}

// checkPaths reports the new APIs whose base path is below that of an existing one.
func (m *merger) checkPaths() {
	base := func(api object) string {
		return strings.ToLower(strings.TrimPrefix(strings.Trim(text(api, "path"), "/")+"/", "/"))
	}
	existing := m.into.List("apis")
	for _, api := range m.from.List("apis") {
		name := text(api, "name")
		if slices.ContainsFunc(existing, func(own object) bool { return strings.EqualFold(text(own, "name"), name) }) {
			continue
		}
		for i, own := range existing {
			if strings.HasPrefix(base(api), base(own)) {
				m.Conflicts = append(m.Conflicts, Conflict{Path: fmt.Sprintf("apis[%d]", i), Overlap: true, Message: fmt.Sprintf(
					"requests below /%s may go to the API %q, without the backend and policies of the API %q",
					base(api), name, text(own, "name"))})
			}
		}
	}
}

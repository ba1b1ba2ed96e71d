package resource

import (
	"strings"

	"meridian/admin/api"
	"meridian/internal/network/dnswire"
)

// RelativeNames warns about the host names in changed record sets that get the zone appended,
// although they look like full names.
func (d *Document) RelativeNames(changes []api.ResourceChange) (out []api.Finding) {
	for _, c := range changes {
		if c.Kind != recordSet || c.Action == api.ActionDelete {
			continue
		}
		given := c.Value["values"]
		for _, a := range c.Set {
			if a.Key == "values" {
				given = a.Value
			}
		}
		var values []string
		_ = convert(given, &values) // Apply reports invalid values
		name, rrtype, _ := strings.Cut(c.Name, ":")
		for _, warning := range dnswire.RelativeNameWarnings(name, rrtype, values, d.source.Zones()) {
			out = append(out, api.Finding{Rule: "relative_name", Severity: "warning", Text: warning})
		}
	}
	return out
}

package edge

import (
	"strings"

	"meridian/admin/api"
	"meridian/gateway"
)

// Beacon is the beacon that the gateway serves.
type Beacon interface {
	gateway.Beacon
	// Uncertified lists the host names that the script leaves out because has finds no
	// certificate for them.
	Uncertified(has func(host string) bool) []string
}

// BeaconProblems reports locations that the beacon cannot measure for lack of a
// certificate.
func (ed *Edge) BeaconProblems() []api.Problem {
	if ed.Gateway == nil {
		return nil
	}
	hosts := ed.beacon.Uncertified(ed.Gateway.HasCertificate)
	if len(hosts) == 0 {
		return nil
	}
	return []api.Problem{{
		Severity: "warning", Code: "beacon_certificate_missing", Subject: "node/" + ed.Config.Name,
		Text: "the beacon does not measure some locations, because this gateway has no certificate for " + strings.Join(hosts, ", "),
	}}
}

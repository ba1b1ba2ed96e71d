package edge

import (
	"strings"

	"meridian/admin/api"
	"meridian/gateway"
	"meridian/internal/catalogue"
)

// Beacon is the latency beacon that the gateway serves to browsers.
type Beacon interface {
	gateway.Beacon
	// Uncertified lists the host names that the beacon script omits because has reports no
	// certificate for them.
	Uncertified(has func(host string) bool) []string
}

// beaconProblems reports the locations that the beacon cannot measure because a
// certificate is missing.
func (ed *Edge) beaconProblems() []api.Problem {
	hosts := ed.beacon.Uncertified(ed.gateway.Certificates().Has)
	if len(hosts) == 0 {
		return nil
	}
	return []api.Problem{api.NewProblem(catalogue.BeaconCertificateMissing, "node/"+ed.opts.Node,
		"%s", "the beacon cannot measure some locations until this gateway has a certificate for "+strings.Join(hosts, ", "))}
}

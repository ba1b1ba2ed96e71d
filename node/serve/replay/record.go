package replay

import (
	"fmt"
	"net/netip"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/internal/network/dnswire"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/geo"
)

// record is an entry of history.Routing. It omits whatever has not changed, so a heartbeat is empty.
type record struct {
	// Earlier is set in the first record of a segment. It counts the records since the node started.
	Earlier int `json:"earlier,omitempty"`

	Server *serverState `json:"server,omitempty"`
	Plan   *planInputs  `json:"plan,omitempty"` // resets the state of all objects
	State  []stateGroup `json:"state,omitempty"`
}

// Values of serverState.Status.
const (
	statusAnswering = "answering"
	statusRefusing  = "refusing"
	statusStopped   = "stopped"
	statusSuspended = "suspended" // the process did not run until the next record
	statusLost      = "lost"      // changes were not recorded until the next record
)

type serverState struct {
	Status   string          `json:"status"`
	Isolated bool            `json:"isolated,omitempty"`
	Latency  string          `json:"latency,omitempty"` // the latencyRecord.Digest of the learned routes
	Texts    []temporaryText `json:"texts,omitempty"`
}

// temporaryText is a temporary TXT record without its value.
type temporaryText struct {
	Name string `json:"name"`
	TTL  uint32 `json:"ttl"`
}

type planInputs struct {
	Release  string         `json:"release"`
	Term     uint64         `json:"term"`
	Seq      uint64         `json:"seq"`
	Hash     string         `json:"hash"`
	Gateways []registration `json:"gateways,omitempty"`
	Geo      geoIdentity    `json:"geo"`
}

// geoIdentity identifies the data that located clients. A replay with other data says so.
type geoIdentity struct {
	BuiltIn   string   `json:"builtIn"` // regions, or countries in the records of earlier releases
	Version   string   `json:"edition"` // of the built-in table
	Databases []string `json:"databases,omitempty"`
}

// registration is a gateway that a node has registered.
type registration struct {
	Location   routing.LocationName `json:"location"`
	Name       string               `json:"name"`
	Addrs      []netip.Addr         `json:"addresses,omitempty"`
	Hosts      []dnswire.Name       `json:"hosts,omitempty"`
	Port       uint16               `json:"port,omitempty"`
	TLS        bool                 `json:"tls,omitempty"`
	ALPN       []string             `json:"alpn,omitempty"`
	Certified  []string             `json:"certified,omitzero"`
	Behind     bool                 `json:"behind,omitempty"`
	Balancer   bool                 `json:"balancer,omitempty"`
	Nodes      []string             `json:"nodes,omitempty"`
	Leaving    bool                 `json:"leaving,omitempty"`
	Registered bool                 `json:"-"` // only the compiler sets it
	NoBackend  bool                 `json:"noBackend,omitempty"`
}

func planInputsOf(in snapshot.DNSInputs, release string) *planInputs {
	out := &planInputs{Release: release, Term: in.Version.Term, Seq: in.Version.Seq, Hash: in.Version.Hash, Geo: geoIdentityOf(in)}
	for _, g := range in.Gateways {
		out.Gateways = append(out.Gateways, registration(g))
	}
	return out
}

func geoIdentityOf(in snapshot.DNSInputs) geoIdentity {
	origin, _ := geo.BuiltInOrigin() // the table has already been loaded
	return geoIdentity{"regions", fmt.Sprintf("%s/%d/%d", origin.Version, origin.IPv4, origin.IPv6), in.Databases}
}

func (p *planInputs) version() intent.PlanVersion {
	return intent.PlanVersion{Term: p.Term, Seq: p.Seq, Hash: p.Hash}
}

func (p *planInputs) dnsInputs() snapshot.DNSInputs {
	out := snapshot.DNSInputs{Version: p.version(), Databases: p.Geo.Databases}
	for _, g := range p.Gateways {
		out.Gateways = append(out.Gateways, configs.Gateway(g))
	}
	return out
}

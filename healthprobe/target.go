package healthprobe

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"net"
	"net/netip"
	"strings"

	"meridian/routing"
)

// TargetID is the stable identity of one check of one address or name:
// "shop/us", "contoso/westus2/203.0.113.10". Two checks of one address are two
// targets.
type TargetID string

// Limits of a set of targets.
const (
	MaxTargets  = 60000 // targets of one Monitor
	maxTargetID = 512   // bytes of a TargetID
	maxHostName = 253   // bytes of a host name (RFC 1035 §2.3.4)
)

// Target is one thing to probe. At least one of Host and Addr is set.
type Target struct {
	ID    TargetID
	Check Check
	Host  string     // name of the target: Host header, SNI, and what is looked up when Addr is not set
	Addr  netip.Addr // where to connect; the zero Addr has Host looked up before each probe
	Roots string     // TLS: PEM of authorities that are trusted in addition to the prober's

	// Certificate is the client certificate for TLS probes, or nil. It has no private key
	// if the key is not available on this node, and probes are then inconclusive.
	Certificate *tls.Certificate
	// Additional holds further checks that each address must pass in the same probe. Only their request
	// settings, Roots and Certificate are set. See Parts.
	Additional []Target
	// EachAddress gives each address of Host its own health status. It is set where
	// Meridian, rather than the client, chooses among the addresses.
	EachAddress bool

	// Location is where the target is, if that is known. Node is set if it is that node's own gateway.
	Location routing.LocationName
	Node     string

	// Peers is equal for targets that can replace each other, and empty if there are none.
	Peers string
	// Names are the host names for which clients verify the target's certificate.
	Names []string

	// Service makes the probe of a gateway fail if the gateway lists this key among its
	// unhealthy services.
	Service string
	// Shared is equal for targets whose probes are identical, and otherwise empty. See Share.
	Shared TargetID
	// AnyHost is set if the response is the same for every host name, as on the status path of a gateway.
	AnyHost bool
	// HostGroup is equal for targets with AnyHost whose probes differ only in the host name. See Share.
	HostGroup TargetID
}

// Validate reports the first thing wrong with t.
func (t Target) Validate() error {
	switch {
	case t.ID == "" || len(t.ID) > maxTargetID:
		return fmt.Errorf("target id %.40q: must be 1 to %d bytes long", t.ID, maxTargetID)
	case t.Host == "" && !t.Addr.IsValid():
		return fmt.Errorf("target %q: a host or an address is required", t.ID)
	case len(t.Host) > maxHostName:
		return fmt.Errorf("target %q: host %.40q… must be at most %d bytes long", t.ID, t.Host, maxHostName)
	case len(t.Additional) > MaxAdditional:
		return fmt.Errorf("target %q: at most %d additional checks are allowed", t.ID, MaxAdditional)
	}
	var room [1]Target
	for _, part := range t.appendParts(room[:0]) {
		if err := part.Check.Validate(); err != nil {
			return fmt.Errorf("target %q: %w", t.ID, err)
		}
	}
	return nil
}

func (t Target) certificateChain() [][]byte {
	if t.Certificate == nil {
		return nil
	}
	return t.Certificate.Certificate
}

// Place identifies the network destination that a health status belongs to.
func (t Target) Place() string { return t.Host + " " + t.Addr.String() }

// hostHeader is the value of the Host header field: the custom one, else the
// target's name or address, with the port unless that is the protocol's own.
func (t Target) hostHeader() string {
	if t.Check.Host != "" {
		return t.Check.Host
	}
	host := cmp.Or(t.Host, t.Addr.WithZone("").String())
	if a, err := netip.ParseAddr(host); err == nil && a.Is6() {
		host = "[" + host + "]"
	}
	if t.Check.Port == t.Check.Protocol.DefaultPort() {
		return host
	}
	return fmt.Sprintf("%s:%d", host, t.Check.Port)
}

// serverName is the name for SNI and for the check of the certificate: the
// check's, else the custom Host header's, else the target's name or address.
func (t Target) serverName() string {
	return cmp.Or(t.Check.ServerName, hostOnly(t.Check.Host), t.Host, t.Addr.WithZone("").String())
}

// hostOnly strips the port of a Host header.
func hostOnly(host string) string {
	if h, _, err := net.SplitHostPort(host); err == nil {
		return h
	}
	return strings.Trim(host, "[]")
}

package edge

import (
	"crypto/tls"
	"sync/atomic"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/gateway"
	"meridian/gateway/l4"
	"meridian/node/base"
	"meridian/node/current"
	"meridian/node/members"
	"meridian/node/overrides"
)

// Edge is where requests arrive: the gateway of this node, with its APIs,
// policies and backends.
type Edge struct {
	*base.Base
	members *members.Members
	current *current.Publisher
	Orders  *overrides.Orders
	report  func()                                               // sends this node's report to the others
	Issued  func(*tls.ClientHelloInfo) (*tls.Certificate, error) // certificates of the service, for tls.Config.GetCertificate

	Gateway   *gateway.Gateway   // nil without the role
	APIs      *APIs              // nil without the role
	beacon    Beacon             // nil without the role
	Relayed   *base.LateListener // accepts relays of the cluster
	backends  *survey[api.BackendState]
	listeners *survey[api.ListenerState]
	Proxy     *l4.Proxy                                 // TCP and UDP listeners of the plan; nil without the role
	reportDue chan struct{}                             // a breaker has changed
	admitting chan struct{}                             // closed by AdmitConnections
	NodeIDs   atomic.Pointer[map[string]cluster.NodeID] // ids of registered nodes by name, for relays
}

// New makes the edge of a node, which does not serve yet.
func New(m *members.Members, c *current.Publisher, report func()) *Edge {
	ed := &Edge{Base: m.Base, members: m, current: c, report: report, reportDue: make(chan struct{}, 1), admitting: make(chan struct{})}
	ed.backends = newSurvey(m, callBackends, ed.localBackends)
	ed.listeners = newSurvey(m, callListeners, ed.localListeners)
	ed.NodeIDs.Store(&map[string]cluster.NodeID{})
	m.Handle(callLimits, ed.receiveLimits)
	m.Handle(callRequest, ed.serveTrace)
	m.Handle(callArrive, ed.serveCounts)
	m.Handle(callBackends, ed.backends.serve)
	m.Handle(callListeners, ed.listeners.serve)
	return ed
}

package base

import (
	"net"
	"net/http"
	"time"

	"meridian/cluster"
	"meridian/healthprobe"
	"meridian/internal/filewatch"
	"meridian/internal/random"
)

// System holds the operating system services that the simulations replace, because
// they would stop the fake clock, or make two runs of a seed differ.
type System struct {
	Network     cluster.Network    // carries gossip and calls between nodes
	ProbeDialer healthprobe.Dialer // connects to targets and references; nil means a net.Dialer
	WatchFiles  func(files func() []string, changed func()) *filewatch.Watcher
	Random      func(component string) random.Source

	BackendDialer healthprobe.Dialer                         // connects to backends; nil means a net.Dialer
	ListenGateway func(address string) (net.Listener, error) // binds the gateway's addresses; nil means net.Listen
	Root          string                                     // holds the proc and sys from which load is read; empty means /
	NoDNSSockets  bool                                       // queries arrive only through dnsserver.Server.Respond

	DiskFault  func() error  // may be nil; see store.OpenFaulty
	ClockError time.Duration // is added to the time that orders overrides and registrations

	Transport http.RoundTripper // calls the URLs in a plan; nil means a guarded transport
}

// OperatingSystem returns the real network, file watcher and random numbers.
func OperatingSystem() *System {
	return &System{
		Network: cluster.Machine(), WatchFiles: filewatch.New, Random: func(string) random.Source { return nil },
	}
}

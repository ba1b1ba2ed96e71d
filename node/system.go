package node

import (
	"log/slog"
	"net"

	"meridian/cluster"
	"meridian/healthprobe"
	"meridian/internal/filewatch"
)

// system holds the operating system services that the simulations replace, because
// blocking on them would stop the fake clock.
type system struct {
	Network     cluster.Network    // carries gossip and calls between nodes
	ProbeDialer healthprobe.Dialer // connects to targets and references; nil means a net.Dialer
	WatchFiles  func(files func() []string, changed func(), log *slog.Logger) (*filewatch.Watcher, error)

	BackendDialer healthprobe.Dialer                         // connects to backends; nil means a net.Dialer
	ListenGateway func(address string) (net.Listener, error) // binds the gateway's addresses; nil means net.Listen
	Root          string                                     // holds the proc and sys from which load is read; empty means /
	NoDNSSockets  bool                                       // queries arrive only through dnsserver.Server.Respond
}

// operatingSystem returns the real network and file events.
func operatingSystem() *system {
	return &system{Network: cluster.Machine(), WatchFiles: filewatch.New}
}

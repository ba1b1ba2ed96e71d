package base

import (
	"log/slog"

	"meridian/cluster"
	"meridian/healthprobe"
	"meridian/node/filewatch"
)

// System holds the services of the operating system that the cluster simulation
// replaces, because waiting for them would stop its fake clock.
type System struct {
	Network     cluster.Network    // carries gossip and calls between nodes
	ProbeDialer healthprobe.Dialer // connects to targets and references; nil means a net.Dialer
	WatchFiles  func(files func() []string, changed func(), log *slog.Logger) (*filewatch.Watcher, error)
}

// OperatingSystem returns the real network and file events.
func OperatingSystem() System {
	return System{Network: cluster.Machine(), WatchFiles: filewatch.New}
}

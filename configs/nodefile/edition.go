package nodefile

import (
	"fmt"
	"time"

	"meridian/configs"
	"meridian/configs/yamldoc"
)

// defaults holds the default values that depend on the edition of a node file.
type defaults struct {
	socketCaller, auditView string
	auditCopiesMiB          int
	limitFastProbes         bool
	lateRequestTimeout      time.Duration
}

// defaultsOf returns the defaults of an edition. Those of a released edition must never change.
// A new one also needs a line in Node.settings, from which the table in the manual is generated.
func defaultsOf(edition int) *defaults {
	if edition < 2 {
		return &defaults{socketCaller: "uid", auditView: "node"}
	}
	return &defaults{
		socketCaller:       "name",
		auditView:          "cluster",
		auditCopiesMiB:     128,
		limitFastProbes:    true,
		lateRequestTimeout: time.Minute, // browsers keep an address for a minute
	}
}

// PreviewEdition previews the latest edition for a valid node file. The arguments are those of Load.
func PreviewEdition(name string, env func(string) (string, bool)) (configs.EditionPreview, error) {
	data, err := yamldoc.ReadFile(name)
	if err != nil {
		return configs.EditionPreview{}, fmt.Errorf("reading node file: %w", err)
	}
	now, err := parse(name, data, env, 0)
	if err != nil {
		return configs.EditionPreview{}, err
	}
	latest, err := parse(name, data, env, configs.LatestEdition)
	if err != nil {
		return configs.EditionPreview{}, err
	}
	return now.settings().Preview(latest.settings()), nil
}

// Agrees reports whether an edition has a default for a key, and both nodes have the same value for it.
func (n *Node) Agrees(other *Node, key string) bool {
	value, known := n.settings().Values[key]
	return known && value == other.settings().Values[key]
}

// settings returns the values that an edition can change, starting with the most important.
func (n *Node) settings() *configs.EditionSettings {
	s := &configs.EditionSettings{}
	if n.Gateway != nil {
		s.Add("gateway.lateRequestTimeout", n.Gateway.Limits.LateRequests)
	}
	s.Add("probe.limitFastProbes", n.Probe.LimitFastProbes)
	s.AddEither("admin.socketCaller", n.Admin.SocketNames, "name", "uid")
	s.AddEither("admin.auditView", n.Admin.MergedAudit, "cluster", "node")
	s.AddEither("admin.auditCopiesMiB", n.History.AuditBytes > 0, n.History.AuditBytes>>20, "shared with the history")
	return s
}

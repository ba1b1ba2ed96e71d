package arch

import (
	"slices"
	"strings"
)

// layer is a row of the package table: which packages of this module a package
// may import.
type layer struct {
	path  string   // "x", or "x/..." for x's subpackages that have no row of their own
	allow []string // packages, or "x/..." for x and everything below; "*" for everything but node's own importers
	pure  bool     // no clock, randomness, sockets, log, lock
	only  string   // if set, the only packages that may import this one
}

// layers returns the table of allowed imports. Every package must match a row. A package may
// also import the subpackages of its own component; see related.
func layers() []layer {
	words := []string{"routing"}
	return []layer{
		{path: catalogueDir, pure: true}, // every package may import this and the next one
		{path: "internal/binread", pure: true},
		{path: "routing", pure: true},
		{path: "cluster/intent", allow: []string{"internal/text/printable"}, pure: true},
		{path: "gateway/backend/breaker", allow: []string{"internal/text/shorten"}, pure: true},
		{path: "internal/autoscale", allow: []string{"internal/text/calendar", "internal/text/duration", "internal/text/textfile/table"}, pure: true},
		{path: "routing/steering", allow: []string{"routing", "routing/forecast", "routing/outlier"}, pure: true},
		{path: "routing/forecast", allow: []string{"routing", "admin/api"}, pure: true},
		{path: "internal/kube", allow: []string{"internal/network/outgoing", "internal/text/textfile"}},
		{path: "internal/autoscale/driver", allow: []string{"internal/kube", "internal/network/outgoing", "internal/storage/store", "internal/subprocess", "internal/text/textfile"}},
		{path: "internal/network/..."},
		{path: "internal/network/dnswire", allow: []string{"internal/text/escape"}},
		{path: "internal/network/resolver", allow: []string{"internal/network/dnswire", "internal/loglimit"}},
		{path: "internal/network/rawio", allow: []string{"internal/bufpool"}},
		{path: "internal/dnssec", allow: []string{"internal/network/dnswire"}},
		{path: "internal/bufpool"},
		{path: "internal/certfile", allow: []string{"internal/text/textfile"}},
		{path: "internal/loglimit"},
		{path: "routing/outlier", allow: []string{"internal/success"}},
		{path: "internal/success", pure: true},
		{path: "internal/panics"}, // every package that is not pure may import this and the next seven
		{path: "internal/await"},
		{path: "internal/random"},
		{path: "internal/redact"},
		{path: "internal/backoff"},
		{path: "internal/lru"},
		{path: "internal/scrape"},
		{path: "internal/filewatch", allow: []string{"internal/text/textfile"}},
		{path: "internal/subprocess"},
		{path: "internal/storage/..."},
		{path: "internal/storage/segmentlog", allow: []string{"internal/storage/diskspace"}},
		{path: "internal/text/textfile"},
		{path: "internal/text/textfile/table", allow: []string{"internal/text/escape"}, pure: true},
		{path: "internal/text/...", pure: true},
		{path: "routing/geo", allow: []string{"routing", "internal/text/textfile", "internal/text/textfile/table"}},
		{path: "routing/geo/...", allow: words},
		{path: "routing/geo/gen", allow: []string{"routing/geo", "routing"}},
		{path: "routing/geo/rtt", allow: words, pure: true},
		{path: "healthprobe", allow: append([]string{"internal/network/arrivals", "internal/network/tlsclient"}, words...)},
		{path: "healthprobe/...", allow: words},
		{path: "dnsserver", allow: []string{"internal/network/arrivals", "internal/network/fdlimit", "routing", "internal/network/dnswire", "internal/network/udp", "internal/loglimit"}},
		{path: "dnsserver/...", allow: []string{"routing", "internal/network/dnswire"}},
		{path: "gateway", allow: []string{
			"internal/network/arrivals", "internal/network/rawio", "internal/network/tlsclient", "routing",
			"internal/bufpool", "routing/outlier",
		}},
		{path: "gateway/accesslog", allow: []string{"internal/bufpool"}},
		{path: "gateway/clientconn", allow: []string{"internal/bufpool", "internal/network/arrivals", "internal/network/rawio"}},
		{path: "gateway/peerlink", allow: []string{"internal/network/rawio"}},
		{path: "gateway/repeat", allow: []string{"routing/outlier"}},
		{path: "gateway/servercert", allow: []string{"internal/certfile"}},
		{path: "gateway/stats", allow: []string{"routing", "routing/outlier", "internal/success"}},
		{path: "gateway/tracing", allow: []string{"internal/loglimit", "internal/text/shorten"}},
		{path: "gateway/wire/front", allow: []string{"internal/bufpool", "internal/network/epoll", "internal/network/rawio"}},
		{path: "gateway/wire/h1", allow: []string{"internal/network/rawio", "internal/bufpool"}},
		{path: "gateway/policy/jwt", allow: []string{"internal/loglimit"}},
		{path: "gateway/..."},
		{path: "gateway/policy/eventlog", allow: []string{"internal/loglimit", "internal/text/shorten"}},
		{path: "gateway/policy/identity", allow: []string{"internal/certfile", "internal/loglimit", "internal/network/outgoing", "internal/text/textfile"}},
		{path: "gateway/disposition", pure: true},
		{path: "gateway/mtls", allow: []string{"internal/certfile"}},
		{path: "gateway/record", allow: []string{"routing", "routing/outlier"}},
		{path: "gateway/pipeline", allow: []string{"routing", "internal/bufpool", "internal/loglimit"}},
		{path: "gateway/policy", allow: []string{"routing", "internal/text/escape", "internal/text/shorten"}},
		{path: "gateway/backend", allow: []string{"routing", "routing/outlier", "internal/network/rawio", "internal/network/tcp", "internal/network/tlsclient"}},
		{path: "gateway/sampling", allow: []string{"internal/network/tcp"}},
		{path: "gateway/l4", allow: []string{"internal/network/rawio", "internal/network/tcp", "internal/network/udp", "internal/bufpool"}},
		{path: "cluster", allow: []string{"internal/network/rawio", "internal/network/tcp", "internal/loglimit"}},
		{path: "cluster/..."},
		{path: "internal/playbook", allow: words, pure: true},
		{path: "internal/drill", allow: []string{
			"internal/playbook", "healthprobe", "routing", "cluster/intent", "internal/success",
			"internal/text/calendar",
		}},
		{path: "configs", allow: []string{
			"internal/playbook", "gateway/clientrules", "routing", "internal/text/textfile",
			"internal/text/duration", "internal/text/calendar", "internal/network/dnswire", "dnsserver/dnsconfig",
			"routing/geo", "healthprobe", "internal/drill", "internal/autoscale", "internal/autoscale/driver",
			"gateway/gatewayconfig", "gateway/policy", "gateway/pipeline", "gateway/backend",
			"gateway/backend/breaker", "gateway/mtls", "internal/certfile", "gateway/policy/identity",
			"gateway/policy/subscription",
		}},
		{path: "configs/importing/route53", allow: []string{"configs/importing", "routing", "routing/geo", "internal/network/dnswire", "internal/text/textfile", "internal/text/shorten"}},
		{path: "configs/...", allow: []string{"configs/importing/route53", "configs/importing", "routing", "internal/network/dnswire", "gateway/policy", "internal/autoscale", "internal/text/textfile", "internal/text/escape", "internal/text/shorten"}},
		{path: "configs/importing", allow: []string{"internal/text/escape", "internal/text/shorten"}},
		{path: "configs/yamldoc", allow: []string{
			"gateway/policy", "healthprobe", "internal/network/dnswire", "internal/text/duration",
			"internal/text/textfile", "internal/text/escape",
		}},
		{path: "configs/timezone", allow: []string{"internal/text/calendar"}},
		{path: "configs/nodefile", allow: []string{
			"configs", "routing", "routing/geo", "dnsserver/dnsconfig", "gateway/gatewayconfig", "gateway/policy/identity",
			"internal/autoscale/driver", "internal/certfile", "internal/network/dnswire", "internal/text/textfile",
		}},
		{path: "configs/plandiff", allow: []string{"configs", "routing", "healthprobe", "internal/network/dnswire"}},
		{path: "admin", allow: []string{"healthprobe", "internal/network/fdlimit", "routing", "cluster/intent", "internal/drill", "internal/text/duration", "internal/text/textfile", "internal/certfile", "internal/text/printable", "internal/text/shorten"}},
		{path: "admin/api", allow: []string{"routing", "internal/text/duration"}},
		{
			path:  "admin/client",
			allow: []string{"admin/api", "internal/backoff", "internal/certfile", "internal/text/textfile"},
			only:  "cmd/meridian cmd/meridian/announcer cmd/meridian/externaldns cmd/meridian/demo e2e e2e/bench",
		},
		{path: "node", allow: []string{"*"}, only: "cmd/meridian e2e e2e/bench"},
		{path: "node/..."}, // see stageMayImport
		{path: "node/state/election", allow: words, pure: true},
		{path: "cmd/meridian/demo", allow: []string{"admin/client", "admin/api", "internal/network/dnswire", "routing", "internal/subprocess"}, only: "cmd/meridian e2e"},
		{path: "configs/importing/importmerge", allow: []string{"configs", "internal/network/dnswire", "routing"}},
		{path: "configs/importing/importcheck", allow: []string{"configs", "configs/importing/dnsimport", "configs/importing", "dnsserver", "internal/network/dnswire", "routing"}},
		{path: "cmd/meridian/announcer", allow: []string{"admin/api", "admin/client", "configs"}},
		{path: "cmd/meridian/externaldns", allow: []string{"admin/api", "admin/client", "configs", "routing"}},
		{path: "cmd/meridian/daemon", allow: []string{"admin/api"}},
		{path: "cmd/meridian/localplan", allow: []string{
			"admin/api", "configs", "configs/importing", "configs/importing/importcheck",
			"configs/importing/importmerge", "internal/network/dnswire", "node", "node/declare/plans/resource",
		}},
		{path: "cmd/meridian/login", allow: []string{"admin/api", "admin/client"}},
		{path: "cmd/meridian/output", allow: []string{"configs"}},
		{path: "cmd/meridian/policytest", allow: []string{
			"admin/api", "gateway/mtls", "gateway/policy", "gateway/policy/subscription", "internal/text/textfile",
		}},
		{path: "cmd/meridian/remoteplan", allow: []string{
			"admin/api", "admin/client", "configs", "node/declare/plans/resource",
		}},
		{path: "cmd/meridian/setup", allow: []string{
			"admin/api", "configs", "configs/importing/azure", "configs/importing/importmerge", "internal/certfile",
			"internal/network/dnswire", "internal/text/textfile", "node",
		}},
		{path: "cmd/meridian/yamledit", allow: []string{"configs"}},
		{path: "cmd/meridian/zonecompare", allow: []string{
			"configs", "configs/importing", "configs/importing/dnsimport", "dnsserver", "internal/network/dnswire",
			"internal/text/textfile", "routing",
		}},
		{path: "cmd/meridian/zoneexport", allow: []string{
			"admin/api", "admin/client", "configs", "dnsserver", "internal/network/dnswire",
			"routing",
		}},
		{path: "cmd/meridian", allow: []string{
			"admin/api", "admin/client", "cmd/meridian/demo", "configs", "configs/importing",
			"configs/importing/azure", "configs/importing/dnsimport", "dnsserver", "gateway/policy",
			"internal/autoscale", "internal/text/calendar", "internal/text/duration", "internal/text/textfile",
			"internal/text/escape", "node", "node/declare/backup", "node/declare/plans/resource",
		}},
		{path: "e2e", allow: []string{"node", "configs", "admin/client", "admin/api"}},
		{path: "e2e/...", allow: []string{"node", "configs", "admin/client", "admin/api"}},
		{path: "e2e/kubernetes", allow: []string{"admin/api", "internal/kube"}},
		{path: "e2e/bench", allow: []string{"node", "configs", "admin/client", "admin/api", "internal/network/dnswire"}},
		{path: "e2e/bench/...", allow: []string{"node", "configs", "admin/client", "admin/api", "internal/network/dnswire", "routing/geo", "routing/geo/rtt", "routing", "routing/forecast", "routing/steering", "routing/outlier"}},
		{path: "internal/arch"},
		{path: "internal/licenses"},
		{path: "internal/testing/simnet", allow: []string{"internal/testing/seedtest"}},
		{path: "internal/testing/..."},
		{path: "internal/testing/geotest", allow: []string{"routing/geo", "routing/geo/rtt", "routing"}},
		{path: "internal/testing/world/workload", allow: []string{"internal/testing/world"}},
	}
}

// layerOf returns the row of a folder; a subpackage without one uses that of
// its nearest ancestor.
func layerOf(dir string) (layer, bool) {
	best := -1
	rows := layers()
	for i, row := range rows {
		if row.path == dir {
			return row, true
		}
		parent, ok := strings.CutSuffix(row.path, "/...")
		if ok && strings.HasPrefix(dir, parent+"/") && (best < 0 || len(row.path) > len(rows[best].path)) {
			best = i
		}
	}
	if best < 0 {
		return layer{}, false
	}
	return rows[best], true
}

// nestedComponents lists the components that live inside another top-level
// folder. Sharing a folder gives no right to import: routing may not import
// routing/geo.
func nestedComponents() []string {
	return []string{
		"cmd/meridian/demo", "cmd/meridian", "routing/geo", "routing/forecast", "routing/steering", "cluster/intent", "e2e/bench",
		"routing/outlier", "internal/autoscale", "internal/text/textfile",
	}
}

// component returns the root folder of the component that a package belongs to.
// Each other package under internal is a component of its own.
func component(dir string) string {
	for _, root := range nestedComponents() {
		if dir == root || strings.HasPrefix(dir, root+"/") {
			return root
		}
	}
	if first, _, _ := strings.Cut(dir, "/"); first != "internal" {
		return first
	}
	return dir
}

// isTestSupport reports whether a package exists only to support tests.
func isTestSupport(dir string) bool {
	return strings.HasPrefix(dir, "internal/testing/") || dir == "node/nodetest"
}

// mayImport reports whether the package in dir may import the one in target.
func (l layer) mayImport(dir, target string) bool {
	if slices.Contains([]string{
		"internal/panics", "internal/await", "internal/random", "internal/redact", "internal/backoff", "internal/lru",
		"internal/scrape", "internal/filewatch",
	}, target) {
		return !l.pure
	}
	if target == catalogueDir || target == "internal/binread" {
		return true
	}
	partsOfConfigs := []string{"configs/nodefile", "configs/plandiff", "configs/yamldoc"}
	if slices.Contains(l.allow, "configs") && slices.Contains(partsOfConfigs, target) {
		return true
	}
	if underNode(dir) && !l.pure {
		return stageMayImport(dir, target)
	}
	return related(dir, target) || slices.Contains(l.allow, target) || slices.Contains(l.allow, "*")
}

// related reports whether target is a subpackage of the component that dir belongs to.
// Two components are stricter. The admin API's client and server must not import each
// other, and the packages under node follow the order of the stages.
func related(dir, target string) bool {
	root := component(dir)
	switch {
	case root != component(target), target == root:
		return false
	case root == "admin":
		return dir == root && target != "admin/client"
	case root == "node":
		return dir == root
	}
	return true
}

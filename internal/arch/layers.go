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

// layers is the table of who may import whom. A package may also import its own
// subpackages, and a subpackage its siblings; a package without a row is a
// finding.
func layers() []layer {
	words := []string{"routing"}
	files := []string{"routing", "textfile"}
	return []layer{
		{path: "routing", pure: true},
		{path: "intent", pure: true},
		{path: "gateway/breaker", pure: true},
		{path: "autoscale", allow: []string{"calendar", "duration", "textfile/table"}, pure: true},
		{path: "forecast", allow: []string{"routing", "admin/api"}, pure: true},
		{path: "autoscale/driver", allow: []string{"outgoing", "store", "subprocess", "textfile"}},
		{path: "outgoing"},
		{path: "dnswire"},
		{path: "resolver", allow: []string{"dnswire"}},
		{path: "udp"},
		{path: "tcp"},
		{path: "subprocess"},
		{path: "store"},
		{path: "secret"},
		{path: "textfile"},
		{path: "textfile/...", pure: true},
		{path: "duration", pure: true},
		{path: "calendar", pure: true},
		{path: "geo", allow: []string{"routing", "textfile", "textfile/table"}},
		{path: "geo/...", allow: words},
		{path: "geo/gen", allow: []string{"geo", "routing"}},
		{path: "geo/rtt", allow: words, pure: true},
		{path: "healthprobe", allow: words},
		{path: "healthprobe/...", allow: words},
		{path: "dnsserver", allow: []string{"routing", "dnswire", "udp"}},
		{path: "dnsserver/...", allow: []string{"routing", "dnswire"}},
		{path: "gateway", allow: files},
		{path: "gateway/...", allow: words},
		{path: "gateway/policy", allow: []string{"routing", "textfile/pasted"}},
		{path: "gateway/backend", allow: []string{"routing", "tcp"}},
		{path: "gateway/sampling", allow: []string{"tcp"}},
		{path: "gateway/l4", allow: []string{"tcp", "udp"}},
		{path: "cluster", allow: []string{"tcp"}},
		{path: "cluster/..."},
		{path: "drill", allow: []string{"routing", "intent", "calendar"}},
		{path: "configs", allow: []string{"routing", "textfile", "textfile/pasted", "duration", "calendar", "dnswire", "dnsserver", "geo", "healthprobe", "drill", "autoscale", "autoscale/driver", "gateway", "gateway/policy", "gateway/pipeline", "gateway/backend", "gateway/breaker"}},
		{path: "configs/...", allow: []string{"routing", "dnswire", "gateway/policy", "autoscale", "textfile/pasted"}},
		{path: "admin", allow: []string{"routing", "intent", "drill", "duration", "textfile"}},
		{path: "admin/api", allow: []string{"routing", "duration"}},
		{path: "admin/client", allow: []string{"admin/api", "textfile"}, only: "cmd/meridian demo e2e bench"},
		{path: "node", allow: []string{"*"}, only: "cmd/meridian e2e bench"},
		{path: "node/...", allow: []string{"*"}},
		{path: "demo", allow: []string{"admin/client", "admin/api", "dnswire", "routing", "subprocess"}, only: "cmd/meridian e2e"},
		{path: "cmd/meridian", allow: []string{"demo", "node", "configs", "configs/azure", "admin/client", "admin/api", "gateway/policy", "textfile", "textfile/pasted", "duration", "calendar", "autoscale"}},
		{path: "e2e", allow: []string{"node", "configs", "admin/client", "admin/api"}},
		{path: "e2e/...", allow: []string{"node", "configs", "admin/client", "admin/api"}},
		{path: "bench", allow: []string{"node", "configs", "admin/client", "admin/api", "dnswire"}},
		{path: "bench/...", allow: []string{"node", "configs", "admin/client", "admin/api", "dnswire", "geo", "geo/rtt", "routing"}},
		{path: "internal/arch"},
		{path: "internal/notices"},
		{path: "internal/simnet"},
		{path: "internal/dnstest"},
		{path: "internal/leaktest"},
		{path: "internal/geotest", allow: []string{"geo", "geo/rtt", "routing"}},
		{path: "internal/clocktest"},
		{path: "internal/longtest"},
		{path: "internal/envtest"},
		{path: "internal/porttest"},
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

// top returns the first element of a package's folder, which identifies its
// owner.
func top(dir string) string {
	first, _, _ := strings.Cut(dir, "/")
	return first
}

// mayImport reports whether the package in dir may import ours in target.
func (l layer) mayImport(dir, target string) bool {
	return related(dir, target) || slices.Contains(l.allow, target) || slices.Contains(l.allow, "*")
}

// related reports whether target is a subpackage of dir, or both are
// subpackages of one package that is not internal. A client never imports from
// the server beside it: admin/client may import only admin/api.
func related(dir, target string) bool {
	if strings.HasPrefix(target, dir+"/") {
		return target != "admin/client"
	}
	return top(dir) == top(target) && strings.Contains(target, "/") && top(dir) != "internal" && top(dir) != "admin"
}

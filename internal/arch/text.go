package arch

import (
	"bytes"
	"go/ast"
	"path"
	"regexp"
	"slices"
	"strings"
)

func checkLater(t *Tree) []Finding {
	later := regexp.MustCompile(`\b(TO` + `DO|FIX` + `ME|XX` + `X|HA` + `CK)\b`)
	var out []Finding
	for _, f := range t.Files {
		for _, group := range f.AST.Comments {
			for _, c := range group.List {
				if word := later.FindString(c.Text); word != "" {
					out = append(out, t.at(f, c.Pos(), "comment says %s", word))
				}
			}
		}
	}
	return out
}

// checkSleep allows a test to sleep only in files that use synctest bubbles,
// where sleeping advances the fake clock and takes no time.
func checkSleep(t *Tree) (out []Finding) {
	exempt := func(f *File) bool {
		return !f.Test || imports(f, "testing/synctest") || imports(f, "meridian/internal/testing/clocktest")
	}
	for f, n := range nodes(slices.DeleteFunc(slices.Clone(t.Files), exempt)) {
		if selector(n) == "time.Sleep" {
			out = append(out, t.at(f, n.Pos(), "time.Sleep outside of a bubble"))
		}
	}
	return out
}

// selector returns "pkg.Name" for a selector on a plain identifier, else "".
func selector(expr ast.Node) string {
	sel, ok := expr.(*ast.SelectorExpr)
	if !ok {
		return ""
	}
	id, ok := sel.X.(*ast.Ident)
	if !ok {
		return ""
	}
	return id.Name + "." + sel.Sel.Name
}

// written lists the files whose times leave the process, or are only compared
// for equality.
func written() []string {
	return []string{
		"routing/geo/cachefile.go",              // the build date of a database, on disk
		"gateway/policy/cache/entry.go",         // the ages of responses, in Redis
		"routing/geo/rtt/series.go",             // the dates of samples, in the learned table
		"gateway/policy/quota/window.go",        // windows and runs, on disk and between nodes
		"node/serve/purges/log.go",              // the versions of replicated records
		"node/base/jwtkeys/store.go",            // the versions of replicated records
		"node/declare/delegation/signatures.go", // the validity periods in RRSIG records
		"node/declare/dnssec/dsstate.go",        // the versions of replicated records

		// The times of stored history records.
		"internal/storage/segmentlog/log.go", "internal/storage/segmentlog/segment.go", "node/base/history/store.go",
		"node/report/timeline/query.go",

		"cmd/meridian/zone.go", // the SOA serial
		"dnsserver/optreply.go", "dnsserver/respond.go", "dnsserver/tsig.go", "dnsserver/worker.go", "dnsserver/zonekeys.go", "node/serve/querylog/encode.go",
		"internal/drill/stamp.go", "gateway/accesslog/log.go", "gateway/policy/identity/source.go",
		"gateway/policy/expr/time.go", "healthprobe/options.go", "healthprobe/row.go", "healthprobe/schedule.go",
		"cluster/intent/clock.go", "node/observe/latency/beacon/token.go", "node/serve/certificates/metrics.go", "node/base/replica/set.go", "node/decide/drillrunner/drills.go", "node/state/journal/journal.go", "internal/network/outgoing/post.go", "internal/storage/store/header.go",
	}
}

// checkInstants allows times to be converted to numbers only in the files that
// written lists.
func checkInstants(t *Tree) (out []Finding) {
	exempt := func(f *File) bool {
		return f.Test || slices.Contains(written(), f.Path) ||
			slices.Contains([]string{"e2e/bench", "cmd/meridian/demo"}, component(f.Dir))
	}
	for f, n := range nodes(slices.DeleteFunc(slices.Clone(t.Files), exempt)) {
		call, ok := n.(*ast.CallExpr)
		if !ok || len(call.Args) > 0 { // time.Unix, which has arguments, is the inverse
			continue
		}
		s, ok := call.Fun.(*ast.SelectorExpr)
		if ok && slices.Contains([]string{"Unix", "UnixMilli", "UnixMicro", "UnixNano"}, s.Sel.Name) {
			out = append(out, t.at(f, s.Sel.Pos(), "%s makes a number of an instant", s.Sel.Name))
		}
	}
	return out
}

func imports(f *File, p string) bool {
	return slices.ContainsFunc(f.AST.Imports, func(s *ast.ImportSpec) bool { return importPath(s) == p })
}

// checkPlaces looks for paths and hosts of a developer's machine.
func checkPlaces(t *Tree) []Finding {
	place := regexp.MustCompile(`(^|[\s"'=(])/(wo` + `rk|ro` + `ot)/[a-z.]|\b(pro` + `xy|reg` + `istry|de` + `b)\.[a-z]+\.(org|io|com)\b`)
	var out []Finding
	report := func(p string, data []byte) {
		if !suspect(data) {
			return
		}
		for i, line := range bytes.Split(data, []byte("\n")) {
			if !suspect(line) {
				continue
			}
			if hit := place.Find(line); hit != nil {
				out = append(out, Finding{Path: p, Line: i + 1, What: "names a place of somebody's machine or a registry's host: " + strings.TrimSpace(string(hit))})
			}
		}
	}
	for _, f := range t.Files {
		report(f.Path, f.src)
	}
	for _, text := range t.Texts {
		if path.Base(text.Path) != "go.sum" && !bytes.ContainsRune(text.Data, 0) {
			report(text.Path, text.Data)
		}
	}
	return out
}

// suspect is a quick check that saves the regular expression on nearly every
// line.
func suspect(data []byte) bool {
	hints := []string{"/wo" + "rk/", "/ro" + "ot/", "proxy.", "registry.", "deb."}
	return slices.ContainsFunc(hints, func(hint string) bool { return bytes.Contains(data, []byte(hint)) })
}

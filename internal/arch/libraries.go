package arch

import (
	"slices"
	"strings"
)

// library lists the packages that may import a third-party module.
type library struct {
	path  string // module, or the part of it to which the row applies
	in    string // components or packages, separated by spaces; "*" for every package that is not pure
	tests bool   // only tests and test support may import it
}

// libraries is the table of third-party modules. A module without a row is a
// finding.
func libraries() []library {
	return []library{
		{path: "go.etcd.io/bbolt", in: "internal/storage/store"},
		{path: "go.etcd.io/raft", in: "node/decide/active/replication"},
		{path: "github.com/mholt/acmez", in: "node/serve/certificates"},
		{path: "github.com/go-jose/go-jose", in: "gateway/policy/jwt"},
		{path: "golang.org/x/oauth2", in: "node/declare/access"},
		{path: "github.com/miekg/dns", in: "healthprobe internal/dnssec node/declare/dnssec internal/network/dnswire dnsserver internal/network/resolver cmd/meridian/zonecompare cmd/meridian/demo internal/testing/dnstest node/declare/delegation node/serve/querylog e2e/bench"},
		{path: "github.com/dnstap/golang-dnstap", in: "node/serve/querylog"},
		{path: "github.com/farsightsec/golang-framestream", in: "node/serve/querylog"},
		{path: "google.golang.org/protobuf/proto", in: "node/serve/querylog node/decide/active/replication"},
		{path: "github.com/oschwald/maxminddb-golang", in: "routing/geo"},
		{path: "github.com/andybalholm/brotli", in: "gateway/policy/coding gateway/pipeline"}, // the tests of pipeline compress,
		{path: "github.com/klauspost/compress", in: "gateway/policy/coding gateway/pipeline gateway/clientrules"},
		{path: "github.com/dustin/go-humanize", in: "configs"},
		{path: "github.com/osteele/liquid", in: "gateway/policy/liquid"},
		{path: "github.com/danielgtaylor/huma", in: "admin"},
		{path: "go.yaml.in/yaml", in: "configs cmd/meridian"},
		{path: "github.com/santhosh-tekuri/jsonschema", tests: true},
		{path: "github.com/spf13/cobra", in: "cmd/meridian"},
		{path: "github.com/spf13/pflag", in: "cmd/meridian"},
		{path: "github.com/jmespath/go-jmespath", in: "cmd/meridian"},
		{path: "k8s.io/client-go/rest", in: "internal/kube"},
		{path: "k8s.io/client-go/tools/clientcmd", in: "internal/kube"},
		{path: "github.com/google/renameio", in: "*"},
		{path: "github.com/hashicorp/golang-lru/v2", in: "*"},
		{path: "golang.org/x/time/rate", in: "admin cmd/meridian/zonecompare"},
		{path: "github.com/coreos/go-systemd/v22/daemon", in: "cmd/meridian/daemon"},
		{path: "github.com/agnivade/levenshtein", in: "configs/yamldoc"},
		{path: "github.com/hashicorp/memberlist", in: "cluster"},
		{path: "github.com/hashicorp/go-msgpack", in: "cluster"},
		{path: "github.com/hashicorp/go-metrics", in: "cluster"},
		{path: "golang.org/x/crypto", in: "internal/storage/secret"},
		{path: "software.sslmate.com/src/go-pkcs12", in: "gateway/mtls"},
		{path: "github.com/pires/go-proxyproto", in: "gateway/backend gateway/l4 gateway/wire/proxyheader"},
		{path: "github.com/prometheus/client_golang", in: "*"},
		{path: "github.com/prometheus/client_model", in: "*"},
		{path: "go.opentelemetry.io/otel", in: "gateway/tracing"},
		{path: "go.opentelemetry.io/proto/otlp", tests: true},
		{path: "github.com/go-logr/logr", in: "gateway/tracing"},
		{path: "github.com/maypok86/otter", in: "gateway/policy/cache"},
		{path: "github.com/gomodule/redigo", in: "gateway/policy/cache"},
		{path: "github.com/prometheus/procfs", in: "node/observe/load"},
		{path: "golang.org/x/sys", in: "*"},
		{path: "golang.org/x/net/idna", in: "routing"},
		{path: "golang.org/x/net", in: "*"},
		{path: "golang.org/x/text", in: "routing configs internal/text/printable internal/text/textfile internal/text/textfile/table"},
		{path: "golang.org/x/sync", in: "*"},
		{path: "github.com/google/go-cmp", tests: true},
		{path: "go.uber.org/goleak", tests: true},
		{path: "google.golang.org/protobuf/encoding/protowire", in: "healthprobe"},
		{path: "google.golang.org/grpc", tests: true},
		{path: "pgregory.net/rapid", tests: true},
		{path: "github.com/maxmind/mmdbwriter", tests: true},
		{path: "github.com/getkin/kin-openapi", tests: true},
		{path: "github.com/rogpeppe/go-internal/diff", in: "node/declare/plans"},
		{path: "github.com/rogpeppe/go-internal", tests: true},
		{path: "github.com/chromedp", tests: true},
	}
}

// std reports whether an import is from the standard library.
func std(p string) bool {
	first, _, _ := strings.Cut(p, "/")
	return !strings.Contains(first, ".")
}

func libraryOf(p string) (library, bool) {
	for _, l := range libraries() {
		if p == l.path || strings.HasPrefix(p, l.path+"/") {
			return l, true
		}
	}
	return library{}, false
}

func checkLibraries(t *Tree) []Finding {
	var out []Finding
	for _, f := range t.Files {
		for _, spec := range f.AST.Imports {
			p := importPath(spec)
			if _, own := ours(p); own || std(p) {
				continue
			}
			if problem := foreign(f, p); problem != "" {
				out = append(out, t.at(f, spec.Pos(), "%s imports %s: %s", f.Dir, p, problem))
			}
		}
	}
	return out
}

// foreign returns what is wrong with f importing p, or "".
func foreign(f *File, p string) string {
	l, known := libraryOf(p)
	row, _ := layerOf(f.Dir)
	support := f.Test || isTestSupport(f.Dir)
	switch {
	case !known:
		return "the module has no row in internal/arch/libraries.go"
	case l.tests && support:
		return ""
	case l.tests:
		return "only tests may"
	case l.in == "*" && row.pure && !f.Test:
		return "the package is pure"
	case l.in == "*", slices.Contains(strings.Fields(l.in), component(f.Dir)), slices.Contains(strings.Fields(l.in), f.Dir):
		return ""
	case f.Test && component(f.Dir) == "e2e":
		return ""
	}
	return "only " + strings.ReplaceAll(l.in, " ", ", ") + " may"
}

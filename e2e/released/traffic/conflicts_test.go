//go:build linux

package traffic

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"meridian/internal/testing/hosttest"
)

// checkConflicts verifies that check and status report the conflicts that are listed for the
// document, and that status reports no conflict of another document.
func checkConflicts(t *testing.T, s *site, allowed map[string][]difference) {
	output, code := s.check(t)
	if code != 0 {
		t.Fatalf("check: got exit code %d, want 0\n%s", code, output)
	}
	warns := func(d difference) bool {
		return slices.ContainsFunc(strings.Split(output, "\n"), func(line string) bool {
			return strings.Contains(line, "warning") && strings.Contains(line, d.Warning)
		})
	}
	status, _ := s.get(t, adminAddress, "/v1/status")
	codes := problemCodes(status)
	for document, list := range allowed {
		for _, d := range list {
			switch {
			case d.Conflict == "":
			case document != s.name:
				if slices.Contains(codes, d.Status) {
					t.Errorf("status: got the problem %s, but the document has no such conflict", d.Status)
				}
			case !warns(d):
				t.Errorf("check: got no warning with %q\n%s", d.Warning, output)
			default:
				checkStatus(t, s.upgradedFrom(t, slices.MaxFunc(d.Releases, compareVersions)), d.Status)
			}
		}
	}
}

func checkStatus(t *testing.T, s *site, problem string) {
	s.await(t, "status exits 1 with the problem "+problem, func() (bool, string) {
		output, code := s.run(t, "status", "-o", "json")
		reported := code == 1 && slices.Contains(problemCodes(output), problem)
		return reported, fmt.Sprintf("exit code %d\n%s", code, output)
	})
}

// problemCodes returns the codes of the problems for which status exits 1.
func problemCodes(text string) []string {
	var status struct {
		Problems []struct{ Severity, Code string }
	}
	json.NewDecoder(strings.NewReader(text)).Decode(&status) // a node that is starting has no status
	var codes []string
	for _, p := range status.Problems {
		if p.Severity != "info" {
			codes = append(codes, p.Code)
		}
	}
	return codes
}

// stateFolder returns where the data directory of the first node is recorded, if the document asks for that.
func (d document) stateFolder(version string) (string, bool) {
	_, ok := d.files["rolling-upgrade"]
	return filepath.Join("testdata", "recorded", version, d.name), ok
}

func (s *site) saveState(t *testing.T, version string) {
	if folder, ok := s.stateFolder(version); ok {
		s.nodes[0].Kill()
		copyState(t, filepath.Join(s.dir, "data"), folder)
	}
}

// copyState copies the files of a data directory that hold the plan and the members of the cluster.
func copyState(t *testing.T, from, to string) {
	for _, name := range []string{"identity.current", "plan.current", "registry.current"} {
		writeFile(t, filepath.Join(to, name), []byte(hosttest.Read(t, filepath.Join(from, name))), 0o600)
	}
}

// upgradedFrom returns a site whose first node is the first upgraded node of a cluster. It has the
// recorded state of a release, in which the other nodes are registered with that release. Those
// nodes do not run. Without recorded state, upgradedFrom returns s.
func (s *site) upgradedFrom(t *testing.T, version string) *site {
	folder, ok := s.stateFolder(version)
	if !ok {
		return s
	}
	upgraded := newSite(t, s.binary, s.document)
	copyState(t, folder, filepath.Join(upgraded.dir, "data"))
	upgraded.startMocks(t)
	upgraded.startNode(t, "node.yaml")
	return upgraded
}

//go:build linux

package traffic

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"meridian/internal/testing/hosttest"
)

// difference is an entry of differences.yaml, which explains the fields.
type difference struct {
	Correction, Conflict string
	Releases             []string
	Requests             []string
	Was                  []string
	Want                 []string
	Warning, Status      string
}

// readDifferences returns the entries by document.
func readDifferences(t *testing.T, documents []document) map[string][]difference {
	decoder := yaml.NewDecoder(strings.NewReader(hosttest.Read(t, "testdata/differences.yaml")))
	decoder.KnownFields(true)
	var out map[string][]difference
	must(t, decoder.Decode(&out))
	for name, list := range out {
		if !slices.ContainsFunc(documents, func(d document) bool { return d.name == name }) {
			t.Fatalf("differences.yaml: there is no document %q", name)
		}
		for i, d := range list {
			correction := d.Correction != "" && d.Conflict+d.Warning+d.Status == ""
			conflict := d.Correction == "" && d.Conflict != "" && d.Warning != "" && d.Status != ""
			if !correction && !conflict || len(d.Releases) == 0 || len(d.Requests) == 0 {
				t.Fatalf("differences.yaml: %s[%d]: must have releases, requests, and either correction "+
					"or all of conflict, warning and status", name, i)
			}
		}
	}
	return out
}

// accepts reports whether an entry allows the result of a release for a request to become got.
func (d difference) accepts(request, got string, old recording, recordings []recording) bool {
	was := func(text string) bool { return strings.Contains(old.results[request], text) }
	if !slices.Contains(d.Releases, old.version) || len(d.Was) > 0 && !slices.ContainsFunc(d.Was, was) {
		return false
	}
	if len(d.Want) > 0 {
		return !slices.ContainsFunc(d.Want, func(text string) bool {
			return !strings.Contains(got, strings.ReplaceAll(text, "$last", path.Base(request)))
		})
	}
	return slices.ContainsFunc(recordings, func(r recording) bool { return r.results[request] == got })
}

// compare describes each difference from a recording that is not allowed, and each part of an
// entry that matches no difference.
func compare(got results, recordings []recording, allowed []difference) []string {
	type use struct {
		entry int
		part  string // a pattern or a release
	}
	used := map[use]bool{}
	// Every entry that accepts a difference is used. Entries begin to overlap when a correction is released,
	// because those without Want then accept its result too.
	isAllowed := func(request string, old recording) (accepted bool) {
		for i, d := range allowed {
			for _, pattern := range d.Requests {
				matches, _ := path.Match(pattern, request)
				if matches && d.accepts(request, got[request], old, recordings) {
					used[use{i, pattern}], used[use{i, old.version}] = true, true
					accepted = true
				}
			}
		}
		return accepted
	}

	var problems []string
	for _, r := range recordings {
		if !slices.Equal(slices.Sorted(maps.Keys(r.results)), slices.Sorted(maps.Keys(got))) {
			problems = append(problems, "the recording of "+r.version+" has other requests; record it again")
		}
	}
	for _, request := range slices.Sorted(maps.Keys(got)) {
		releases := map[string][]string{} // by result
		for _, r := range recordings {
			if want, ok := r.results[request]; ok && want != got[request] && !isAllowed(request, r) {
				releases[want] = append(releases[want], r.version)
			}
		}
		for _, want := range slices.Sorted(maps.Keys(releases)) {
			problems = append(problems, fmt.Sprintf("%s differs from %s\ngot:\n%swant:\n%s",
				request, strings.Join(releases[want], ", "), got[request], want))
		}
	}
	for i, d := range allowed {
		for _, part := range slices.Concat(d.Requests, d.Releases) {
			if !used[use{i, part}] {
				problems = append(problems, fmt.Sprintf("differences.yaml: %s does not differ as listed for %q",
					part, d.Correction+d.Conflict))
			}
		}
	}
	return problems
}

func TestCompare(t *testing.T) {
	recordings := []recording{{"0.1.0", results{"a/b": "old"}}, {"0.2.0", results{"a/b": "new"}}}
	entry := func(releases, requests string, want ...string) []difference {
		return []difference{{Releases: strings.Fields(releases), Requests: strings.Fields(requests), Want: want}}
	}
	wasWrong := entry("0.1.0", "a/b")
	wasWrong[0].Was = []string{"wrong"}
	overlapping := append(entry("0.1.0", "a/*"), entry("0.1.0", "a/b", "new")...)
	for _, c := range []struct {
		name    string
		got     results
		allowed []difference
		want    string // the start of the first problem
	}{
		{"unlisted", results{"a/b": "new"}, nil, "a/b differs from 0.1.0"},
		{"listed", results{"a/b": "new"}, entry("0.1.0", "a/*"), ""},
		{"other release", results{"a/b": "old"}, entry("0.1.0", "a/*"), "a/b differs from 0.2.0"},
		{"other request", results{"a/b": "new"}, entry("0.1.0", "a/c"), "a/b differs from 0.1.0"},
		{"result of no release", results{"a/b": "third"}, entry("0.1.0 0.2.0", "a/b"), "a/b differs"},
		{"wanted result", results{"a/b": "third"}, entry("0.1.0 0.2.0", "a/b", "third"), ""},
		{"other result", results{"a/b": "fourth"}, entry("0.1.0 0.2.0", "a/b", "third"), "a/b differs"},
		{"other old result", results{"a/b": "new"}, wasWrong, "a/b differs from 0.1.0"},
		{"overlapping entries", results{"a/b": "new"}, overlapping, ""},
		{"unused pattern", results{"a/b": "new"}, entry("0.1.0", "a/b a/c"), "differences.yaml: a/c"},
		{"unused release", results{"a/b": "new"}, entry("0.1.0 0.2.0", "a/b"), "differences.yaml: 0.2.0"},
		{"not recorded", results{"a/b": "new", "c": "new"}, entry("0.1.0", "a/b"), "the recording of 0.1.0"},
	} {
		got := strings.Join(compare(c.got, recordings, c.allowed), "\n")
		if !strings.HasPrefix(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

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
	Reason         string
	Requests, Want []string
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
			if d.Reason == "" || len(d.Requests) == 0 || len(d.Want) == 0 {
				t.Fatalf("differences.yaml: %s[%d]: must have reason, requests and want", name, i)
			}
		}
	}
	return out
}

// compare describes each difference from the recording that is not allowed, and each pattern that
// matches no difference.
func compare(got, recorded results, allowed []difference) []string {
	requests := slices.Sorted(maps.Keys(got))
	if !slices.Equal(slices.Sorted(maps.Keys(recorded)), requests) {
		return []string{"the recording has other requests; record it again"}
	}
	changed := slices.DeleteFunc(requests, func(request string) bool { return got[request] == recorded[request] })

	var problems, stale []string
	listed := map[string]bool{}
	for _, d := range allowed {
		for _, pattern := range d.Requests {
			used := false
			for _, request := range changed {
				isMissing := func(text string) bool { return !strings.Contains(got[request], text) }
				if matches, _ := path.Match(pattern, request); matches && !slices.ContainsFunc(d.Want, isMissing) {
					listed[request], used = true, true
				}
			}
			if !used {
				stale = append(stale, fmt.Sprintf("differences.yaml: %s does not differ as listed for %q", pattern, d.Reason))
			}
		}
	}
	for _, request := range changed {
		if !listed[request] {
			problems = append(problems, fmt.Sprintf("%s differs\ngot:\n%swant:\n%s", request, got[request], recorded[request]))
		}
	}
	return append(problems, stale...)
}

func TestCompare(t *testing.T) {
	recorded := results{"a/b": "old"}
	entry := func(requests string) []difference {
		return []difference{{Requests: strings.Fields(requests), Want: []string{"new"}}}
	}
	for _, c := range []struct {
		name    string
		got     results
		allowed []difference
		want    string // the start of the first problem
	}{
		{"unchanged", recorded, nil, ""},
		{"unlisted", results{"a/b": "new"}, nil, "a/b differs"},
		{"listed", results{"a/b": "new"}, entry("a/*"), ""},
		{"other request", results{"a/b": "new"}, entry("a/c"), "a/b differs"},
		{"other result", results{"a/b": "third"}, entry("a/b"), "a/b differs"},
		{"unused pattern", results{"a/b": "new"}, entry("a/b a/c"), "differences.yaml: a/c"},
		{"not recorded", results{"a/b": "old", "c": "new"}, nil, "the recording has other requests"},
	} {
		got := strings.Join(compare(c.got, recorded, c.allowed), "\n")
		if !strings.HasPrefix(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

//go:build linux

package initfiles

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"meridian/internal/testing/hosttest"
)

// change is a setting in which this build differs from a release, for one command line.
type change struct{ release, command, text string }

// difference is an entry of differences.yaml, which explains the fields.
type difference struct {
	Reason                      string
	Releases, Commands, Changes []string
}

func readDifferences(t *testing.T) []difference {
	decoder := yaml.NewDecoder(strings.NewReader(hosttest.Read(t, "testdata/differences.yaml")))
	decoder.KnownFields(true)
	var sections struct{ Breaks, Accepted []difference }
	must(t, decoder.Decode(&sections))
	all := slices.Concat(sections.Breaks, sections.Accepted)
	for _, d := range all {
		if d.Reason == "" || len(d.Releases) == 0 || len(d.Commands) == 0 || len(d.Changes) == 0 {
			t.Fatalf("differences.yaml: %+v: must have reason, releases, commands and changes", d)
		}
	}
	return all
}

// compilePatterns returns a function that finds the first pattern that matches a text.
func compilePatterns(patterns []string) func(text string) (pattern string, ok bool) {
	var compiled []*regexp.Regexp
	for _, p := range patterns {
		compiled = append(compiled, regexp.MustCompile("^"+strings.ReplaceAll(regexp.QuoteMeta(p), `\*`, ".*")+"$"))
	}
	return func(text string) (string, bool) {
		for i, re := range compiled {
			if re.MatchString(text) {
				return patterns[i], true
			}
		}
		return "", false
	}
}

// compare describes the changes that are not allowed, and each part of an entry that matches no change.
func compare(changes []change, allowed []difference) []string {
	var stale []string
	listed := map[change]bool{}
	for _, d := range allowed {
		used := map[string]bool{}
		findCommand, findChange := compilePatterns(d.Commands), compilePatterns(d.Changes)
		for _, c := range changes {
			command, hasCommand := findCommand(c.command)
			text, hasChange := findChange(c.text)
			if hasCommand && hasChange && slices.Contains(d.Releases, c.release) {
				listed[c], used[c.release], used[command], used[text] = true, true, true, true
			}
		}
		for _, part := range slices.Concat(d.Releases, d.Commands, d.Changes) {
			if !used[part] {
				stale = append(stale, fmt.Sprintf("differences.yaml: %q matches no difference; remove it from %q",
					part, d.Reason))
			}
		}
	}

	unlisted := map[string]string{} // by heading
	for _, c := range changes {
		if !listed[c] {
			unlisted[c.command+" differs from "+c.release] += "\n" + c.text
		}
	}
	var problems []string
	for _, heading := range slices.Sorted(maps.Keys(unlisted)) {
		problems = append(problems, heading+", and differences.yaml does not allow it:"+unlisted[heading])
	}
	return append(problems, stale...)
}

func TestCompare(t *testing.T) {
	changes := []change{{release: "0.2.0", command: "dns", text: "a[b]:1->2"}}
	for _, c := range []struct {
		name, releases, commands, changes string
		want                              string // the start of the first problem
	}{
		{"listed", "0.2.0", "dns", "a[b]:1->2", ""},
		{"patterns", "0.2.0", "d*", "a[*]:1->2", ""},
		{"other release", "0.3.0", "dns", "a[b]:1->2", "dns differs from 0.2.0"},
		{"other command", "0.2.0", "dn", "a[b]:1->2", "dns differs from 0.2.0"},
		{"other value", "0.2.0", "dns", "a[b]:1->3", "dns differs from 0.2.0"},
		{"unused release", "0.2.0 0.3.0", "dns", "a[b]:1->2", `differences.yaml: "0.3.0"`},
		{"unused command", "0.2.0", "dns gateways", "a[b]:1->2", `differences.yaml: "gateways"`},
		{"unused change", "0.2.0", "dns", "a[b]:1->2 c:1->2", `differences.yaml: "c:1->2"`},
	} {
		entry := difference{"reason", strings.Fields(c.releases), strings.Fields(c.commands), strings.Fields(c.changes)}
		got := strings.Join(compare(changes, []difference{entry}), "\n")
		if !strings.HasPrefix(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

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

// change is a setting in which this build differs from the release, for one command line.
type change struct{ command, text string }

// difference is an entry of differences.yaml, which explains the fields.
type difference struct {
	Reason            string
	Commands, Changes []string
}

func readDifferences(t *testing.T) []difference {
	decoder := yaml.NewDecoder(strings.NewReader(hosttest.Read(t, "testdata/differences.yaml")))
	decoder.KnownFields(true)
	var all []difference
	must(t, decoder.Decode(&all))
	for _, d := range all {
		if d.Reason == "" || len(d.Commands) == 0 || len(d.Changes) == 0 {
			t.Fatalf("differences.yaml: %+v: must have reason, commands and changes", d)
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
			if hasCommand && hasChange {
				listed[c], used[command], used[text] = true, true, true
			}
		}
		for _, part := range slices.Concat(d.Commands, d.Changes) {
			if !used[part] {
				stale = append(stale, fmt.Sprintf("differences.yaml: %q matches no difference; remove it from %q",
					part, d.Reason))
			}
		}
	}

	unlisted := map[string]string{} // by command
	for _, c := range changes {
		if !listed[c] {
			unlisted[c.command] += "\n" + c.text
		}
	}
	var problems []string
	for _, command := range slices.Sorted(maps.Keys(unlisted)) {
		problems = append(problems, command+" differs, and differences.yaml does not allow it:"+unlisted[command])
	}
	return append(problems, stale...)
}

func TestCompare(t *testing.T) {
	changes := []change{{command: "dns", text: "a[b]:1->2"}}
	for _, c := range []struct {
		name, commands, changes string
		want                    string // the start of the first problem
	}{
		{"listed", "dns", "a[b]:1->2", ""},
		{"patterns", "d*", "a[*]:1->2", ""},
		{"other command", "dn", "a[b]:1->2", "dns differs"},
		{"other value", "dns", "a[b]:1->3", "dns differs"},
		{"unused command", "dns gateways", "a[b]:1->2", `differences.yaml: "gateways"`},
		{"unused change", "dns", "a[b]:1->2 c:1->2", `differences.yaml: "c:1->2"`},
	} {
		entry := difference{"reason", strings.Fields(c.commands), strings.Fields(c.changes)}
		got := strings.Join(compare(changes, []difference{entry}), "\n")
		if !strings.HasPrefix(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

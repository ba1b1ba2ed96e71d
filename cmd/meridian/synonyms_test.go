package main

import (
	"cmp"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"meridian/admin/api"
)

func TestGuessedCommandLines(t *testing.T) {
	for line, want := range map[string]string{
		"service list": "service list", "services show shop": "service show", "service disable shop": "service disable",
		"service remove shop": "service delete", "drill show": "drill status",
		"nodes list": "nodes", "node ls": "nodes", "health list": "health", "events list": "events",
		"records list": "recordset list", "backup create file": "backup", "location rm x": "location remove",
		"status --timeout 1d": "status", "status --timeout PT5S": "status", "events --since P7D": "events",
		"drill start x --for 1d --max-recovery-seconds 2m --max-p99-ms 300": "drill start",
	} {
		if got, err := parseCommandLine(strings.Fields(line)); err != nil || got != "meridian "+want {
			t.Errorf("%s: got %q, %v; want %q", line, got, err, want)
		}
	}
	for _, line := range []string{"cluster keys rotate list", "backup a b", "status --timeout 1x"} {
		if _, err := parseCommandLine(strings.Fields(line)); err == nil {
			t.Errorf("%s: got no error", line)
		}
	}
	if _, _, errs := lineOf("backup", "create", "--server", "unix:"+t.TempDir()+"/none"); !strings.Contains(errs, "./create") {
		t.Errorf("backup create: got %q, want a warning that names the file", errs)
	}
}

// TestSimilarNamesMeanOneCommand checks that no group has two commands that a user could take for each other,
// because their names or aliases are equal, are synonyms, or differ only by a plural, a hyphen or a space.
// The commands "get" and "show" may both exist, because neither changes anything.
func TestSimilarNamesMeanOneCommand(t *testing.T) {
	synonyms := map[string]string{
		"create": "add", "new": "add", "delete": "remove", "del": "remove", "rm": "remove",
		"update": "set", "edit": "set", "ls": "list",
	}
	meaning := func(word string) string {
		word = cmp.Or(synonyms[word], word)
		return strings.TrimSuffix(strings.ReplaceAll(word, "-", ""), "s")
	}
	walk(tree(), nil, func(group *cobra.Command, _ []string) {
		owners := map[string]*cobra.Command{}
		claim := func(word string, cmd *cobra.Command) {
			if other := owners[meaning(word)]; other != nil && other != cmd {
				t.Errorf("%q can mean %q or %q", word, other.CommandPath(), cmd.CommandPath())
			}
			owners[meaning(word)] = cmd
		}
		for _, cmd := range group.Commands() {
			for _, word := range slices.Concat([]string{cmd.Name()}, cmd.Aliases) {
				claim(word, cmd)
			}
			for _, sub := range cmd.Commands() {
				claim(cmd.Name()+sub.Name(), sub)
			}
		}
	})
}

// TestMisleadingCommandLines checks that a guess which could do harm is refused before it reaches a node.
func TestMisleadingCommandLines(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("got %s %s, want no request", r.Method, r.URL)
	}))
	defer node.Close()
	for line, want := range map[string]string{
		"location delete westus2":                    `(did you mean "remove"?)`,
		"locations delete westus2 --reason unused":   `(did you mean "remove"?)`,
		"location create japaneast sku.capacity=2":   `(did you mean "add"?)`,
		"location scale westus2 3":                   `did you mean "set"`,
		"record set _acme-challenge.www --text x":    `(did you mean "certificate challenge"?)`,
		"record delete _acme-challenge.www --text x": `(did you mean "certificate challenge"?)`,
		"record delete _acme-challenge.www":          `(did you mean "certificate challenge"?)`,
	} {
		code, _, errs := lineOf(append(strings.Fields(line), "--server", node.URL)...)
		if code != exitRefused || !strings.Contains(errs, want) {
			t.Errorf("%s: got exit %d and %q, want %d and %q", line, code, errs, exitRefused, want)
		}
	}
}

func TestServiceListOmitsGeneratedProfiles(t *testing.T) {
	got := withoutGenerated(api.Profiles{Profiles: []api.Profile{{Name: "www-eu", Generated: true}, {Name: "www"}}})
	if len(got.Profiles) != 1 || got.Profiles[0].Name != "www" {
		t.Errorf("got %+v, want only www", got)
	}
}

//go:build linux

package disaster

import (
	"regexp"
	"strings"
	"testing"

	"meridian/internal/testing/hosttest"
)

// TestSnippetsAreTestedCode checks that the code in docs/dns/clients.md is what the real clients run.
func TestSnippetsAreTestedCode(t *testing.T) {
	sources := map[string]string{
		"go":     "goclient_test.go",
		"java":   clientSources + "/Client.java",
		"js":     clientSources + "/fetch.js",
		"mjs":    clientSources + "/http1.mjs",
		"python": clientSources + "/client.py",
	}
	unindent := func(code string) string { return regexp.MustCompile(`(?m)^[ \t]+`).ReplaceAllString(code, "") }
	page := hosttest.Read(t, root+"/docs/dns/clients.md")
	found := map[string]bool{}
	for _, block := range regexp.MustCompile("(?s)```(\\w*)\n(.*?)```").FindAllStringSubmatch(page, -1) {
		language, code := block[1], block[2]
		found[language] = true
		switch file := sources[language]; {
		case language == "yaml": // a node file
		case file == "":
			t.Errorf("no client is written in %q:\n%s", language, code)
		case !strings.Contains(unindent(hosttest.Read(t, file)), "\n"+unindent(code)):
			t.Errorf("%s does not contain this snippet:\n%s", file, code)
		}
	}
	for language := range sources {
		if !found[language] {
			t.Errorf("the page has no snippet in %s", language)
		}
	}
}

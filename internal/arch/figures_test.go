package arch

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestReadmeFigures checks that the README's measurements are in the sections that they link to.
func TestReadmeFigures(t *testing.T) {
	source := regexp.MustCompile(`\((docs/(?:reference/performance|dns/failover)\.md)#([\w-]+)\)`)
	headlines := section(t, "README.md", "performance")
	if len(numbers(headlines)) == 0 {
		t.Fatal("README.md has no figures under Performance")
	}
	for line := range strings.Lines(moduleFile(t, "README.md")) {
		links := source.FindAllStringSubmatch(line, -1)
		if links == nil && !strings.Contains(headlines, line) {
			continue
		}
		var measured []string
		for _, link := range links {
			measured = append(measured, numbers(section(t, link[1], link[2]))...)
		}
		for _, n := range numbers(line) {
			if !slices.Contains(measured, n) {
				t.Errorf("README.md: %s is not in a linked section of the performance or failover page:\n%s", n, line)
			}
		}
	}
}

// TestBenchTarget checks that make bench runs the commands of the performance page.
func TestBenchTarget(t *testing.T) {
	page := moduleFile(t, "docs/reference/performance.md")
	want := regexp.MustCompile(`(?m)^e2e/bench/.*`).FindAllString(page, -1)
	rule := regexp.MustCompile(`(?m)^bench:.*(\n\t.*)+`).FindString(moduleFile(t, "Makefile"))
	if diff := cmp.Diff(want, strings.Split(rule, "\n\t")[1:]); diff != "" {
		t.Errorf("commands (-page +Makefile):\n%s", diff)
	}
}

func moduleFile(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile("../../" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// section returns the text of a page from the heading with the given anchor to the next heading.
func section(t *testing.T, page, anchor string) string {
	t.Helper()
	for text := range strings.SplitSeq(moduleFile(t, page), "\n#") {
		if slices.Contains(anchors(text), anchor) {
			return text
		}
	}
	t.Fatalf("%s has no section #%s", page, anchor)
	return ""
}

// numbers returns the numbers in a text, except those that are part of a name such as HTTP/2.
func numbers(text string) []string {
	var out []string
	for _, m := range regexp.MustCompile(`(?:^|[\s(\[*])(\d+(?:[.,]\d+)*)`).FindAllStringSubmatch(text, -1) {
		out = append(out, strings.ReplaceAll(m[1], ",", ""))
	}
	return out
}

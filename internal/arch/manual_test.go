package arch

import (
	"io/fs"
	"os"
	"path"
	"strings"
	"testing"
)

// TestManualStaysShort limits the words in the manual, apart from the command and configuration references.
func TestManualStaysShort(t *testing.T) {
	const maxTotal, maxGuide = 60_000, 2_600
	pages, err := fs.Glob(os.DirFS("../.."), "docs/*/*.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("got %d pages and %v", len(pages), err)
	}
	total := 0
	for _, page := range append(pages, "docs/README.md") {
		if page == "docs/reference/commands.md" || page == "docs/reference/configuration.md" {
			continue
		}
		words := len(strings.Fields(moduleFile(t, page)))
		if total += words; words > maxGuide && path.Dir(page) != "docs/reference" {
			t.Errorf("%s has %d words, want at most %d", page, words, maxGuide)
		}
	}
	if total > maxTotal {
		t.Errorf("the manual has %d words, want at most %d", total, maxTotal)
	}
}

package azure

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// FindFiles lists the given files, the files in the given directories, and the related files that an
// extractor wrote next to them, without duplicates. It writes warnings to w.
func FindFiles(w io.Writer, given []string) ([]string, error) {
	var out []string
	add := func(names ...string) {
		for _, name := range names {
			if name = filepath.Clean(name); !slices.Contains(out, name) {
				out = append(out, name)
			}
		}
	}
	for _, name := range given {
		if info, err := os.Stat(name); err == nil && info.IsDir() {
			found, err := filesBelow(w, name)
			if err != nil {
				return nil, err
			}
			add(found...)
			continue
		}
		add(name)
		if strings.HasSuffix(strings.ToLower(name), "information.json") {
			add(extractedBeside(filepath.Dir(name))...)
		}
	}
	warnAboutSkippedPolicies(w, out)
	return out, nil
}

// filesBelow lists the importable files in a directory tree, and warns about the
// others.
func filesBelow(w io.Writer, dir string) ([]string, error) {
	var out []string
	err := filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
		file := strings.ToLower(filepath.Base(name))
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != dir && strings.HasPrefix(file, "."):
			return filepath.SkipDir
		case entry.IsDir():
		case strings.HasSuffix(file, ".json") || file == "policy.xml" || strings.HasPrefix(file, "specification."):
			out = append(out, name)
		default:
			fmt.Fprintf(w, "meridian: warning: skipping %s: only JSON files, policy.xml and specification.yaml are imported\n", name)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("reading directory: %w", err)
	}
	return out, nil
}

// extractedBeside lists the policies and the API definition that an extractor wrote to
// dir, and the service-level policy two directories above it.
func extractedBeside(dir string) []string {
	var out []string
	for _, pattern := range [][]string{
		{"policy.xml"}, {"specification.*"}, {"operations", "*", "policy.xml"}, {"apis.json"}, {"..", "..", "policy.xml"},
	} {
		escaped := strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(dir)
		found, _ := filepath.Glob(filepath.Join(append([]string{escaped}, pattern...)...)) // the pattern is valid
		out = append(out, found...)
	}
	return out
}

// warnAboutSkippedPolicies warns about each policy.xml next to the given files that
// will not be imported, because it may protect an API.
func warnAboutSkippedPolicies(w io.Writer, files []string) {
	reported := map[string]bool{}
	for _, file := range files {
		beside := filepath.Join(filepath.Dir(file), "policy.xml")
		if info, err := os.Stat(beside); err != nil || !info.Mode().IsRegular() || reported[beside] || slices.Contains(files, beside) {
			continue
		}
		reported[beside] = true
		fmt.Fprintf(w, "meridian: warning: skipping %s: only the policies inside the JSON files are imported\n", beside)
	}
}

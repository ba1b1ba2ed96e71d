//go:build linux

package traffic

import (
	"errors"
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"

	"meridian/internal/testing/envtest"
	"meridian/internal/testing/hosttest"
	"meridian/internal/testing/panictest"
)

const root = "../../.."

var (
	record = flag.String("record", "", "record a release instead of testing, given as VERSION=COMMIT or VERSION=BINARY")
	build  = os.Getenv("MERIDIAN_BINARY")
)

func TestMain(m *testing.M) {
	envtest.Clear()
	os.Exit(panictest.Watched{Tests: m}.Run())
}

func TestReplay(t *testing.T) {
	hosttest.NeedRoot(t)
	documents := readDocuments(t)
	if *record != "" {
		recordRelease(t, documents)
		return
	}
	binary := buildUnderTest(t)
	allowed := readDifferences(t, documents)
	for _, d := range documents {
		t.Run(d.name, func(t *testing.T) {
			t.Parallel()
			recordings := readRecordings(t, d.name)
			s := newSite(t, binary, d)
			s.start(t)
			for _, problem := range compare(s.replay(t), recordings, allowed[d.name]) {
				t.Error(problem)
			}
			checkConflicts(t, s, allowed)
		})
	}
}

func buildUnderTest(t *testing.T) string {
	if filepath.IsAbs(build) { // Install would also build the ACME server
		return build
	}
	dir := t.TempDir()
	if err := hosttest.Install(dir, root, build); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "meridian")
}

// results maps the name of each request to what the backend and the client received.
type results map[string]string

func recordingFile(version, document string) string {
	return filepath.Join("testdata", "recorded", version, document+".txt")
}

func recordRelease(t *testing.T, documents []document) {
	version, binary, ok := strings.Cut(*record, "=")
	if !ok {
		t.Fatalf("-record %q: must be VERSION=COMMIT or VERSION=BINARY", *record)
	}
	if !filepath.IsAbs(binary) {
		binary = hosttest.Release(t, root, binary)
	}
	for _, d := range documents {
		t.Run(d.name, func(t *testing.T) {
			t.Parallel()
			file := recordingFile(version, d.name)
			s := newSite(t, binary, d)
			if out, code := s.check(t); code != 0 {
				os.Remove(file)
				t.Skipf("%s rejects the document:\n%s", version, out)
			}
			s.start(t)
			got := s.replay(t)
			s.saveState(t, version)
			archive := &txtar.Archive{Comment: []byte("Recorded from Meridian " + version + ". Do not edit.\n")}
			for _, r := range d.requests {
				archive.Files = append(archive.Files, txtar.File{Name: r.name, Data: []byte(got[r.name])})
			}
			writeFile(t, file, txtar.Format(archive), 0o644)
		})
	}
}

// recording holds the results of one release for one document.
type recording struct {
	version string
	results results
}

// readRecordings returns the recordings of a document, oldest first. Once a release has accepted
// a document, all later releases must have a recording of it.
func readRecordings(t *testing.T, document string) []recording {
	releases, err := os.ReadDir("testdata/recorded")
	if err != nil {
		t.Fatal(err)
	}
	slices.SortFunc(releases, func(a, b fs.DirEntry) int { return compareVersions(a.Name(), b.Name()) })
	var out []recording
	for i, release := range releases {
		archive, err := txtar.ParseFile(recordingFile(release.Name(), document))
		if errors.Is(err, fs.ErrNotExist) && len(out) == 0 && i < len(releases)-1 {
			continue
		}
		if err != nil {
			t.Fatalf("%v; record the document from %s with -record", err, release.Name())
		}
		r := recording{version: release.Name(), results: results{}}
		for _, f := range archive.Files {
			r.results[f.Name] = string(f.Data)
		}
		out = append(out, r)
	}
	return out
}

func compareVersions(a, b string) int {
	return slices.CompareFunc(strings.Split(a, "."), strings.Split(b, "."), func(x, y string) int {
		if len(x) != len(y) {
			return len(x) - len(y)
		}
		return strings.Compare(x, y)
	})
}

func writeFile(t *testing.T, name string, data []byte, mode fs.FileMode) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(name), 0o700))
	must(t, os.WriteFile(name, data, mode))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

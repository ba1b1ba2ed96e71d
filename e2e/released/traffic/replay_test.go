//go:build linux

package traffic

import (
	"flag"
	"io/fs"
	"os"
	"path/filepath"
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
			want := readRecording(t, d.name)
			s := newSite(t, binary, d)
			s.start(t)
			for _, problem := range compare(s.replay(t), want, allowed[d.name]) {
				t.Error(problem)
			}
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

func recordingFile(document string) string {
	return filepath.Join("testdata", "recorded", document+".txt")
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
			s := newSite(t, binary, d)
			s.start(t)
			got := s.replay(t)
			archive := &txtar.Archive{Comment: []byte("Recorded from Meridian " + version + ". Do not edit.\n")}
			for _, r := range d.requests {
				archive.Files = append(archive.Files, txtar.File{Name: r.name, Data: []byte(got[r.name])})
			}
			writeFile(t, recordingFile(d.name), txtar.Format(archive), 0o644)
		})
	}
}

func readRecording(t *testing.T, document string) results {
	archive, err := txtar.ParseFile(recordingFile(document))
	if err != nil {
		t.Fatalf("%v; record the document with -record", err)
	}
	out := results{}
	for _, f := range archive.Files {
		out[f.Name] = string(f.Data)
	}
	return out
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

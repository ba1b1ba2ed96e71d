//go:build linux

package initfiles

import (
	"crypto/x509"
	"encoding/pem"
	"flag"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"

	"meridian/internal/testing/certtest"
	"meridian/internal/testing/envtest"
	"meridian/internal/testing/hosttest"
)

const (
	root          = "../../.."
	recordingFile = "testdata/recorded.txtar"
)

var (
	record = flag.String("record", "", "record a release instead of testing, given as VERSION=COMMIT or VERSION=BINARY")
	build  = flag.String("binary", os.Getenv("MERIDIAN_BINARY"), "existing build to test")
)

func TestMain(m *testing.M) {
	envtest.Clear()
	syscall.Umask(0o022) // file modes are compared
	os.Exit(m.Run())
}

func TestInit(t *testing.T) {
	commands := readArchive(t, "testdata/commands.txtar")
	if *record != "" {
		recordRelease(t, commands)
		return
	}
	binary := buildUnderTest(t)
	recorded := readRecording(t, commands)
	var changes []change
	for _, name := range slices.Sorted(maps.Keys(commands)) {
		want := settingsOf(t, name+" of the release", recorded[name])
		for _, text := range diff(want, settingsOf(t, name, runInit(t, binary, commands[name]))) {
			changes = append(changes, change{command: name, text: text})
		}
	}
	for _, problem := range compare(changes, readDifferences(t)) {
		t.Error(problem)
	}
}

func buildUnderTest(t *testing.T) string {
	if filepath.IsAbs(*build) { // Install would also build the ACME server
		return *build
	}
	dir := t.TempDir()
	must(t, hosttest.Install(dir, root, *build))
	return filepath.Join(dir, "meridian")
}

// files holds the contents of files by name.
type files map[string]string

// listing is the entry of files with the mode of each file, and the hosts of each certificate.
const listing = "files"

// runInit runs a command line, and returns the listing and the YAML files.
func runInit(t *testing.T, binary, flags string) files {
	dir := hosttest.Folder(t)
	certificate := certtest.NewCA(t, "CA").Issue("shop", func(c *x509.Certificate) {
		c.DNSNames, c.IPAddresses = []string{"shop.example.com"}, nil
	})
	hosttest.Write(t, dir, "own.crt", string(certificate.PEM()), "own.key", string(certificate.KeyPEM()))
	must(t, os.Mkdir(filepath.Join(dir, "imported"), 0o755))
	hosttest.Write(t, dir, "imported/service.yaml", hosttest.Read(t, "testdata/imported.yaml"))

	args := []string{"init", "written"}
	for line := range strings.Lines(flags) {
		args = append(args, strings.SplitN(strings.TrimSpace(line), " ", 2)...)
	}
	cmd := exec.CommandContext(t.Context(), binary, args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
	return readWritten(t, filepath.Join(dir, "written"))
}

func readWritten(t *testing.T, dir string) files {
	out := files{}
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		info, err := entry.Info()
		must(t, err)
		out[listing] += name + ": " + info.Mode().String() + "\n"
		text := hosttest.Read(t, filepath.Join(dir, name))
		if block, _ := pem.Decode([]byte(text)); block != nil && block.Type == "CERTIFICATE" {
			c, err := x509.ParseCertificate(block.Bytes)
			must(t, err)
			for _, host := range c.DNSNames {
				out[listing] += name + " for " + host + ": valid\n"
			}
			for _, address := range c.IPAddresses {
				out[listing] += name + " for " + address.String() + ": valid\n"
			}
		}
		if filepath.Ext(name) == ".yaml" {
			out[name] = text
		}
		return nil
	}))
	return out
}

// recordRelease writes each command line as NAME, and its files as NAME/FILE.
func recordRelease(t *testing.T, commands files) {
	version, binary, ok := strings.Cut(*record, "=")
	if !ok {
		t.Fatalf("-record %q: must be VERSION=COMMIT or VERSION=BINARY", *record)
	}
	if !filepath.IsAbs(binary) {
		binary = hosttest.Release(t, root, binary)
	}
	comments := regexp.MustCompile(`(?m)^ *(#.*)?\n|  +# .*`)
	archive := &txtar.Archive{Comment: []byte("Recorded from Meridian " + version + ". Do not edit.\n")}
	for _, name := range slices.Sorted(maps.Keys(commands)) {
		archive.Files = append(archive.Files, txtar.File{Name: name, Data: []byte(commands[name])})
		written := runInit(t, binary, commands[name])
		for _, file := range slices.Sorted(maps.Keys(written)) {
			data := comments.ReplaceAll([]byte(written[file]), nil)
			archive.Files = append(archive.Files, txtar.File{Name: name + "/" + file, Data: data})
		}
	}
	must(t, os.WriteFile(recordingFile, txtar.Format(archive), 0o644))
}

// readRecording returns the files that the release wrote for each command line.
func readRecording(t *testing.T, commands files) map[string]files {
	recorded, written := files{}, map[string]files{}
	for path, text := range readArchive(t, recordingFile) {
		name, file, isFile := strings.Cut(path, "/")
		switch {
		case !isFile:
			recorded[name] = text
		case written[name] == nil:
			written[name] = files{file: text}
		default:
			written[name][file] = text
		}
	}
	if !maps.Equal(recorded, commands) {
		t.Fatal("the recording has other command lines; record it again with -record")
	}
	return written
}

func readArchive(t *testing.T, name string) files {
	archive, err := txtar.ParseFile(name)
	must(t, err)
	out := files{}
	for _, f := range archive.Files {
		out[f.Name] = strings.TrimSpace(string(f.Data)) + "\n"
	}
	return out
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

package certificates

import (
	"archive/tar"
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"meridian/configs/nodefile"
	"meridian/internal/storage/secret"
	"meridian/node/nodetest"
)

// TestReleasedAccount opens the ACME account that 0.2.0 stored. No command
// shows an account, so the scripts in e2e/released cannot check it.
func TestReleasedAccount(t *testing.T) {
	const directory = "https://127.77.0.7:14000/dir"
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	file, err := os.Open("../../../e2e/released/stored/0.2.0.tar.gz")
	check(err)
	defer file.Close()
	uncompressed, err := gzip.NewReader(file)
	check(err)
	archive := tar.NewReader(uncompressed)
	wanted := []string{"./nodes/secrets.key", "./nodes/data-japaneast-1/certificates.current"}
	for copied := 0; copied < len(wanted); {
		header, err := archive.Next()
		check(err)
		if slices.Contains(wanted, header.Name) {
			data, err := io.ReadAll(archive)
			check(err)
			check(os.WriteFile(filepath.Join(dir, filepath.Base(header.Name)), data, 0o600))
			copied++
		}
	}
	keys, err := nodefile.ReadSecretsKeys(filepath.Join(dir, "secrets.key"))
	check(err)
	key, err := secret.NewKey(keys[0])
	check(err)
	ring := secret.NewRing(key)

	c := &Certificates{sealed: declare(nodetest.Open(t, dir).Records), opts: Options{Ring: func() *secret.Ring { return &ring }}}
	var got account
	check(c.open(recordName("account", directory+"\n"), &got))
	_, err = parseKey(got.Key)
	if err != nil || got.Email != "ops@gtm.test" || !strings.HasPrefix(got.URL, "https://127.77.0.7:14000/my-account/") {
		t.Errorf("got account %q of %q, key error %v, want that of ops@gtm.test with its key", got.URL, got.Email, err)
	}
}

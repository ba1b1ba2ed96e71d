package certificates

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"meridian/configs/nodefile"
	"meridian/internal/storage/secret"
	"meridian/node/nodetest"
)

// TestReleasedAccount opens the ACME account that f9226ea9 stored. No command
// shows an account, so the scripts in e2e/released cannot check it.
func TestReleasedAccount(t *testing.T) {
	const released, directory = "../../../e2e/released/f9226ea9/nodes/", "https://127.77.0.7:14000/dir"
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	for _, name := range []string{"secrets.key", "data-japaneast-1/certificates.current"} {
		data, err := os.ReadFile(released + name)
		check(err)
		check(os.WriteFile(filepath.Join(dir, filepath.Base(name)), data, 0o600))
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

package secretstore

import (
	"testing"
	"time"

	"meridian/cluster"
	"meridian/internal/storage/secret"
	"meridian/node/base/replica"
	"meridian/node/nodetest"
)

// TestRecordVersions checks that a record has the version of its secret, and that a higher version
// always exists.
func TestRecordVersions(t *testing.T) {
	t.Parallel()
	evil, r := nodetest.Identity(t, 1), declare(nodetest.New(t).Records)
	for _, version := range [][2]uint64{{1, 2}, {replica.MaxVersion + 1, replica.MaxVersion + 1}, {replica.MaxVersion, replica.MaxVersion}} {
		gone := secret.Delete("key", secret.Origin{Version: version[1], At: time.Now(), Author: string(evil.ID())})
		body, err := gone.Encode()
		if err == nil {
			_, err = nodetest.Write(r.Ledger, evil, SecretPrefix+"key", cluster.Version{Major: version[0]}, body)
		}
		if want := version[0] == replica.MaxVersion; (err == nil) != want {
			t.Errorf("version %d in a record of version %d: got %v, want taken: %v", version[1], version[0], err, want)
		}
	}
}

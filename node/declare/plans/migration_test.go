package plans

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/node/declare/plans/planstore"
	"meridian/node/nodetest"
)

// formerDocument is in the canonical form of 0.6.0. Its backend got its own name in the Host header.
const formerDocument = `{"name":"www","zone":"gtm.test","nameServers":[{"name":"a.example.net"},{"name":"b.example.net"}],` +
	`"backends":[{"name":"app","url":"http://192.0.2.1"}]}`

// upgradedNode starts a node whose saved plan and file are both formerDocument.
func upgradedNode(t *testing.T, edit func(*Options)) *testNode {
	t.Helper()
	dir, length := t.TempDir(), binary.BigEndian.AppendUint64(nil, uint64(len(formerDocument)))
	v := intent.PlanVersion{Term: 1, Seq: 1, Hash: fmt.Sprintf("%x", sha256.Sum256(append(length, formerDocument...)))}
	saved := fmt.Appendf(nil, `{"term":1,"serial":1,"bundle":{"format":1,"document":%s,"hash":%q}}`, formerDocument, v.Hash)
	f := nodetest.Open(t, filepath.Join(dir, "data"))
	if err := planstore.Restore(f.State, v, saved, nil); err != nil {
		t.Fatal(err)
	}
	f.Stop(t)
	return startNode(t, dir, formerDocument, edit)
}

const missingKey = "backends[app].hostHeader: backend"

func TestFileFromBeforeAMigrationIsHeld(t *testing.T) {
	n := upgradedNode(t, nil)
	n.wantActive(t, 1, `"hostHeader":"backend"`)
	if got := n.publisher.Load().Rejected; !strings.Contains(got, missingKey) {
		t.Errorf("at the start: got %q, want %s", got, missingKey)
	}
	n.writeFile(t, strings.Replace(formerDocument, "192.0.2.1", "192.0.2.2", 1))
	if _, err := n.Loader.Reload(t.Context()); err == nil || !strings.Contains(err.Error(), missingKey) {
		t.Errorf("after an edit: got %v, want %s", err, missingKey)
	}
	n.writeFile(t, strings.Replace(formerDocument, `"url"`, `"hostHeader":"client","url"`, 1))
	if _, err := n.Loader.Reload(t.Context()); err != nil {
		t.Fatal(err)
	}
	n.wantActive(t, 2, `"hostHeader":"client"`)
}

func TestMigrationOutlastsOtherChanges(t *testing.T) {
	n := upgradedNode(t, fromAPI)
	exported := strings.Replace(string(n.publisher.Load().Bundle.Document), "192.0.2.1", "192.0.2.2", 1)
	if _, err := n.Editor.PutPlan(t.Context(), api.Bundle{Document: exported}, "", terms()); err != nil {
		t.Fatal(err)
	}
	n.Stop(t)
	n = startNode(t, n.dir, formerDocument, fromAPI)
	_, err := n.Editor.PutPlan(t.Context(), api.Bundle{Document: formerDocument}, "", terms())
	wantError(t, err, api.Conflict, missingKey)
	n.wantActive(t, 2, `"hostHeader":"backend"`)

	if _, err := n.Editor.RollbackPlan(t.Context(), "1", terms()); err != nil {
		t.Fatal(err)
	}
	n.wantActive(t, 3, `192.0.2.1","hostHeader":"backend"`)

	bypass := terms()
	bypass.Bypass = []string{catalogue.CheckMigration}
	if _, err := n.Editor.PutPlan(t.Context(), api.Bundle{Document: formerDocument}, "", bypass); err != nil {
		t.Fatal(err)
	}
	n.wantActive(t, 4, `192.0.2.1"}`)
}

package plans

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/node/declare/plans/planstore"
	"meridian/node/nodetest"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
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
	var sent []byte // the plan as the other nodes get it during the checks
	n := upgradedNode(t, func(o *Options) {
		fromAPI(o)
		o.CheckTraffic = func(_ context.Context, _, g *snapshot.Generation) []safety.Violation {
			sent, _ = g.Bundle.Encode()
			return nil
		}
	})
	exported := strings.Replace(string(n.publisher.Load().Bundle.Document), "192.0.2.1", "192.0.2.2", 1)
	if _, err := n.Editor.PutPlan(t.Context(), api.Bundle{Document: exported}, "", terms()); err != nil {
		t.Fatal(err)
	}
	atPeer, err := configs.DecodeBundle("plan", sent)
	if old, _ := parseBundle(nil, api.Bundle{Document: formerDocument}); err != nil || old.DroppedKeys(atPeer) == nil {
		t.Errorf("after a promotion, another node would accept the old file (%v)", err)
	}
	n.Stop(t)
	n = startNode(t, n.dir, formerDocument, fromAPI)
	_, err = n.Editor.PutPlan(t.Context(), api.Bundle{Document: formerDocument}, "", terms())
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
	for _, text := range []string{exported, formerDocument} {
		if _, err := n.Editor.PutPlan(t.Context(), api.Bundle{Document: text}, "", terms()); err != nil {
			t.Errorf("after the bypass: %v", err)
		}
	}
}

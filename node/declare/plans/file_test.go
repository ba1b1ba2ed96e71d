package plans

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"testing"
	"time"

	"meridian/configs"
	"meridian/node/base/planhead"
)

// TestUpgradeDoesNotReapplyFile checks that a file whose hash an earlier release computed
// differently does not replace a plan that was applied after it.
func TestUpgradeDoesNotReapplyFile(t *testing.T) {
	n := startNode(t, t.TempDir(), document("192.0.2.1"), func(o *Options) { o.Clustered = true })
	active := n.publisher.Load().GenerationOrNil()
	head := planhead.Head{Term: 1, Seq: 2, Hash: active.Bundle.Hash, Writer: n.o.Heads.Any.ID(), At: time.Now(), By: "alice"}
	if _, err := n.commits.writeHead(t.Context(), active, head, proposal{}, func() {}); err != nil {
		t.Fatal(err)
	}
	b, err := configs.NewBundle("service.yaml", []byte(document("192.0.2.2")), nil)
	if err != nil {
		t.Fatal(err)
	}
	text := b.AsSubmitted()
	former := fmt.Sprintf("%x", sha256.Sum256(append(binary.BigEndian.AppendUint64(nil, uint64(len(text))), text...)))
	if former == b.Hash || !b.HadHash(former) {
		t.Fatalf("got %s, want a former hash that differs from %s", former, b.Hash)
	}
	n.file.remember(former, 1)
	if !n.file.unchanged(b) {
		t.Error("got a changed file, want it unchanged")
	}
}

// A plan that was never committed has passed no safety checks, and its zones have no DNSSEC keys.
func TestPlanStaysProvisionalAfterRestart(t *testing.T) {
	dir, clustered := t.TempDir(), func(o *Options) { o.Clustered = true }
	startNode(t, dir, document("192.0.2.1"), clustered).Stop(t)
	n := startNode(t, dir, "name: {", clustered) // falls back to the saved plan
	if l := n.publisher.Load(); !l.Provisional() {
		t.Errorf("got the committed plan %v, want a provisional one", l.Version)
	}
	n.Stop(t)
	startNode(t, dir, "name: {", nil).wantActive(t, 1, "192.0.2.1") // unless the node has become standalone
}

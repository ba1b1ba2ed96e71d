package plans

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"meridian/internal/catalogue"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
)

// fakeDNSSEC holds every plan but the first while parentHasDS is set.
type fakeDNSSEC struct {
	parentHasDS bool
	accepted    int
}

func (*fakeDNSSEC) PrepareSigning(context.Context, *snapshot.Generation, *snapshot.Generation, []string, bool) []safety.Violation {
	return nil
}

func (f *fakeDNSSEC) Accept(context.Context, *snapshot.Generation, *snapshot.Generation) []safety.Violation {
	f.accepted++
	return nil
}

func (f *fakeDNSSEC) CheckUnsigning(_ context.Context, before, _ *snapshot.Generation, _ []string) []safety.Violation {
	if before == nil || !f.parentHasDS {
		return nil
	}
	return []safety.Violation{{Rule: catalogue.CheckParentDS, Text: "the parent has a DS record"}}
}

func TestFileHeldByDNSSECIsRetried(t *testing.T) {
	dir, checks := t.TempDir(), &fakeDNSSEC{parentHasDS: true}
	edit := func(o *Options) { o.DNSSEC = checks }
	n := startNode(t, dir, document("192.0.2.1"), edit)
	os.WriteFile(filepath.Join(dir, "service.yaml"), []byte(document("192.0.2.2")), 0o600)
	n.Loader.Reload(t.Context())
	n.wantActive(t, 1, "192.0.2.1")
	n.Stop(t)

	n = startNode(t, dir, document("192.0.2.2"), edit)
	n.Loader.retryHeld()
	n.wantActive(t, 1, "192.0.2.1")
	if got := n.countEvents("plan_held"); got != 1 {
		t.Errorf("got %d plan_held events, want 1", got)
	}
	checks.parentHasDS, n.Loader.retriedAt = false, time.Time{}
	n.Loader.retryHeld()
	n.wantActive(t, 2, "192.0.2.2")
}

package integration

import (
	"fmt"
	"os"
	"testing"

	"meridian/admin/api"
	"meridian/internal/storage/store"
	"meridian/node/base/statefile"
)

// TestPlanStoredInPart: a plan that cannot be stored whole does not come back
// after a restart.
func TestPlanStoredInPart(t *testing.T) {
	w := newNodeDir(t, plain("192.0.2.1"))
	n := w.start(t, nil)
	first := n.State.Publisher.Load().Generation
	must[struct{}](t)(struct{}{}, os.MkdirAll(w.path("data/"+fmt.Sprintf("plan-%d-%d", first.Version.Term, first.Version.Seq+1)+".new/taken"), 0o700))
	w.write(t, "service.yaml", plain("192.0.2.2"))
	must[api.AnswerChanges](t)(n.Declare.Plans.Loader.Reload(t.Context()))
	if l := n.State.Publisher.Load(); l.Serial != first.Serial+1 || l.Durable {
		t.Fatalf("got plan %d, durable %t, want the next one with its history refused", l.Serial, l.Durable)
	}
	var stored struct{ Serial uint32 }
	err := statefile.JSON(&stored)(must[store.Generation](t)(n.Base.Files.Disk().Load(statefile.Plan)))
	if err != nil || stored.Serial != first.Serial {
		t.Errorf("plan on disk: got %d, %v, want %d", stored.Serial, err, first.Serial)
	}
}

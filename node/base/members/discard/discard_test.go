package discard

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/node/base/replica"
	"meridian/node/nodetest"
)

func TestOnlyListedRecordsAreDiscarded(t *testing.T) {
	f, other := nodetest.New(t), nodetest.Identity(t, 1)
	table := replica.Declare(f.Records, replica.Spec[bool]{Records: cluster.RecordType[bool]{
		Kind: "note", Parse: func(cluster.Record) (bool, error) { return true, nil },
	}})
	c := Command{Node: nodetest.Name, Records: f.Records, Registry: f.Members, Primary: other.ID, Event: f.Event}
	run := func(node, confirm, wantErr string, wantLeft int) string {
		t.Helper()
		out, err := c.Run(t.Context(), node, confirm, api.ChangeOptions{DryRun: confirm == "", Timeout: time.Minute})
		if !strings.Contains(fmt.Sprint(err), wantErr) || table.Ledger.Len() != wantLeft {
			t.Errorf("got error %v and %d records, want %q and %d", err, table.Ledger.Len(), wantErr, wantLeft)
		}
		return out.Confirm
	}
	id := string(other.ID())
	nodetest.Write(table.Ledger, other, "a", cluster.Version{}, nil)
	run(nodetest.Name, "", "itself", 1)
	run("forgotten", "", id, 1)
	run(id, "", "is the primary", 1)
	c.Primary = f.Records.ID
	code := run(id, "", "<nil>", 1)
	nodetest.Write(table.Ledger, other, "b", cluster.Version{}, nil)
	run(id, code, "list them again", 2)
	run(id, run(id, "", "<nil>", 2), "<nil>", 0)
}

package playbookrunner

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/internal/drill"
	"meridian/internal/playbook"
	"meridian/node/nodetest"
)

func headerOf(number uint64, id string) record {
	b := playbook.Playbook{Name: "leave", Steps: []playbook.Step{{Kind: playbook.Call}}}
	return record{Number: number, Run: id, Header: &header{Spec: drill.Spec{ID: id}, Playbook: b}}
}

func logOf(number uint64, id string, turn int, status playbook.Status) record {
	return record{Number: number, Run: id, Log: []playbook.Entry{{Turn: turn, Status: status}}}
}

func describeRuns(s *store) (out []string) {
	for _, r := range s.all() {
		text := r.spec.ID
		for _, e := range r.Log {
			text += " " + string(e.Status)
		}
		out = append(out, text)
	}
	return out
}

func TestMergeIgnoresTheOrderOfArrival(t *testing.T) {
	from := func(node byte, version uint64, r record) []byte {
		author := nodetest.Identity(t, node)
		return nodetest.Signed(t, author, "playbook", r.key(), cluster.Version{Major: version}, encode(r))
	}
	messages := [][]byte{
		// A node's record replaces its earlier one, but not that of another node.
		from(1, 1, headerOf(2, "first")),
		from(1, 1, logOf(2, "first", 1, playbook.Running)),
		from(1, 2, logOf(2, "first", 1, playbook.Failed)),
		from(2, 1, logOf(2, "first", 2, playbook.Done)),
		// This run began on the other side of a partition.
		from(3, 1, headerOf(2, "rival")),
		from(3, 3, logOf(2, "rival", 1, playbook.Running)),
		// A run replaces all records of the one in its slot, whatever their versions and authors.
		from(1, 1, headerOf(1, "old")),
		from(1, 9, logOf(1, "old", 1, playbook.Aborted)),
		from(2, 1, headerOf(1+maxRuns, "new")),
		from(2, 1, logOf(1+maxRuns, "new", 1, playbook.Running)),
	}
	want := []string{"new running", "rival running", "first failed done"}
	for _, order := range []string{"forwards", "backwards"} {
		s := newStore(nodetest.New(t).Records)
		for _, m := range slices.Concat(messages, messages) {
			if err := s.table.Any.Receive([][]byte{m}); err != nil {
				t.Fatal(err)
			}
		}
		if got, records := describeRuns(s), len(s.table.Entries()); !slices.Equal(got, want) || records != 7 {
			t.Errorf("%s: got %q in %d records, want %q in 7", order, got, records, want)
		}
		slices.Reverse(messages)
	}
}

func TestOnlyFinishedRunsMakeRoom(t *testing.T) {
	s := newStore(nodetest.New(t).Records)
	const started = maxRuns + 5
	for i := range started {
		id, number := fmt.Sprint("run-", i), s.nextNumber()
		e := playbook.Entry{Turn: 1, Status: playbook.Aborted, Ended: time.Now()}
		if i == 1 {
			e.Status = playbook.Failed
		}
		if _, err := s.log(number, id, e, api.Change{}, headerOf(number, id)); err != nil {
			t.Fatal(err)
		}
	}
	if runs, records := len(s.all()), len(s.table.Entries()); runs != maxRuns || records != 2*maxRuns {
		t.Errorf("got %d runs in %d records, want %d in %d", runs, records, maxRuns, 2*maxRuns)
	}
	for i := range started {
		if got, want := s.find(fmt.Sprint("run-", i)) != nil, i == 1 || i > 5; got != want {
			t.Errorf("run %d is kept: got %t, want %t", i, got, want)
		}
	}
}

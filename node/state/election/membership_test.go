package election

import (
	"strings"
	"testing"
	"time"

	"meridian/routing"
)

// newLeader returns the leader of a new group, in contact with nodes that are named after their locations.
func newLeader(nodes []string) *Election {
	now, group := time.Unix(1e9, 0), Group{Generation: 1, ID: 1}
	in := &Input{Now: now, Views: map[routing.ProfileName]*View{"www": {}}}
	for _, name := range nodes {
		in.Members = append(in.Members, Member{ID: NodeID(name), Location: routing.LocationName(name[:1]), MayVote: true})
	}
	self := in.Members[0]
	in.Replica = Replica{ID: 1, Leader: true, State: State{Group: group, Index: 1, Voters: []Voter{{1, self.ID, self.Location}}}}
	e := New(self, now, Saved{})
	e.Step(in)
	e.Publish(nil)
	for i, m := range in.Members[1:] {
		e.Called(m.ID, now, now, Reply{Status: &Status{Started: now, Group: group, ReplicaID: uint64(2 + i)}})
	}
	e.Step(in)
	return e
}

func TestNoLocationHoldsHalfOfTheVotes(t *testing.T) {
	for nodes, want := range map[string]string{
		"a1 a2":                "a1",
		"a1 a2 a3 a4":          "a1 a2 a3",
		"a1 a2 a3 b1":          "a1 b1 a2",
		"a1 a2 b1 c1":          "a1 b1 c1",
		"a1 a2 a3 b1 b2 c1 c2": "a1 b1 c1 a2 b2",
		"a1 b1 b2 c1 d1":       "a1 b1 c1 d1 b2",
		"a1 a2 b1 c1 d1 e1 f1": "a1 b1 c1 d1 e1 f1",
	} {
		var got []string
		for _, v := range newLeader(strings.Fields(nodes)).Membership().Voters {
			got = append(got, string(v.Node))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got the voters %v, want %s", nodes, got, want)
		}
	}
}

func TestAGroupThatWasFoundedApartMakesADisagreementUndecided(t *testing.T) {
	for theirs, want := range map[routing.LocationName]Obstacle{"a": NoObstacle, "b": Undecided} {
		now := time.Unix(1e9, 0)
		own := State{Group: Group{Generation: 1, ID: 1}, Index: 9, Records: Records{"www": {Version: 1, Location: "a"}}}
		e := New(Member{ID: "a1", Location: "a"}, now, Saved{State: own})
		e.Receive(now, "b1", &Status{
			Started: now, Group: Group{Generation: 1, ID: 2}, Index: 2,
			Profiles: map[routing.ProfileName]ProfileStatus{"www": {Record: Record{Version: 1, Location: theirs}}},
		})
		if got := e.Step(&Input{Now: now, Views: map[routing.ProfileName]*View{"www": {}}})["www"]; got.Obstacle != want {
			t.Errorf("the other group has %s: got %+v, want the obstacle %d", theirs, got, want)
		}
	}
}

func TestARestoredFounderDistrustsItsBackup(t *testing.T) {
	now := time.Unix(1e9, 0)
	backup := Saved{State: State{Records: Records{"www": {Version: 1, Location: "a"}, "removed": {Version: 1, Location: "a"}}}}
	self := Member{ID: "a1", Location: "a", MayVote: true}
	e := New(self, now, backup.FromBackup())
	e.Step(&Input{Now: now, Members: []Member{self}, Views: map[routing.ProfileName]*View{"www": {}, "new": {}}})
	first := e.Membership().Found
	for _, name := range []routing.ProfileName{"www", "removed", "new"} {
		if first == nil || !first.Records[name].undecided() {
			t.Errorf("got %+v, want %s undecided", first, name)
		}
	}
}

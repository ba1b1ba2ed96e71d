package replication

import (
	"encoding/json"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"google.golang.org/protobuf/proto"

	"meridian/node/state/election"
)

// changeInterval is the least time between two proposals to change the members.
const changeInterval = 500 * time.Millisecond

// reconfigure takes the leader's next step towards the wanted voters. New ones join as learners. Once all of
// them have the log, they replace the others in one joint change.
func (r *replica) reconfigure(wanted []election.Voter, now time.Time) error {
	if wanted == nil || len(r.conf.GetVotersOutgoing()) > 0 || now.Sub(r.changedAt) < changeInterval {
		return nil
	}
	learners, voters := r.differences(wanted)
	changes := learners
	if changes == nil && r.learnersHaveLog() {
		changes = voters
	}
	moved := func(v election.Voter) bool { return !slices.Contains(r.machine.Members, v) }
	if changes == nil && voters == nil && slices.ContainsFunc(wanted, moved) { // to another location
		changes = []*pb.ConfChangeSingle{{Type: pb.ConfChangeUpdateNode.Enum(), NodeId: &r.id}}
	}
	if changes == nil {
		return nil
	}
	members, err := json.Marshal(wanted)
	r.changedAt = now
	_ = r.node.ProposeConfChange(&pb.ConfChangeV2{Changes: changes, Context: members}) // it is repeated if it is dropped
	return err
}

// differences returns the changes of the learners and of the voters that lead to the wanted voters.
func (r *replica) differences(wanted []election.Voter) (learners, voters []*pb.ConfChangeSingle) {
	change := func(list *[]*pb.ConfChangeSingle, kind pb.ConfChangeType, id uint64) {
		*list = append(*list, &pb.ConfChangeSingle{Type: &kind, NodeId: &id})
	}
	unwanted := func(id uint64) bool {
		return !slices.ContainsFunc(wanted, func(v election.Voter) bool { return v.ID == id })
	}
	for _, v := range wanted {
		if slices.Contains(r.conf.GetLearners(), v.ID) {
			change(&voters, pb.ConfChangeAddNode, v.ID)
		} else if !slices.Contains(r.conf.GetVoters(), v.ID) {
			change(&learners, pb.ConfChangeAddLearnerNode, v.ID)
		}
	}
	for _, m := range r.machine.Members {
		if unwanted(m.ID) && slices.Contains(r.conf.GetLearners(), m.ID) {
			change(&learners, pb.ConfChangeRemoveNode, m.ID)
		} else if unwanted(m.ID) {
			change(&voters, pb.ConfChangeRemoveNode, m.ID)
		}
	}
	return learners, voters
}

func (r *replica) learnersHaveLog() bool {
	all := true
	r.node.WithProgress(func(_ uint64, kind raft.ProgressType, p tracker.Progress) {
		all = all && (kind != raft.ProgressTypeLearner || p.Match >= r.machine.Index)
	})
	return all
}

// applyMembers applies a change of the members. State.Voters changes only when a joint change has ended.
func (r *replica) applyMembers(data []byte) error {
	var change pb.ConfChangeV2
	var members []election.Voter
	if err := proto.Unmarshal(data, &change); err != nil {
		return err
	}
	if len(change.GetContext()) > 0 {
		if err := json.Unmarshal(change.GetContext(), &members); err != nil {
			return err
		}
	}
	r.conf = r.node.ApplyConfChange(&change)
	members = append(members, r.machine.Members...)
	describe := func(ids []uint64) (out []election.Voter) {
		for _, id := range slices.Compact(slices.Sorted(slices.Values(ids))) {
			out = append(out, members[slices.IndexFunc(members, func(v election.Voter) bool { return v.ID == id })])
		}
		return out
	}
	r.machine.Members = describe(slices.Concat(r.conf.GetVoters(), r.conf.GetVotersOutgoing(), r.conf.GetLearners()))
	if len(r.conf.GetVotersOutgoing()) == 0 {
		r.machine.State = r.machine.WithVoters(describe(r.conf.GetVoters()))
	}
	return nil
}

// transfer asks the library to make another voter the leader.
func (r *replica) transfer(to uint64, now time.Time) {
	// An attempt blocks proposals for one election timeout, so one that keeps failing must leave time for them.
	if to != 0 && now.Sub(r.transferredAt) >= 3*electionTicks*tickInterval {
		r.transferredAt = now
		r.node.TransferLeader(to)
	}
}

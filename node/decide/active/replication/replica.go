package replication

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"meridian/node/state/election"
)

const (
	tickInterval                  = 100 * time.Millisecond
	heartbeatTicks, electionTicks = 3, 10
	readInterval                  = time.Second
	// maxMessageSize and maxUncommitted limit the entries in one message, and those that wait for a majority.
	maxMessageSize, maxUncommitted = 1 << 20, 4 << 20
	maxInflight                    = 64
)

// machine is the content of a snapshot.
type machine struct {
	election.State
	// Members lists the voters and the learners.
	Members []election.Voter `json:"members"`
}

// replica is one member of one group. It is not safe for concurrent use.
type replica struct {
	id      uint64
	node    *raft.RawNode
	storage storage
	machine machine
	conf    *pb.ConfState
	senders map[uint64]election.NodeID // of the messages that have arrived

	leader     uint64
	reads      map[uint64]time.Time // when each pending ReadIndex was asked for
	readAt     time.Time
	readIndex  uint64
	leaseUntil time.Time

	changedAt, transferredAt time.Time // when it last proposed other members, and another leader
}

// newID returns a random ID. The library reserves 0 and the highest numbers.
func newID() uint64 { return 1 + rand.Uint64N(1<<53) }

// newReplica starts a replica from its saved state, which may have only an ID and a group.
func newReplica(saved *savedReplica) (*replica, error) {
	r := &replica{id: saved.ID, conf: &pb.ConfState{}, senders: map[uint64]election.NodeID{}, reads: map[uint64]time.Time{}}
	r.machine.Group = saved.Group
	snapshot, err := r.storage.load(saved)
	if err == nil && !raft.IsEmptySnap(snapshot) {
		err = r.restore(snapshot)
	}
	if err != nil {
		return nil, err
	}
	r.node, err = raft.NewRawNode(&raft.Config{
		ID: r.id, Storage: r.storage.log, Applied: r.machine.Index, AsyncStorageWrites: true,
		HeartbeatTick: heartbeatTicks, ElectionTick: electionTicks, CheckQuorum: true, PreVote: true, StepDownOnRemoval: true,
		ReadOnlyOption: raft.ReadOnlySafe, MaxSizePerMsg: maxMessageSize, MaxUncommittedEntriesSize: maxUncommitted,
		MaxInflightMsgs: maxInflight, Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	})
	if err == nil && slices.Equal(r.conf.GetVoters(), []uint64{r.id}) {
		err = r.node.Campaign()
	}
	return r, err
}

// founded returns the saved state of a group whose only voter is self.
func founded(state election.State, self election.Voter) (*savedReplica, error) {
	self.ID = newID()
	state.Group.ID, state.Index, state.Voters = self.ID, 1, []election.Voter{self}
	data, err := json.Marshal(machine{state, state.Voters})
	return &savedReplica{
		Node: self.Node, ID: self.ID, Group: state.Group, HardState: &pb.HardState{Term: new(uint64(1)), Commit: &state.Index},
		Snapshot: &pb.Snapshot{Data: data, Metadata: &pb.SnapshotMetadata{
			Index: &state.Index, Term: new(uint64(1)), ConfState: &pb.ConfState{Voters: []uint64{self.ID}},
		}},
	}, err
}

func (r *replica) restore(s *pb.Snapshot) error {
	r.machine, r.conf = machine{}, s.GetMetadata().GetConfState()
	return json.Unmarshal(s.GetData(), &r.machine)
}

func (r *replica) view() election.Replica {
	return election.Replica{
		ID: r.id, State: r.machine.State, Leader: r.leader == r.id, LeaseUntil: r.leaseUntil, ReadIndex: r.readIndex,
	}
}

// nodeOf returns the node that has a replica, or "".
func (r *replica) nodeOf(id uint64) election.NodeID {
	if i := slices.IndexFunc(r.machine.Members, func(v election.Voter) bool { return v.ID == id }); i >= 0 {
		return r.machine.Members[i].Node
	}
	return r.senders[id]
}

// step handles a message of another replica. It fails if the leader knows that this one has acknowledged
// entries which it lacks, as after the rollback of a virtual machine.
func (r *replica) step(from election.NodeID, m *pb.Message) error {
	if m.GetTo() != r.id {
		return nil
	}
	isCurrent := m.GetTerm() >= r.node.BasicStatus().GetTerm()
	if last, _ := r.storage.log.LastIndex(); m.GetType() == pb.MsgHeartbeat && isCurrent && m.GetCommit() > last {
		return fmt.Errorf("the log ends at %d, but the leader has committed %d to it", last, m.GetCommit())
	}
	r.senders[m.GetFrom()] = from
	_ = r.node.Step(m) // it refuses the responses of removed members, and proposals while there is no leader
	return nil
}

// read asks for a ReadIndex. The request must be unique, also across replicas and restarts.
func (r *replica) read(now time.Time) {
	maps.DeleteFunc(r.reads, func(_ uint64, at time.Time) bool { return now.Sub(at) >= election.Lease })
	if r.leader != 0 && slices.Contains(r.conf.GetVoters(), r.id) {
		key := newID()
		r.reads[key], r.readAt = now, now
		r.node.ReadIndex(binary.BigEndian.AppendUint64(nil, key))
	}
}

// advance does what the library asks for, and returns the messages for other replicas.
func (r *replica) advance(now time.Time) (out []*pb.Message, err error) {
	for out = r.deliver(r.storage.takeDurable()); err == nil && r.node.HasReady(); {
		ready := r.node.Ready()
		for _, s := range ready.ReadStates {
			if at := r.reads[binary.BigEndian.Uint64(s.RequestCtx)].Add(election.Lease); at.After(r.leaseUntil) {
				r.leaseUntil, r.readIndex = at, s.Index
			}
		}
		for _, m := range ready.Messages {
			switch m.GetTo() {
			case raft.LocalAppendThread:
				err = cmp.Or(err, r.append(m))
			case raft.LocalApplyThread:
				err = cmp.Or(err, r.apply(m.GetEntries()))
				out = append(out, r.deliver(m.GetResponses())...)
			default:
				out = append(out, m)
			}
		}
		out = append(out, r.deliver(r.storage.takeDurable())...)
		if ready.SoftState != nil && ready.Lead != r.leader {
			r.leader = ready.Lead
			r.read(now)
		}
	}
	return out, err
}

// deliver steps the messages that are for this replica, and returns the others.
func (r *replica) deliver(all []*pb.Message) (others []*pb.Message) {
	for _, m := range all {
		if m.GetTo() == r.id {
			_ = r.node.Step(m) // see step
		} else {
			others = append(others, m)
		}
	}
	return others
}

func (r *replica) append(m *pb.Message) error {
	if err := r.storage.append(m); err != nil || raft.IsEmptySnap(m.GetSnapshot()) {
		return err
	}
	return r.restore(m.GetSnapshot())
}

// apply runs committed entries, and then replaces them with a snapshot.
func (r *replica) apply(entries []*pb.Entry) (err error) {
	for _, entry := range entries {
		var changes election.Records
		switch {
		case entry.GetType() == pb.EntryConfChangeV2:
			err = r.applyMembers(entry.GetData())
		case len(entry.GetData()) > 0:
			err = json.Unmarshal(entry.GetData(), &changes)
			r.machine.State = r.machine.Apply(changes)
		}
		if r.machine.Index = entry.GetIndex(); err != nil {
			return fmt.Errorf("applying entry %d: %w", entry.GetIndex(), err)
		}
	}
	data, err := json.Marshal(r.machine)
	if err != nil {
		return err
	}
	return r.storage.compact(r.machine.Index, r.conf, data)
}

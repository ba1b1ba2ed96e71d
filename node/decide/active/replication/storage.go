package replication

import (
	"cmp"
	"math"
	"slices"
	"sync/atomic"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"meridian/node/state/election"
)

const (
	// keptEntries is the number of applied entries that stay in memory for replicas that are a little behind.
	keptEntries = 32
	// maxWaiting limits the responses to other replicas that wait for a hung disk. The library repeats lost messages.
	maxWaiting = 256
)

// savedReplica is the content of the state file. The whole file is rewritten for each change, because it is small
// and changes only when a profile moves.
type savedReplica struct {
	Node      election.NodeID `json:"node"`
	ID        uint64          `json:"id"`
	Group     election.Group  `json:"group"`
	HardState *pb.HardState   `json:"hardState"`
	Snapshot  *pb.Snapshot    `json:"snapshot"`
	Entries   []*pb.Entry     `json:"entries"` // after the snapshot
}

// storage holds the log in memory, and the responses that must wait until it is on the disk.
type storage struct {
	log          *raft.MemoryStorage
	version      uint64 // counts the changes of the log
	savedVersion atomic.Uint64
	waiting      []response
}

type response struct {
	message *pb.Message
	version uint64
}

func (s *storage) load(saved *savedReplica) (*pb.Snapshot, error) {
	s.log, s.version = raft.NewMemoryStorage(), 1
	if raft.IsEmptySnap(saved.Snapshot) && saved.HardState == nil {
		return nil, nil
	}
	var err error
	if !raft.IsEmptySnap(saved.Snapshot) {
		err = s.log.ApplySnapshot(saved.Snapshot)
	}
	return saved.Snapshot, cmp.Or(err, s.log.Append(saved.Entries), s.log.SetHardState(saved.HardState))
}

// append applies a MsgStorageAppend.
func (s *storage) append(m *pb.Message) (err error) {
	hardState := &pb.HardState{Term: m.Term, Vote: m.Vote, Commit: m.Commit}
	if !raft.IsEmptySnap(m.GetSnapshot()) {
		s.version, err = s.version+1, s.log.ApplySnapshot(m.GetSnapshot())
	}
	if len(m.GetEntries()) > 0 {
		s.version, err = s.version+1, cmp.Or(err, s.log.Append(m.GetEntries()))
	}
	if !raft.IsEmptyHardState(hardState) {
		s.version, err = s.version+1, cmp.Or(err, s.log.SetHardState(hardState))
	}
	for _, r := range m.GetResponses() {
		if r.GetFrom() == raft.LocalAppendThread || r.GetFrom() == r.GetTo() || len(s.waiting) < maxWaiting {
			s.waiting = append(s.waiting, response{r, s.version})
		}
	}
	return err
}

// takeDurable returns the responses whose changes are on the disk.
func (s *storage) takeDurable() (out []*pb.Message) {
	for len(out) < len(s.waiting) && s.waiting[len(out)].version <= s.savedVersion.Load() {
		out = append(out, s.waiting[len(out)].message)
	}
	s.waiting = slices.Delete(s.waiting, 0, len(out))
	return out
}

// compact takes a snapshot. It always lists the present members, because a new one ignores a snapshot without itself.
func (s *storage) compact(index uint64, conf *pb.ConfState, data []byte) error {
	if _, err := s.log.CreateSnapshot(index, conf, data); err != nil {
		return err
	}
	if first, _ := s.log.FirstIndex(); index > first+keptEntries {
		return s.log.Compact(index - keptEntries)
	}
	return nil
}

// saved returns the state to write to the disk.
func (r *replica) saved(node election.NodeID) (_ *savedReplica, err error) {
	out, log := &savedReplica{Node: node, ID: r.id, Group: r.machine.Group}, r.storage.log
	out.HardState, _, _ = log.InitialState()
	out.Snapshot, _ = log.Snapshot()
	if last, _ := log.LastIndex(); last > out.Snapshot.GetMetadata().GetIndex() {
		out.Entries, err = log.Entries(out.Snapshot.GetMetadata().GetIndex()+1, last+1, math.MaxUint64)
	}
	return out, err
}

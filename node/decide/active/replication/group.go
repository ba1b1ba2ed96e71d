package replication

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"sync"
	"time"

	"meridian/internal/panics"
	"meridian/internal/storage/store"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members/rpc"
	"meridian/node/base/statefile"
	"meridian/node/state/election"
)

const (
	stateFile = "active-log"
	// reservedSize and four times the size of the snapshot are reserved on the disk, so that a full disk does not
	// prevent a failover.
	reservedSize = 32 << 10
)

// Options configures a Group. All fields are required.
type Options struct {
	Self    election.Member
	Send    rpc.Transport
	Calls   rpc.Registry
	State   *statefile.Dir
	Tasks   *lifecycle.Group
	Logger  *slog.Logger
	Changed func() // called when the State or the leader has changed, or a lease has begun; must not block
}

// Group is this node's part in the Raft group. It is safe for concurrent use.
type Group struct {
	opts  Options
	saved chan struct{} // signals that a save has ended

	mu      sync.Mutex
	replica *replica           // nil if there is none
	stop    context.CancelFunc // ends the ticks; nil while the replica is not running
	saving  uint64             // the version of the log that was last handed to the disk
	outbox  map[election.NodeID]*outbox
}

// New returns a Group and registers its call. It is idle until Follow names a group.
func New(o Options) *Group {
	g := &Group{opts: o, saved: make(chan struct{}, 1), outbox: map[election.NodeID]*outbox{}}
	callRaft.Handle(o.Calls, g.serve)
	return g
}

// Restore loads the log. An older generation of the file is useless, because the replica must not forget a vote.
func (g *Group) Restore() {
	var saved savedReplica
	var loaded *replica
	g.opts.State.Restore(stateFile, "this node votes again once the others have admitted it", func(file store.Generation) error {
		err := json.Unmarshal(file.Data, &saved)
		if err == nil && !file.Previous && saved.Node == g.opts.Self.ID {
			loaded, err = newReplica(&saved)
		}
		return err
	})
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.replica = loaded; loaded != nil {
		g.saving = loaded.storage.version
		loaded.storage.savedVersion.Store(g.saving)
	}
}

// Replica returns the state of this node's replica, which is zero if there is none.
func (g *Group) Replica() election.Replica {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.replica == nil {
		return election.Replica{}
	}
	return g.replica.view()
}

// Follow founds, joins or leaves a group, and changes its members.
func (g *Group) Follow(m election.Membership) {
	g.update(func(now time.Time) (err error) {
		if m.Group == (election.Group{}) && m.Found == nil {
			g.pause()
			return nil
		}
		saved := &savedReplica{ID: newID(), Group: m.Group}
		if m.Found != nil {
			g.opts.Logger.Info("voting group founded", "generation", m.Found.Group.Generation)
			saved, err = founded(*m.Found, election.Voter{Node: g.opts.Self.ID, Location: g.opts.Self.Location})
		}
		if err == nil && (g.replica == nil || g.replica.machine.Group != saved.Group) {
			g.replica, err = newReplica(saved)
			g.saving = 0
		}
		if err != nil {
			return err
		}
		g.resume()
		g.replica.transfer(m.Successor, now)
		return g.replica.reconfigure(m.Voters, now)
	})
}

func (g *Group) pause() {
	if g.stop != nil {
		g.stop()
		g.stop = nil
	}
}

func (g *Group) resume() {
	if g.stop != nil {
		return
	}
	ctx, stop := context.WithCancel(g.opts.Tasks.Context())
	g.stop = stop
	g.opts.Tasks.Go(func() {
		for ticks := time.Tick(tickInterval); ctx.Err() == nil; {
			select {
			case <-ticks:
				g.withReplica(func(r *replica, now time.Time) error {
					if r.node.Tick(); now.Sub(r.readAt) >= readInterval {
						r.read(now)
					}
					return nil
				})
			case <-g.saved:
				g.withReplica(func(*replica, time.Time) error { return nil })
			case <-ctx.Done():
			}
		}
	})
}

// Propose asks a voter, which may be this node, to commit changes. They can be lost without an error.
func (g *Group) Propose(voter election.NodeID, changes election.Records) {
	data, _ := json.Marshal(changes) // a Record has only strings and numbers
	g.update(func(time.Time) error {
		if voter != g.opts.Self.ID {
			g.enqueue(voter, packet{Proposals: [][]byte{data}})
		} else if g.stop != nil {
			_ = g.replica.node.Propose(data)
		}
		return nil
	})
}

// withReplica is like update, but does nothing unless the replica is running.
func (g *Group) withReplica(change func(*replica, time.Time) error) {
	g.update(func(now time.Time) error {
		if g.stop == nil {
			return nil
		}
		return change(g.replica, now)
	})
}

// update changes the Group under its lock, and then sends and saves what follows from that.
func (g *Group) update(change func(time.Time) error) {
	g.locked(change)
	g.flush()
}

// locked is like update, but leaves the messages in the outbox. After an error the replica is dropped, so that
// the next call of Follow starts one with a new ID.
func (g *Group) locked(change func(time.Time) error) {
	g.mu.Lock()
	now := time.Now()
	before := g.summary(now)
	if err := g.advance(change, now); err != nil {
		g.opts.Logger.Error("voting log discarded", "error", err)
		g.pause()
		g.replica = nil
	}
	changed := g.summary(now) != before
	g.mu.Unlock()
	if changed {
		g.opts.Changed()
	}
}

type summary struct {
	id, index, leader uint64
	leased            bool
}

func (g *Group) summary(now time.Time) (s summary) {
	if r := g.replica; r != nil {
		s = summary{r.id, r.machine.Index, r.leader, now.Before(r.leaseUntil)}
	}
	return s
}

func (g *Group) advance(change func(time.Time) error, now time.Time) (err error) {
	defer func() {
		if value := recover(); value != nil { // the library panics if a log is inconsistent
			err = errors.Join(err, panics.Error("raft panicked", value))
		}
	}()
	if err := change(now); err != nil || g.stop == nil {
		return err
	}
	out, err := g.replica.advance(now)
	g.send(out)
	return errors.Join(err, g.save())
}

// save starts to write the log if it has changed.
func (g *Group) save() error {
	r := g.replica
	version := r.storage.version
	if version == g.saving {
		return nil
	}
	saved, err := r.saved(g.opts.Self.ID)
	if err != nil {
		return err
	}
	g.saving = version
	g.opts.State.StartSave(stateFile, saved, reservedSize+4*len(saved.Snapshot.GetData()), func() {
		r.storage.savedVersion.Store(version)
		lifecycle.Signal(g.saved)
	})
	return nil
}

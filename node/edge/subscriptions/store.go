package subscriptions

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/gateway/policy/subscription"
	"meridian/node/current"
	"meridian/node/delivery"
	"meridian/node/members"
	"meridian/node/replica"
)

// Max is the maximum number of subscriptions. Every change saves all of them to disk, and
// a starting node verifies the signature of each.
const Max = 10_000

// Options are the parameters of New. All are required.
type Options struct {
	Node    string // name of this node
	Tables  *replica.Set
	Members Members
	Serving func() (*current.Live, error)

	// Deliver pushes a change to the other nodes.
	Deliver func(kind cluster.Kind, messages [][]byte, change api.Change, durable bool) (*delivery.Change, error)
}

// Members stores records and shares them with the other nodes.
type Members interface {
	Prepare(file string, l members.Ledger, bypass []string, drafts ...members.Draft) error
	Store(kind cluster.Kind) error
	Broadcast(kind cluster.Kind, messages ...[]byte)
}

// Store manages the subscriptions of a service. It implements admin.SubscriptionSource.
type Store struct {
	opts Options
	// writer identifies this process in version vectors. The node's ID would not do,
	// because a node that is restored from a backup would use its versions again.
	writer string

	editMu   sync.Mutex // serializes this node's edits
	reloadMu sync.Mutex // keeps an older snapshot from replacing a newer one
	snapshot atomic.Pointer[snapshot]
}

// snapshot holds the subscriptions that are not deleted.
type snapshot struct {
	revision uint64                       // of the ledger
	all      []*subscription.Subscription // sorted by name
	index    *subscription.Index
}

// New returns a Store with the subscriptions in o.Tables.
func New(o Options) *Store {
	st := &Store{opts: o, writer: rand.Text()[:10]}
	st.Reload()
	return st
}

// Index returns the current subscriptions by key.
func (st *Store) Index() *subscription.Index { return st.snapshot.Load().index }

// Reload rebuilds the index if the replicated records have changed.
func (st *Store) Reload() {
	st.reloadMu.Lock()
	defer st.reloadMu.Unlock()
	next := &snapshot{revision: st.opts.Tables.Subscriptions.Revision()}
	if last := st.snapshot.Load(); last != nil && last.revision == next.revision {
		return
	}
	for entries := st.opts.Tables.Subscriptions.Entries(); len(entries) > 0; {
		n := 1
		for n < len(entries) && entries[n].Record.Key == entries[0].Record.Key {
			n++
		}
		if s := merge(entries[:n]); !s.Deleted {
			next.all = append(next.all, s)
		}
		entries = entries[n:]
	}
	next.index = subscription.NewIndex(next.all)
	st.snapshot.Store(next)
}

func merge(entries []cluster.Entry[*subscription.Subscription]) *subscription.Subscription {
	versions := make([]*subscription.Subscription, len(entries))
	for i := range entries {
		versions[i] = entries[i].Value
	}
	return subscription.Merge(versions)
}

// find returns a copy of a subscription. It is marked as deleted if it does not exist.
func (st *Store) find(name string) subscription.Subscription {
	if entries := st.opts.Tables.Subscriptions.Of(name); len(entries) > 0 {
		return *merge(entries)
	}
	return subscription.Subscription{Name: name, Deleted: true}
}

// editFunc changes a copy of a subscription, and may describe that in change.
type editFunc func(s *subscription.Subscription, change *api.Change) error

// commit edits a subscription, stores it and waits for the other nodes.
func (st *Store) commit(ctx context.Context, name string, t api.Terms, edit editFunc) (api.Change, error) {
	change := api.Change{
		Kind: "subscription", Object: "subscription/" + name, At: time.Now().UTC(), By: t.By, Reason: t.Reason,
		Node: st.opts.Node, Wait: t.Wait, DryRun: t.DryRun, Reached: true,
	}
	message, err := st.write(name, t.Bypass, &change, edit)
	if err != nil || t.DryRun {
		return change, err
	}
	st.opts.Members.Broadcast(replica.KindSubscription, message) // first, so that a slow disk does not delay a revocation
	durable := st.opts.Members.Store(replica.KindSubscription) == nil
	delivered, err := st.opts.Deliver(replica.KindSubscription, [][]byte{message}, change, durable)
	if err != nil {
		return change, err
	}
	return delivered.Await(ctx, t.Wait, t.Timeout), nil
}

// write applies an edit on this node and returns the record for the others.
func (st *Store) write(name string, bypass []string, change *api.Change, edit editFunc) (message []byte, err error) {
	st.editMu.Lock()
	defer st.editMu.Unlock()
	st.Reload()
	s := st.find(name)
	if err := edit(&s, change); err != nil {
		return nil, err
	}
	if err := s.Validate(); err != nil {
		return nil, api.Errorf(api.Invalid, "%v", err)
	}
	s.Version = s.Version.Next(st.writer)
	body, err := json.Marshal(s)
	if err != nil || change.DryRun {
		return nil, err
	}
	tables := st.opts.Tables
	draft := members.Draft{Key: name, Version: tables.Next(), Body: body}
	if err := st.opts.Members.Prepare(replica.SubscriptionFile, tables.Subscriptions, bypass, draft); err != nil {
		return nil, err
	}
	if message, _, err = tables.Subscriptions.Write(tables.Self, name, draft.Version, body); err != nil {
		return nil, fmt.Errorf("writing subscription %s: %w", name, err)
	}
	st.Reload()
	change.ID = fmt.Sprintf("subscription-%s-%d", st.writer, draft.Version.Minor)
	return message, nil
}

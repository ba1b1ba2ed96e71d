package subscriptions

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"sync"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/gateway/policy/subscription"
	"meridian/node/base/replica"
	"meridian/node/state/snapshot"
)

// Max is the maximum number of subscriptions. Every node keeps all of them in memory.
const Max = 200_000

// Options are the parameters of New. All are required.
type Options struct {
	Node    string // name of this node
	Records *replica.Set
	Serving func() (*snapshot.Live, error)
}

// Store manages the subscriptions of a service. It implements admin.SubscriptionSource.
type Store struct {
	opts Options
	// writer identifies this process in version vectors. The node's ID would not do,
	// because a node that is restored from a backup would use its versions again.
	writer string

	table       *replica.Table[*subscription.Subscription]
	index       *subscription.Index
	changedKeys func() []string
	editMu      sync.Mutex // serializes this node's edits
	reloadMu    sync.Mutex // keeps an older version from replacing a newer one in the index
}

// New declares the table of subscriptions and returns its Store.
func New(o Options) *Store {
	st := &Store{opts: o, writer: newWriter(), table: declare(o.Records), index: subscription.NewIndex(nil)}
	st.changedKeys = st.table.Ledger.Track()
	st.table.Any.Watch(replica.Watcher{Changed: st.reload})
	st.reload()
	return st
}

func newWriter() string { return rand.Text()[:10] }

// Index returns the subscriptions by key.
func (st *Store) Index() *subscription.Index { return st.index }

// reload updates the index with the records that have changed.
func (st *Store) reload() {
	st.reloadMu.Lock()
	defer st.reloadMu.Unlock()
	for _, name := range st.changedKeys() {
		st.index.Put(st.current(name))
	}
}

// current returns a subscription, which must not be modified. It is marked as deleted if it
// does not exist.
func (st *Store) current(name string) *subscription.Subscription {
	var versions []*subscription.Subscription
	for _, e := range st.table.Of(name) {
		versions = append(versions, e.Value)
	}
	if len(versions) > 0 {
		return subscription.Merge(versions)
	}
	return &subscription.Subscription{Name: name, Deleted: true}
}

// editFunc changes a copy of a subscription, and may describe that in change.
type editFunc func(s *subscription.Subscription, change *api.Change) error

// commit edits a subscription, stores it and waits for the other nodes.
func (st *Store) commit(ctx context.Context, name string, t api.ChangeOptions, edit editFunc) (api.Change, error) {
	change := t.NewChange("subscription", "subscription/"+name, st.opts.Node)
	delivered, err := st.write(ctx, name, t.Bypass, &change, edit)
	if delivered == nil {
		return change, err
	}
	return delivered.Await(ctx, t.Wait, t.Timeout), nil
}

// write commits an edit. The result is nil for a dry run.
func (st *Store) write(ctx context.Context, name string, bypass []string, change *api.Change, edit editFunc) (*replica.Change, error) {
	st.editMu.Lock()
	defer st.editMu.Unlock()
	st.reload()
	s := *st.current(name)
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
	draft := cluster.Draft{Key: name, Version: st.table.Any.NextVersion(), Body: body}
	change.ID = fmt.Sprintf("subscription-%s-%d", st.writer, draft.Version.Minor)
	return st.table.Any.Commit(ctx, replica.Batch{Drafts: []cluster.Draft{draft}, Bypass: bypass, Change: change})
}

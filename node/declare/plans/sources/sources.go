package sources

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"meridian/cluster"
	"meridian/configs"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members/rpc"
	"meridian/node/base/statefile"
	"meridian/node/declare/plans/merge"
)

// File is the state file that holds the List.
const File = "sources"

const (
	// The oldest sources are forgotten beyond these limits.
	maxSize, maxSources, maxWhole = 3 * configs.MaxBundle, 10_000, 16
	// maxReply is the size of documents from which a reply leaves the others to the next call.
	maxReply = 1 << 20

	syncInterval, syncPause, syncTimeout = 30 * time.Second, 250 * time.Millisecond, 5 * time.Second

	// recordTime is how long a busy primary may take to activate a plan that it has published.
	recordTime = 2 * time.Second

	callSources rpc.Method[request, List] = "plan.sources"
)

// Source is the latest document of a writer.
type Source struct {
	Name     string `json:"name"`
	Node     string `json:"node,omitempty"`     // the node whose service document it is
	Exported bool   `json:"exported,omitempty"` // it began as a copy of a plan
	// Objects lists the objects of a team's file in sorted order, and is empty for any other. Many such files have the same name.
	Objects []string `json:"objects,omitempty"`
	// Unapplied is true if it is only what a node's file contained when the node became the primary.
	Unapplied bool `json:"unapplied,omitempty"`

	Seq      uint64          `json:"seq"` // of the active plan after it was applied
	Hash     string          `json:"hash"`
	Document *merge.Document `json:"document,omitempty"`
}

// NodePrefix begins the name by which a request refers to a node's service document.
const NodePrefix = "node:"

// Is reports whether two documents come from the same writer.
func (s *Source) Is(o *Source) bool {
	if s.Node != "" || o.Node != "" {
		return s.Node == o.Node
	}
	if slices.ContainsFunc(s.Objects, isProfile) && slices.ContainsFunc(o.Objects, isProfile) {
		return s.Name == o.Name && s.SharesProfile(o) // two teams may well share a backend
	}
	return s.Name == o.Name && s.Overlaps(o)
}

// SharesProfile reports whether two files of teams have a profile in common.
func (s *Source) SharesProfile(o *Source) bool {
	return slices.ContainsFunc(s.Objects, func(object string) bool { return isProfile(object) && o.lists(object) })
}

func isProfile(object string) bool { return strings.HasPrefix(object, "profile/") }

// Overlaps reports whether two documents are both whole, or have an object other than a file in common.
func (s *Source) Overlaps(o *Source) bool {
	isShared := func(object string) bool { return !strings.HasPrefix(object, "file/") && o.lists(object) }
	return len(s.Objects)+len(o.Objects) == 0 || slices.ContainsFunc(s.Objects, isShared)
}

// IsPartOf reports whether s is the file of a team, and another has all of its objects.
func (s *Source) IsPartOf(o *Source) bool {
	return len(s.Objects) > 0 && !slices.ContainsFunc(s.Objects, func(name string) bool { return !o.lists(name) })
}

func (s *Source) lists(object string) bool {
	_, found := slices.BinarySearch(s.Objects, object)
	return found
}

// List holds the sources, the latest first. It is never modified.
type List struct {
	Revision string    `json:"revision"`
	Sources  []*Source `json:"sources"`
}

// Find returns the first source that meets a condition, or nil.
func (l *List) Find(meets func(*Source) bool) *Source {
	if i := slices.IndexFunc(l.Sources, meets); i >= 0 {
		return l.Sources[i]
	}
	return nil
}

// UpTo leaves out the documents that were applied after a plan, because a node can lose or refuse the later plans.
func (l *List) UpTo(seq uint64) *List {
	return &List{Sources: slices.DeleteFunc(slices.Clone(l.Sources), func(s *Source) bool { return s.Seq > seq })}
}

// With returns the list after a document has been applied. A team's file also replaces those that it contains
// entirely, because they were renamed or joined.
func (l *List) With(s *Source) *List {
	out, size, whole := &List{Revision: rand.Text()}, 0, map[bool]int{}
	for _, o := range append([]*Source{s}, l.Sources...) {
		if o != s && (o.Is(s) || o.IsPartOf(s)) {
			continue
		}
		if len(o.Objects) == 0 && o.Node == "" {
			if whole[o.Exported]++; whole[o.Exported] > maxWhole {
				continue
			}
		}
		if size += len(o.Document.JSON); size <= maxSize && len(out.Sources) < maxSources {
			out.Sources = append(out.Sources, o)
		}
	}
	return out
}

// Options are the parameters of New. All are required.
type Options struct {
	State *statefile.Dir
	Group *lifecycle.Group
	Calls rpc.Registry
	Send  rpc.Transport
	// Primary returns the node to copy from, or "" if that is this one or is down. seq is that of the active plan.
	Primary func() (id cluster.NodeID, seq uint64)
}

// Store holds a node's List. It is safe for concurrent use.
type Store struct {
	o    Options
	list atomic.Pointer[List]
	wake chan struct{}

	saving sync.Mutex
	saved  *List
}

// New returns a Store with the saved list, and registers its call.
func New(o Options) *Store {
	st := &Store{o: o, wake: make(chan struct{}, 1), saved: &List{}}
	o.State.Restore(File, "the next document of each source is compared with the plan history", statefile.JSON(st.saved))
	st.list.Store(st.saved)
	callSources.Handle(o.Calls, st.serve)
	o.Group.OnStop("plan sources on disk", func(context.Context) error {
		st.save()
		return nil
	})
	return st
}

// Start saves and copies the list until the node stops.
func (st *Store) Start() {
	st.o.Group.Every("plan sources timer", syncInterval, st.Wake)
	st.o.Group.OnSignal("plan sources", st.wake, syncPause, func() {
		st.Sync(st.o.Group.Context())
		st.save()
	})
	st.Wake()
}

// Wake says that the list may have changed, here or at the primary.
func (st *Store) Wake() { lifecycle.Signal(st.wake) }

// FollowPlan says that this node has applied a plan of the primary. It asks twice, because the primary
// records the source only after it has activated the plan itself.
func (st *Store) FollowPlan() {
	st.Wake()
	time.AfterFunc(recordTime, st.Wake)
}

// List returns the present list.
func (st *Store) List() *List { return st.list.Load() }

// Record remembers a document that has been applied. Calls must not overlap.
func (st *Store) Record(s *Source) {
	if old := st.List().Find(s.Is); old == nil || old.Hash != s.Hash || old.Unapplied != s.Unapplied || old.Seq > s.Seq {
		st.list.Store(st.List().With(s))
		st.Wake()
	}
}

func (st *Store) save() {
	st.saving.Lock()
	defer st.saving.Unlock()
	if l := st.List(); l != st.saved {
		st.saved = l
		st.o.State.StartSave(File, l, 0, func() {})
	}
}

type request struct {
	Revision string   `json:"revision"`
	Has      []string `json:"has,omitempty"` // the hashes of the documents that the caller has
}

// serve leaves out the sources if the caller is up to date, and the documents that it has.
func (st *Store) serve(_ context.Context, _ cluster.NodeID, r request) (List, error) {
	l, size := st.List(), 0
	out := List{Revision: l.Revision}
	if r.Revision == l.Revision {
		return out, nil
	}
	slices.Sort(r.Has)
	for _, s := range l.Sources {
		s := *s
		if _, has := slices.BinarySearch(r.Has, s.Hash); has || size > 0 && size+len(s.Document.JSON) > maxReply {
			s.Document = nil
		} else {
			size += len(s.Document.JSON)
		}
		out.Sources = append(out.Sources, &s)
	}
	return out, nil
}

// Sync copies the primary's list, unless that is ahead of this node's plan. A failure leaves the list as it is.
func (st *Store) Sync(ctx context.Context) {
	primary, seq := st.o.Primary()
	if primary == "" {
		return
	}
	own := st.List()
	theirs, err := st.fetch(ctx, primary, own)
	if err == nil && theirs.Revision != own.Revision && len(theirs.UpTo(seq).Sources) == len(theirs.Sources) {
		st.list.CompareAndSwap(own, theirs)
	}
}

func (st *Store) fetch(ctx context.Context, primary cluster.NodeID, own *List) (*List, error) {
	documents, r := map[string]*merge.Document{}, request{Revision: own.Revision}
	for _, s := range own.Sources {
		documents[s.Hash] = s.Document
	}
	for range 1 + 2*maxSize/maxReply {
		r.Has = slices.Collect(maps.Keys(documents))
		reply, err := callSources.Call(ctx, rpc.WithTimeout(st.o.Send, syncTimeout), primary, r)
		if err != nil {
			return nil, err
		}
		for _, s := range reply.Sources {
			if s.Document = cmp.Or(s.Document, documents[s.Hash]); s.Document != nil {
				documents[s.Hash] = s.Document
			}
		}
		if reply.Find(func(s *Source) bool { return s.Document == nil }) == nil {
			return &reply, nil
		}
	}
	return nil, fmt.Errorf("the sources of node %s keep changing", primary)
}

package replica

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/storage/secret"
)

// The kinds of replicated records.
const (
	KindPlan     cluster.Kind = "plan"     // which plan is the newest: its head
	KindIntent   cluster.Kind = "intent"   // operators' orders
	KindRegistry cluster.Kind = "registry" // which nodes exist
	KindRow      cluster.Kind = "row"      // what each prober sees
	KindReport   cluster.Kind = "report"   // what each node serves and counts
	KindSecret   cluster.Kind = "secret"   // secrets and tokens

	KindChallenge   cluster.Kind = "challenge"   // TXT records that live for a while
	KindCertificate cluster.Kind = "certificate" // certificates that the service orders, with their keys
	KindNotice      cluster.Kind = "notice"      // the notification record
)

// Set holds the records that this node shares with the others. Without a
// cluster it holds the same records, only its own.
type Set struct {
	label    string
	Self     *cluster.Identity
	boot     atomic.Uint64 // greater than in any earlier run of this node that is known here
	n        atomic.Uint64
	lives    atomic.Uint32 // times that boot was raised since the start
	Plans    *cluster.Ledger[Head]
	Orders   *cluster.Ledger[intent.Value]
	Registry *cluster.Ledger[enrolment]
	Rows     *cluster.Ledger[rowBody]
	Reports  *cluster.Ledger[Report]
	Secrets  *cluster.Ledger[Sealed]

	Challenges   *cluster.Ledger[Challenge]
	Certificates *cluster.Ledger[secret.Secret]
	Notices      *cluster.Ledger[Notices]

	Forgets atomic.Pointer[time.Time]                          // until then unreachable nodes are forgotten that may be; nil: none is
	removed atomic.Pointer[map[cluster.NodeID]cluster.Version] // registrations of nodes that were scaled away

	Fork atomic.Pointer[Head] // the lesser of two plans with one version; nil: there was none

	mu   sync.Mutex
	pins map[cluster.NodeID]bool // nodes that a plan lists; nil: every node is trusted
}

// rowBody is an encoded healthprobe.Row with the version of its record.
type rowBody struct {
	Version cluster.Version
	Data    []byte
}

// enrolment is a node's registration with the version of its record.
type enrolment struct {
	intent.Node
	version cluster.Version
}

// unrenewedTime is how long the registration of a node that announced that it leaves
// is kept, and how long observations are that nobody renews.
const unrenewedTime = 24 * time.Hour

// Lifetime is how long a registration is kept. A node that is merely
// unreachable stays registered for ever, unless it has declared when to forget it.
func (e enrolment) Lifetime() time.Duration {
	if e.State == intent.Active {
		return e.ForgetAfter + e.Renewal()
	}
	return unrenewedTime
}

// Renewal is the age at which a node writes its registration again, so that it does
// not expire; 0: it need not.
func (e enrolment) Renewal() time.Duration { return e.ForgetAfter / 4 }

// lifetime is how long a registration is kept here now: that of an active node for
// ever while this one may be what is cut off.
func (r *Set) lifetime(e enrolment) time.Duration {
	if cluster.NodeID(e.ID) != r.Id() && r.isRemoved(e) {
		return time.Nanosecond
	}
	if until := r.Forgets.Load(); e.State == intent.Active && (until == nil || time.Now().After(*until)) {
		return 0
	}
	return e.Lifetime()
}

// New makes a Set without records.
func New(label string, self *cluster.Identity, boot uint64, pinned bool) *Set {
	r := &Set{label: label, Self: self}
	r.boot.Store(boot)
	if pinned {
		r.pins = map[cluster.NodeID]bool{self.ID(): true}
	}
	r.Plans = cluster.NewLedger(label, cluster.RecordType[Head]{
		Kind: KindPlan, Parse: parseHead, Displaces: r.Newer, Trusted: r.Trusted, MaxKeys: 1, MaxPerKey: 1,
	})
	r.Orders = cluster.NewLedger(label, cluster.RecordType[intent.Value]{
		Kind: KindIntent, Parse: parseValue, Displaces: intent.Value.Displaces, Trusted: r.Trusted, MaxBytes: maxIntent,
	})
	r.Registry = cluster.NewLedger(label, cluster.RecordType[enrolment]{
		Kind: KindRegistry, Parse: parseNode, Displaces: func(a, b enrolment) bool { return b.version.Less(a.version) },
		Trusted: r.Trusted, Lifetime: r.lifetime, MaxKeys: maxNodes, MaxPerKey: 1,
	})
	r.Rows = cluster.NewLedger(label, cluster.RecordType[rowBody]{
		Kind: KindRow, Parse: parseRow, Displaces: func(a, b rowBody) bool { return b.Version.Less(a.Version) },
		Trusted: r.Trusted, Lifetime: func(rowBody) time.Duration { return unrenewedTime }, MaxKeys: maxRows, MaxPerKey: 1,
	})
	r.Reports = cluster.NewLedger(label, cluster.RecordType[Report]{
		Kind: KindReport, Parse: parseReport, Displaces: func(a, b Report) bool { return b.version.Less(a.version) },
		Trusted: r.Trusted, Lifetime: func(Report) time.Duration { return unrenewedTime }, MaxKeys: maxNodes, MaxPerKey: 1,
	})
	r.Secrets = cluster.NewLedger(label, cluster.RecordType[Sealed]{
		Kind: KindSecret, Parse: parseSealed, Displaces: Sealed.displaces, Trusted: r.Trusted, MaxKeys: maxSecrets, MaxPerKey: 1,
	})
	r.Challenges = cluster.NewLedger(label, cluster.RecordType[Challenge]{
		Kind: KindChallenge, Parse: parseChallenge, Displaces: Challenge.displaces, Trusted: r.Trusted,
		Lifetime: Challenge.Lifetime, MaxKeys: MaxChallenges, MaxPerKey: 1,
	})
	r.Certificates = cluster.NewLedger(label, cluster.RecordType[secret.Secret]{
		Kind: KindCertificate, Parse: parseCertificate, Displaces: secret.Secret.Displaces, Trusted: r.Trusted, MaxKeys: maxSecrets, MaxPerKey: 1,
	})
	r.Notices = cluster.NewLedger(label, cluster.RecordType[Notices]{
		Kind: KindNotice, Parse: parseNotices, Displaces: Notices.displaces, Trusted: r.Trusted, MaxKeys: 1, MaxPerKey: 1,
	})
	return r
}

// Limits on the records of one service.
const (
	maxNodes = 512
	maxRows  = 8 * maxNodes

	maxSecrets = 4096
	maxIntent  = 8 << 20 // bytes: each switch writes all of it to disk
)

// Id returns the id of this node.
func (r *Set) Id() cluster.NodeID { return r.Self.ID() }

// Next returns a version greater than all before it.
func (r *Set) Next() cluster.Version {
	return cluster.Version{Major: r.boot.Load(), Minor: r.n.Add(1)}
}

// maxLives is how often this node raises its boot number to replace records of
// its earlier runs. If greater ones still appear, another node is running with
// the same identity.
const maxLives = 8

// Outlive makes the versions of all records written from now on greater than
// those of this node's own records under a key. It reports whether they were
// not: the clock has been set back since those records were written.
func Outlive[V any](r *Set, l *cluster.Ledger[V], key string) (earlier bool) {
	for _, e := range l.Of(key) {
		for was := r.boot.Load(); e.Record.Version.Major > was && !r.Cloned(); was = r.boot.Load() {
			if r.boot.CompareAndSwap(was, e.Record.Version.Major+1) {
				r.lives.Add(1)
				earlier = true
			}
		}
	}
	return earlier
}

// Cloned reports whether another node writes under this one's identity.
func (r *Set) Cloned() bool { return r.lives.Load() >= maxLives }

// WriteOwn writes one of this node's own records, replacing any from an earlier
// run. It reports whether a record from an earlier run had the greater version.
func WriteOwn[V any](r *Set, l *cluster.Ledger[V], key string, body []byte) (message []byte, earlier bool, err error) {
	v := r.Next()
	message, _, err = l.Write(r.Self, key, v, body)
	if errors.Is(err, cluster.ErrSuperseded) {
		if earlier = Outlive(r, l, key); r.boot.Load() > v.Major {
			message, _, err = l.Write(r.Self, key, r.Next(), body)
		}
	}
	return message, earlier, err
}

// States lists all ledgers by kind.
func (r *Set) States() map[cluster.Kind]cluster.State {
	return map[cluster.Kind]cluster.State{
		KindPlan: r.Plans, KindIntent: r.Orders, KindRegistry: r.Registry, KindRow: r.Rows, KindReport: r.Reports,
		KindSecret: r.Secrets, KindChallenge: r.Challenges, KindCertificate: r.Certificates, KindNotice: r.Notices,
	}
}

// Trusted returns why an author's records and streams are not accepted; nil:
// they are.
func (r *Set) Trusted(key ed25519.PublicKey) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.pins != nil && !r.pins[cluster.IDOf(key)] {
		return errors.New("its key is not among the plan's nodeKeys")
	}
	return nil
}

// Pin replaces the nodes that a pinned node trusts; it always trusts itself.
// Records of nodes that are no longer trusted are dropped.
//
// It reports whether the trusted nodes have changed.
func (r *Set) Pin(ids []cluster.NodeID) bool {
	r.mu.Lock()
	if r.pins == nil {
		r.mu.Unlock()
		return false
	}
	next := map[cluster.NodeID]bool{r.Id(): true}
	for _, id := range ids {
		next[id] = true
	}
	same := maps.Equal(next, r.pins)
	r.pins = next
	r.mu.Unlock()
	if same {
		return false
	}
	r.Plans.Recheck()
	r.Orders.Recheck()
	r.Registry.Recheck()
	r.Rows.Recheck()
	r.Reports.Recheck()
	r.Secrets.Recheck()
	r.Challenges.Recheck()
	r.Certificates.Recheck()
	r.Notices.Recheck()
	return true
}

// own refuses a record that an author has written about another node.
func own(r cluster.Record) error {
	if id, _, _ := CutPart(r.Key); id != string(cluster.IDOf(r.Author)) {
		return fmt.Errorf("record %s/%s: written by node %s: want its own", r.Kind, r.Key, cluster.IDOf(r.Author))
	}
	return nil
}

func parseRow(r cluster.Record) (rowBody, error) {
	return rowBody{Version: r.Version, Data: slices.Clone(r.Body)}, own(r)
}

func parseNode(r cluster.Record) (enrolment, error) {
	if err := own(r); err != nil {
		return enrolment{}, err
	}
	n, err := intent.DecodeNode(r.Body)
	if err == nil && string(n.ID) != r.Key {
		err = fmt.Errorf("registry record of node %s names %q", r.Key, n.ID)
	}
	return enrolment{n, r.Version}, err
}

// maxAhead is how far ahead of our clock the times in a value may be: far more
// than any clock is wrong. A node continues its own clock after every reading
// that a value attributes to it. A value with readings of all nodes at the end
// of time would leave them no later reading, and could never be replaced.
const maxAhead = 100 * 365 * 24 * time.Hour

func parseValue(r cluster.Record) (intent.Value, error) {
	v, err := intent.Decode(r.Body)
	switch {
	case err != nil:
		return v, err
	case v.ID.Node != intent.NodeID(cluster.IDOf(r.Author)):
		return v, fmt.Errorf("value %s of node %s: written by node %s", r.Key, v.ID.Node, cluster.IDOf(r.Author))
	case v.Key.String() != r.Key:
		return v, errors.New("value under another key than its own")
	case v.After(intent.TimeOf(time.Now().Add(maxAhead))):
		return v, fmt.Errorf("value %s of node %s: names a time more than %s ahead", r.Key, v.ID.Node, maxAhead)
	}
	return v, nil
}

// Held returns all values of intent with their ages.
func (r *Set) Held() []intent.Held {
	entries := r.Orders.Entries()
	out := make([]intent.Held, 0, len(entries))
	for _, e := range entries {
		out = append(out, intent.Held{Value: e.Value, Age: e.Record.Age})
	}
	return out
}

// State files of the replicated records.
const (
	IntentBlob   = "intent"
	RegistryBlob = "registry"
)

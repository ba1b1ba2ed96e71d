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
	"meridian/gateway/policy/subscription"
	"meridian/internal/storage/secret"
)

// The kinds of replicated records.
const (
	KindPlan     cluster.Kind = "plan"     // the head of the newest plan
	KindIntent   cluster.Kind = "intent"   // overrides
	KindRegistry cluster.Kind = "registry" // the registration of each node
	KindRow      cluster.Kind = "row"      // the probe results of each node
	KindReport   cluster.Kind = "report"   // the report of each node
	KindSecret   cluster.Kind = "secret"   // secrets and tokens

	KindChallenge   cluster.Kind = "challenge"   // temporary TXT records
	KindCertificate cluster.Kind = "certificate" // ACME certificates and their keys
	KindNotice      cluster.Kind = "notice"      // the notification record

	KindSubscription cluster.Kind = "subscription" // subscriptions, with the hashes of their keys
	KindZoneKeys     cluster.Kind = "dnssec"       // the DNSSEC keys of each zone
)

// Set is one node's copy of the replicated records. On a standalone node it holds only
// that node's records.
type Set struct {
	label      string
	Self       *cluster.Identity
	boot       atomic.Uint64 // major version of own records; greater than in any known earlier run of this node
	n          atomic.Uint64
	bootRaises atomic.Uint32 // how often boot has been raised since the start
	Plans      *cluster.Ledger[Head]
	Overrides  *cluster.Ledger[intent.Value]
	Registry   *cluster.Ledger[registration]
	Rows       *cluster.Ledger[rowBody]
	Reports    *cluster.Ledger[Report]
	Secrets    *cluster.Ledger[Sealed]

	Challenges   *cluster.Ledger[Challenge]
	Certificates *cluster.Ledger[secret.Secret]
	Notices      *cluster.Ledger[Notices]

	Subscriptions *cluster.Ledger[*subscription.Subscription]
	ZoneKeys      *cluster.Ledger[ZoneKeys]

	Forgets atomic.Pointer[time.Time]                          // registrations of active nodes may expire until this time; nil if they may not
	removed atomic.Pointer[map[cluster.NodeID]cluster.Version] // for each node that a scale-in removed, the last removed version

	Fork atomic.Pointer[Head] // the losing one of two plans with the same version; nil if that never happened

	mu   sync.Mutex
	pins map[cluster.NodeID]bool // the trusted nodes; nil if all nodes are trusted
}

// rowBody is an encoded healthprobe.Row with the version of its record.
type rowBody struct {
	Version cluster.Version
	Data    []byte
}

// registration is a node's registration with the version of its record.
type registration struct {
	intent.Node
	version cluster.Version
}

// staleLifetime is how long probe results, reports and the registration of a leaving
// node are retained if they are not renewed.
const staleLifetime = 24 * time.Hour

// Lifetime returns how long a registration is retained, or 0 for no limit. An
// unreachable node stays registered indefinitely unless it has set ForgetAfter.
func (e registration) Lifetime() time.Duration {
	if e.State == intent.Active || e.Disposable() {
		return e.ForgetAfter + e.Renewal()
	}
	return staleLifetime
}

// Renewal returns the age at which a node must rewrite its registration to keep it from
// expiring, or 0 if it never expires.
func (e registration) Renewal() time.Duration { return e.ForgetAfter / 4 }

// lifetime returns the lifetime that this node currently applies to a registration.
// Active nodes do not expire while this node may itself be cut off.
func (r *Set) lifetime(e registration) time.Duration {
	if cluster.NodeID(e.ID) != r.ID() && r.isRemoved(e) {
		return time.Nanosecond
	}
	if until := r.Forgets.Load(); e.State == intent.Active && (until == nil || time.Now().After(*until)) {
		return 0
	}
	return e.Lifetime()
}

// New returns an empty Set. boot must be greater than in earlier runs of this node. If
// pinned is true, only this node is trusted until Pin is called.
func New(label string, self *cluster.Identity, boot uint64, pinned bool) *Set {
	r := &Set{label: label, Self: self}
	r.boot.Store(boot)
	if pinned {
		r.pins = map[cluster.NodeID]bool{self.ID(): true}
	}
	r.Plans = cluster.NewLedger(label, cluster.RecordType[Head]{
		Kind: KindPlan, Parse: parseHead, Displaces: r.Newer, Trusted: r.Trusted, MaxKeys: 1, MaxPerKey: 1,
	})
	r.Overrides = cluster.NewLedger(label, cluster.RecordType[intent.Value]{
		Kind: KindIntent, Parse: parseValue, Displaces: intent.Value.Displaces, Trusted: r.Trusted, MaxBytes: maxIntent,
	})
	r.Registry = cluster.NewLedger(label, cluster.RecordType[registration]{
		Kind: KindRegistry, Parse: parseNode, ByVersion: true, Displaces: func(a, b registration) bool { return b.version.Less(a.version) },
		Trusted: r.Trusted, Lifetime: r.lifetime, MaxKeys: maxNodes, MaxPerKey: 1,
	})
	r.Rows = cluster.NewLedger(label, cluster.RecordType[rowBody]{
		Kind: KindRow, Parse: parseRow, ByVersion: true, Displaces: func(a, b rowBody) bool { return b.Version.Less(a.Version) },
		Trusted: r.Trusted, Lifetime: func(rowBody) time.Duration { return staleLifetime }, MaxKeys: maxRows, MaxPerKey: 1,
	})
	r.Reports = cluster.NewLedger(label, cluster.RecordType[Report]{
		Kind: KindReport, Parse: parseReport, ByVersion: true, Displaces: func(a, b Report) bool { return b.version.Less(a.version) },
		Trusted: r.Trusted, Lifetime: Report.lifetime, MaxKeys: maxNodes, MaxPerKey: 1,
	})
	r.Secrets = cluster.NewLedger(label, cluster.RecordType[Sealed]{
		Kind: KindSecret, Parse: parseSealed, Displaces: Sealed.displaces, Trusted: r.Trusted, MaxKeys: maxSecrets, MaxPerKey: 1,
	})
	r.Subscriptions = cluster.NewLedger(label, cluster.RecordType[*subscription.Subscription]{
		Kind: KindSubscription, Parse: parseSubscription, Displaces: (*subscription.Subscription).Supersedes, Trusted: r.Trusted,
		MaxKeys: maxSubscriptionNames, MaxBytes: maxSubscriptionBytes,
	})
	r.Challenges = cluster.NewLedger(label, cluster.RecordType[Challenge]{
		Kind: KindChallenge, Parse: parseChallenge, Displaces: Challenge.displaces, Trusted: r.Trusted,
		Lifetime: Challenge.Lifetime, MaxKeys: MaxChallenges, MaxPerKey: 1,
	})
	r.Certificates = cluster.NewLedger(label, cluster.RecordType[secret.Secret]{
		Kind: KindCertificate, Parse: parseCertificate, Displaces: secret.Secret.Displaces, Trusted: r.Trusted, MaxKeys: maxSecrets, MaxPerKey: 1,
	})
	r.ZoneKeys = cluster.NewLedger(label, cluster.RecordType[ZoneKeys]{
		Kind: KindZoneKeys, Parse: parseZoneKeys, Displaces: ZoneKeys.displaces, Trusted: r.Trusted, MaxKeys: maxSecrets,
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
	maxIntent  = 8 << 20 // bytes; every override change saves all overrides to disk
)

// ID returns the id of this node.
func (r *Set) ID() cluster.NodeID { return r.Self.ID() }

// Next returns a version that is greater than all that it returned before.
func (r *Set) Next() cluster.Version {
	return cluster.Version{Major: r.boot.Load(), Minor: r.n.Add(1)}
}

// maxBootRaises is how often this node raises its boot number to supersede records from
// its earlier runs. If records with higher versions still appear, another node is
// running with the same identity.
const maxBootRaises = 8

// RaiseVersion ensures that records written from now on have higher versions than this
// node's existing records under a key. It reports whether it had to raise the version,
// which means that the clock was set back after those records were written.
func RaiseVersion[V any](r *Set, l *cluster.Ledger[V], key string) (earlier bool) {
	for _, e := range l.Of(key) {
		for was := r.boot.Load(); e.Record.Version.Major > was && !r.Cloned(); was = r.boot.Load() {
			if r.boot.CompareAndSwap(was, e.Record.Version.Major+1) {
				r.bootRaises.Add(1)
				earlier = true
			}
		}
	}
	return earlier
}

// Cloned reports whether another node is using this node's identity.
func (r *Set) Cloned() bool { return r.bootRaises.Load() >= maxBootRaises }

// WriteOwn writes one of this node's own records, replacing any from an earlier
// run. It reports whether a record from an earlier run had the greater version.
func WriteOwn[V any](r *Set, l *cluster.Ledger[V], key string, body []byte) (message []byte, earlier bool, err error) {
	v := r.Next()
	message, _, err = l.Write(r.Self, key, v, body)
	if errors.Is(err, cluster.ErrSuperseded) {
		if earlier = RaiseVersion(r, l, key); r.boot.Load() > v.Major {
			message, _, err = l.Write(r.Self, key, r.Next(), body)
		}
	}
	return message, earlier, err
}

// States returns all ledgers by kind.
func (r *Set) States() map[cluster.Kind]cluster.State {
	return map[cluster.Kind]cluster.State{
		KindPlan: r.Plans, KindIntent: r.Overrides, KindRegistry: r.Registry, KindRow: r.Rows, KindReport: r.Reports,
		KindSecret: r.Secrets, KindChallenge: r.Challenges, KindCertificate: r.Certificates, KindNotice: r.Notices,
		KindSubscription: r.Subscriptions, KindZoneKeys: r.ZoneKeys,
	}
}

// Trusted returns an error if the records and streams of the node with this key must be
// rejected.
func (r *Set) Trusted(key ed25519.PublicKey) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.pins != nil && !r.pins[cluster.IDOf(key)] {
		return errors.New("its key is not listed under nodeKeys in the plan")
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
	next := map[cluster.NodeID]bool{r.ID(): true}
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
	r.Overrides.Recheck()
	r.Registry.Recheck()
	r.Rows.Recheck()
	r.Reports.Recheck()
	r.Secrets.Recheck()
	r.Subscriptions.Recheck()
	r.Challenges.Recheck()
	r.Certificates.Recheck()
	r.ZoneKeys.Recheck()
	r.Notices.Recheck()
	return true
}

// checkOwner rejects a record that one node has written about another.
func checkOwner(r cluster.Record) error {
	if id, _, _ := CutPart(r.Key); id != string(cluster.IDOf(r.Author)) {
		return fmt.Errorf("record %s/%s was signed by node %s, which may only write its own records", r.Kind, r.Key, cluster.IDOf(r.Author))
	}
	return nil
}

func parseRow(r cluster.Record) (rowBody, error) {
	return rowBody{Version: r.Version, Data: slices.Clone(r.Body)}, checkOwner(r)
}

func parseNode(r cluster.Record) (registration, error) {
	if err := checkOwner(r); err != nil {
		return registration{}, err
	}
	n, err := intent.DecodeNode(r.Body)
	if err == nil && string(n.ID) != r.Key {
		err = fmt.Errorf("the registry record of node %s contains the different ID %q", r.Key, n.ID)
	}
	return registration{n, r.Version}, err
}

// maxAhead is how far in the future the timestamps in a record may be. It is far more
// than any real clock error. A node advances its logical clock past every timestamp
// that an override attributes to it, so an override with the largest possible
// timestamps could never be replaced.
const maxAhead = 100 * 365 * 24 * time.Hour

func parseValue(r cluster.Record) (intent.Value, error) {
	v, err := intent.Decode(r.Body)
	switch {
	case err != nil:
		return v, err
	case v.ID.Node != intent.NodeID(cluster.IDOf(r.Author)):
		return v, fmt.Errorf("override %s claims to be from node %s, but was signed by node %s", r.Key, v.ID.Node, cluster.IDOf(r.Author))
	case v.Key.String() != r.Key:
		return v, errors.New("the key of the override record does not match its contents")
	case v.After(intent.TimeOf(time.Now().Add(maxAhead))):
		return v, fmt.Errorf("override %s from node %s has a timestamp more than %s in the future", r.Key, v.ID.Node, maxAhead)
	}
	return v, nil
}

// Held returns all stored overrides with their ages.
func (r *Set) Held() []intent.Held {
	entries := r.Overrides.Entries()
	out := make([]intent.Held, 0, len(entries))
	for _, e := range entries {
		out = append(out, intent.Held{Value: e.Value, Age: e.Record.Age})
	}
	return out
}

// State files of the replicated records.
const (
	OverrideFile = "intent"
	RegistryFile = "registry"
)

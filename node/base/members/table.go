package members

import (
	"fmt"
	"sync/atomic"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/base/replica"
)

// RegistryFile is the state file that holds the registrations.
const RegistryFile = "registry"

// Registrations is the table with the registration of each node.
type Registrations struct {
	*replica.Table[registration]
	self    cluster.NodeID
	forgets atomic.Pointer[time.Time]                          // see AllowForgetting
	removed atomic.Pointer[map[cluster.NodeID]cluster.Version] // for each node that a scale-in removed, the last removed version
}

// DeclareRegistrations declares the table.
func DeclareRegistrations(s *replica.Set) *Registrations {
	r := &Registrations{self: s.ID()}
	r.Table = replica.Declare(s, replica.Spec[registration]{
		Records: cluster.RecordType[registration]{
			Kind: "registry", Parse: parseNode, ByVersion: true, Displaces: func(a, b registration) bool { return b.version.Less(a.version) },
			Lifetime: r.lifetime, MaxKeys: replica.MaxNodes, MaxPerKey: 1,
		},
		Policy: replica.Policy{File: RegistryFile, DropWithAuthor: true},
	})
	return r
}

// AllowForgetting lets the registrations of active nodes expire until the given time.
func (r *Registrations) AllowForgetting(until time.Time) { r.forgets.Store(&until) }

// registration is a node's registration with the version of its record.
type registration struct {
	intent.Node
	version cluster.Version
}

// Lifetime returns how long a registration is retained, or 0 for no limit. An
// unreachable node stays registered indefinitely unless it has set ForgetAfter.
func (e registration) Lifetime() time.Duration {
	if e.State == intent.Active || e.Disposable() {
		return e.ForgetAfter + e.Renewal()
	}
	return replica.StaleLifetime
}

// Renewal returns the age at which a node must rewrite its registration to keep it from
// expiring, or 0 if it never expires.
func (e registration) Renewal() time.Duration { return e.ForgetAfter / 4 }

// lifetime returns the lifetime that this node currently applies to a registration.
// Active nodes do not expire while this node may itself be cut off.
func (r *Registrations) lifetime(e registration) time.Duration {
	if cluster.NodeID(e.ID) != r.self && r.isRemoved(e) {
		return time.Nanosecond
	}
	if until := r.forgets.Load(); e.State == intent.Active && (until == nil || time.Now().After(*until)) {
		return 0
	}
	return e.Lifetime()
}

func parseNode(r cluster.Record) (registration, error) {
	if err := replica.CheckOwner(r); err != nil {
		return registration{}, err
	}
	n, err := intent.DecodeNode(r.Body)
	if err == nil && string(n.ID) != r.Key {
		err = fmt.Errorf("the registry record of node %s contains the different ID %q", r.Key, n.ID)
	}
	return registration{n, r.Version}, err
}

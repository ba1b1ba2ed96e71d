package replica

import (
	"errors"
	"fmt"
	"io/fs"

	"meridian/cluster"
	"meridian/node/base/statefile"
)

// identityFile is the state file that holds the node's identity.
const identityFile = "identity"

// IdentityBytes is the length of the seed from which a node's key is derived.
const IdentityBytes = 32

// loadIdentity reads this node's identity from disk, or creates one on the first start.
// If the identity is unusable, the node joins with a new one and replaces its former self.
// A file that merely cannot be read is kept, so that an operator can fix its permissions.
func (s *Set) loadIdentity() error {
	seed := make([]byte, IdentityBytes)
	saved, known, err := s.o.State.Load(identityFile)
	if known && err == nil {
		err = statefile.Bytes(seed)(saved)
	}
	if err != nil {
		const consequence = "this node has a new identity, which must be added to nodeKeys if trust is pinned"
		if err := s.o.Startup.ContinueWithout("state/"+identityFile, consequence, fmt.Errorf("reading the node's identity: %w", err)); err != nil {
			return err
		}
	}
	if !known || err != nil {
		s.o.Random.Fill(seed)
		s.identityIsNew = true
		s.markIncomplete()
	}
	if _, unreadable := errors.AsType[*fs.PathError](err); !known || err != nil && !unreadable {
		if err := s.o.State.Disk().Save(identityFile, seed); err != nil {
			s.o.Logger.Error("node identity not saved", "error", err)
		}
	}
	s.self, err = cluster.NewIdentity(seed)
	return err
}

// IdentityIsNew reports whether this node's identity was created in this run.
func (s *Set) IdentityIsNew() bool { return s.identityIsNew }

// DiscardIdentity makes the next run a new node. This run stops competing for its own records.
func (s *Set) DiscardIdentity() error {
	s.discarded.Store(true)
	return s.o.State.Disk().Remove(identityFile)
}

// IdentityDiscarded reports whether DiscardIdentity has been called.
func (s *Set) IdentityDiscarded() bool { return s.discarded.Load() }

package replica

import (
	"crypto/rand"
	"fmt"

	"meridian/cluster"
	"meridian/node/support/statefile"
)

// identityFile is the state file that holds the node's identity.
const identityFile = "identity"

// IdentityBytes is the length of the seed from which a node's key is derived.
const IdentityBytes = 32

// loadIdentity reads this node's identity from disk, or creates one on the first start.
// A damaged identity is not replaced, because the node would register as a new node and
// its old registration would never go away.
func (s *Set) loadIdentity() error {
	seed := make([]byte, IdentityBytes)
	saved, known, err := s.o.State.Load(identityFile)
	if known && err == nil {
		err = statefile.Bytes(seed)(saved)
	}
	if err != nil {
		err = fmt.Errorf("reading the node's identity: %w; restore it from a backup, or delete it and have the other nodes forget this node", err)
		if err = s.o.Startup.ContinueWithout("state/"+identityFile, "this node has not joined the cluster", err); err != nil {
			return err
		}
		s.identityLost = true
	}
	if s.identityLost || !known {
		_, _ = rand.Read(seed) // never returns an error
	}
	if !known { // the stand-in for a damaged identity is used for this run only
		s.markIncomplete()
		if err := s.o.State.Disk().Save(identityFile, seed); err != nil {
			s.o.Logger.Error("node identity not saved", "error", err)
		}
	}
	s.self, err = cluster.NewIdentity(seed)
	return err
}

package certificates

import (
	"fmt"

	"meridian/cluster"
	"meridian/internal/storage/secret"
	"meridian/node/base/replica"
)

// stateFile is the state file that holds the encrypted certificates and their
// keys.
const stateFile = "certificates"

// parseCertificate parses a replicated record, which is an encrypted value
// stored under its name.
func parseCertificate(r cluster.Record) (secret.Secret, error) {
	s, err := secret.Decode(r.Body)
	switch {
	case err != nil:
		return s, err
	case string(s.Name) != r.Key || s.Author != string(cluster.IDOf(r.Author)):
		return s, fmt.Errorf("record %s contains %s by node %s, which does not match its key or signature", r.Key, s.Name, s.Author)
	case s.Version != r.Version.Major || s.Version > replica.MaxVersion:
		return s, fmt.Errorf("record %s has version %d but contains version %d; they must be equal and at most %d", r.Key, r.Version.Major, s.Version, uint64(replica.MaxVersion))
	}
	return s, nil
}

func declare(s *replica.Set) *replica.Table[secret.Secret] {
	return replica.Declare(s, replica.Spec[secret.Secret]{
		Records: cluster.RecordType[secret.Secret]{Kind: "certificate", Parse: parseCertificate, Displaces: secret.Secret.Displaces, MaxKeys: 4096, MaxPerKey: 1},
		Policy:  replica.Policy{File: stateFile},

		Encrypted: func(s secret.Secret) secret.Box { return s.Box },
	})
}

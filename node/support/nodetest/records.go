package nodetest

import (
	"bytes"
	"testing"

	"meridian/cluster"
	"meridian/node/replica"
	"meridian/node/support/statefile"
)

// Identity returns the identity of another node, which is the same for the same seed.
func Identity(t testing.TB, seed byte) *cluster.Identity {
	t.Helper()
	id, err := cluster.NewIdentity(bytes.Repeat([]byte{seed}, replica.IdentityBytes))
	check(t, err)
	return id
}

// IdentityIn returns the identity that is stored in a data directory.
func IdentityIn(t testing.TB, state *statefile.Dir) *cluster.Identity {
	t.Helper()
	g, err := state.Disk().Load("identity")
	check(t, err)
	id, err := cluster.NewIdentity(g.Data)
	check(t, err)
	return id
}

// Signed returns a record as a message, without checking its contents.
func Signed(t testing.TB, author *cluster.Identity, kind cluster.Kind, key string, v cluster.Version, body []byte) []byte {
	t.Helper()
	l := cluster.NewLedger(replica.SoloLabel, cluster.RecordType[bool]{Kind: kind, Parse: func(cluster.Record) (bool, error) { return true, nil }})
	message, _, err := l.Write(author, key, v, body)
	check(t, err)
	return message
}

package nodetest

import (
	"bytes"
	"testing"

	"meridian/cluster"
	"meridian/node/base/replica"
	"meridian/node/base/statefile"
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
	accept := func(cluster.Record) (any, error) { return true, nil }
	l := cluster.NewLedger(replica.SoloLabel, cluster.RecordType[any]{Kind: kind, Parse: accept})
	message, err := Write(l, author, key, v, body)
	check(t, err)
	return message
}

// Write signs a record and adds it to a ledger, without saving or sending it.
func Write(l *cluster.Ledger, author *cluster.Identity, key string, v cluster.Version, body []byte) (message []byte, err error) {
	p, err := l.Prepare(author, cluster.Draft{Key: key, Version: v, Body: body})
	if err != nil {
		return nil, err
	}
	return p.Messages[0], l.Add(p)
}

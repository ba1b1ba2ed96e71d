package cluster

import (
	"context"
	"errors"
	"time"
)

// callRecords is the method that delivers records of proved kinds.
const callRecords = "cluster.records"

// provedTime is how long one delivery may take.
const provedTime = 5 * time.Second

var errUnproved = errors.New("this kind of record is only accepted over a peer stream, not over gossip")

func provedEnvelope(items ...item) []byte {
	envelope := recordsEnvelope(items...)
	envelope[0] = envelopeProved
	return envelope
}

// prove sends records to a member over a peer stream.
func (g *gossip) prove(to NodeID, records []byte) error {
	ctx, cancel := context.WithTimeout(context.Background(), provedTime)
	defer cancel()
	_, err := g.call(ctx, to, callRecords, records)
	return err
}

// proved merges records from a node that has authenticated itself.
func (g *gossip) proved(_ context.Context, from NodeID, records []byte) ([]byte, error) {
	if !g.readRecords(from, records, nil) {
		return nil, ErrMalformed
	}
	return nil, nil
}

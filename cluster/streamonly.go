package cluster

import (
	"context"
	"errors"
	"time"
)

// callRecords is the method that delivers records of the kinds in Options.StreamOnly.
const callRecords = "cluster.records"

// pushTimeout is how long one delivery may take.
const pushTimeout = 5 * time.Second

var errStreamOnly = errors.New("this kind of record is only accepted over a peer stream, not over gossip")

func streamOnlyEnvelope(items ...item) []byte {
	return appendItems([]byte{envelopeStreamOnly}, items)
}

// pushRecords sends records to a member over a peer stream.
func (g *gossip) pushRecords(to NodeID, records []byte) error {
	ctx, cancel := context.WithTimeout(context.Background(), pushTimeout)
	defer cancel()
	_, err := g.call(ctx, to, callRecords, records)
	return err
}

// serveRecords merges records from a node that has authenticated itself.
func (g *gossip) serveRecords(_ context.Context, from NodeID, records []byte) ([]byte, error) {
	if !g.readRecords(from, records, nil) {
		return nil, ErrMalformed
	}
	return nil, nil
}

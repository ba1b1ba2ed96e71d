package rtt

import (
	"encoding/json"
	"net/netip"

	"meridian/routing"
)

// Batch collects samples until an Estimator takes them. Its size is limited. The
// zero Batch is empty and ready to use.
type Batch struct {
	content struct {
		Samples   []sample
		Resolvers [][2]netip.Prefix
	}
}

type sample struct {
	Client   Scope
	Location routing.LocationName
	Ms       float64
}

const maxBatch = 1 << 16

// Add records a round-trip time from a client to a location. The client is either
// a network or a geographic code. It reports false if the batch has no room for
// another client.
func (b *Batch) Add(client Scope, location routing.LocationName, ms float64) bool {
	if b.Len() >= maxBatch {
		return false
	}
	b.content.Samples = append(b.content.Samples, sample{client, location, ms})
	return true
}

// AddResolver records that a client network uses a resolver that sends no client
// subnet. Both are networks as Network returns them.
func (b *Batch) AddResolver(client, resolver netip.Prefix) bool {
	if b.Len() >= maxBatch {
		return false
	}
	b.content.Resolvers = append(b.content.Resolvers, [2]netip.Prefix{client, resolver})
	return true
}

// Len returns the number of records in the batch.
func (b *Batch) Len() int { return len(b.content.Samples) + len(b.content.Resolvers) }

// MarshalBinary encodes the batch for another node.
func (b *Batch) MarshalBinary() ([]byte, error) { return json.Marshal(b.content) }

// UnmarshalBinary replaces the batch with an encoded one.
func (b *Batch) UnmarshalBinary(data []byte) error { return json.Unmarshal(data, &b.content) }

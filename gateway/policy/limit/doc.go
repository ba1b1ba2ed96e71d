// Package limit implements the counters behind the rate-limit and rate-limit-by-key
// policies. Limits apply per location. The package imports nothing else from this
// module.
//
// Each key has a sliding window that allows a given number of calls per period. A
// single node counts exactly. If a location has several nodes, each sends the result of
// Limiter.Usage to the others every 200 ms, and they pass it to Limiter.Merge. This is
// called an exchange.
//
// Between exchanges, a node holds a claim on each key, which is the number of calls
// that it may have in the window. Peers count a claim as used, so the claims of all
// nodes stay within the limit regardless of the order in which messages arrive. Claims
// adapt to demand at each exchange. For periods of two seconds or more, the location as
// a whole stays within 10 % of the limit, or within one call per node if that is more.
// The price is that a burst on a new key at one node is limited to that node's share
// for about half a second, until its peers have received its usage.
//
// Requests never wait for a peer. A peer that has sent nothing for a second is ignored,
// so a node that has lost all its peers enforces the whole limit locally.
//
// Keys are sharded to reduce lock contention. A key is deleted when its window is
// empty, and at most Options.Keys of them are stored.
package limit

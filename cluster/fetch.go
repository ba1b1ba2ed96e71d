package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"time"

	"meridian/internal/await"
)

// callFetch is the RPC method behind Cluster.Fetch.
//
// The request has a bit mask of hash buckets, followed by the checksums of the caller's records in
// those buckets. The response has a mask of the buckets that were sent in full, the responder's
// digest, and the missing records.
const callFetch = "cluster.fetch"

const (
	fetchBytes   = 1 << 20          // limit on the records in one response
	fetchTimeout = 20 * time.Second // per call
	maskBytes    = 8
)

// ErrRefused means that Fetch has received all records, but has not accepted some of them.
var ErrRefused = errors.New("some records were refused")

// Fetch asks another node for all records of kind k that this node does not have. It waits until
// Options.Changed has processed the new records.
func (c *Cluster) Fetch(ctx context.Context, from NodeID, k Kind) error {
	err := c.gossip.fetch(ctx, from, k)
	return errors.Join(err, c.flushChanges(ctx))
}

func (g *gossip) fetch(ctx context.Context, from NodeID, k Kind) (refused error) {
	state := g.o.States[k]
	var wanted, done uint64 // bit masks of hash buckets; wanted starts empty, so the first call fetches only the digest
	var notKept []byte      // checksums of ignored or rejected records, so that the peer does not resend them
	for {
		request := append(binary.BigEndian.AppendUint64(nil, wanted), state.checksums(wanted)...)
		page, err := g.fetchPage(ctx, from, item{k, append(request, notKept...)})
		if err != nil {
			return err
		}
		for _, i := range page.records {
			changed, err := state.MergeVouched(i.body)
			if changed {
				g.metrics.merged.WithLabelValues(string(k)).Inc()
				continue
			}
			if err != nil {
				g.refuse(reasonOf(err), err)
				refused = fmt.Errorf("%w: %w", ErrRefused, err)
			}
			_, raw, _ := cutMessage(i.body)
			notKept = binary.BigEndian.AppendUint64(notKept, sumOf(raw))
		}
		if len(page.records) > 0 {
			g.notify(k)
		} else {
			done |= wanted
		}
		done |= page.done
		ours, _ := parseDigest(state.Digest())
		if wanted = ours.differences(&page.digest) &^ done; wanted == 0 {
			return refused
		}
	}
}

// differences returns a bit mask of the hash buckets that differ between the digests. It omits
// buckets that are empty in other.
func (d *digest) differences(other *digest) (mask uint64) {
	for b, sum := range other {
		if sum != 0 && sum != d[b] {
			mask |= 1 << b
		}
	}
	return mask
}

// fetchedPage is a response to callFetch.
type fetchedPage struct {
	done    uint64
	digest  digest
	records []item
}

func (g *gossip) fetchPage(ctx context.Context, from NodeID, request item) (p fetchedPage, err error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	response, err := g.call(ctx, from, callFetch, appendItem(nil, request))
	if err != nil {
		return p, err
	}
	ok := len(response) >= maskBytes+DigestSize
	if ok {
		p.done = binary.BigEndian.Uint64(response)
		p.digest, _ = parseDigest(response[maskBytes : maskBytes+DigestSize])
		p.records, ok = cutItems(response[maskBytes+DigestSize:])
	}
	if !ok {
		return p, fmt.Errorf("reading the records of node %s: %w", from, ErrMalformed)
	}
	return p, nil
}

func (g *gossip) serveFetch(_ context.Context, _ NodeID, request []byte) ([]byte, error) {
	items, ok := cutItems(request)
	if !ok || len(items) != 1 || len(items[0].body) < maskBytes {
		return nil, ErrMalformed
	}
	k, body := items[0].kind, items[0].body
	state := g.o.States[k]
	if state == nil { // unknown kind, probably from a newer release
		return make([]byte, maskBytes+DigestSize), nil
	}
	messages, done := state.lacking(binary.BigEndian.Uint64(body), body[maskBytes:], fetchBytes)
	response := append(binary.BigEndian.AppendUint64(nil, done), state.Digest()...)
	for _, m := range messages {
		response = appendItem(response, item{k, m})
	}
	return response, nil
}

// checksums returns the checksums of all records in the hash buckets that mask selects.
func (l *Ledger) checksums(mask uint64) (out []byte) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for b, bucket := range &l.keys {
		if mask>>b&1 == 0 {
			continue
		}
		for _, hs := range bucket {
			for _, h := range hs {
				out = binary.BigEndian.AppendUint64(out, h.sum)
			}
		}
	}
	return out
}

// lacking returns up to limit bytes of records that a peer is missing. mask selects the hash
// buckets to search, and checksums lists the records that the peer already has. done is a bit mask
// of the buckets that were returned in full.
func (l *Ledger) lacking(mask uint64, checksums []byte, limit int) (messages [][]byte, done uint64) {
	known := map[uint64]bool{}
	for ; len(checksums) >= 8; checksums = checksums[8:] {
		known[binary.BigEndian.Uint64(checksums)] = true
	}
	l.mu.RLock()
	defer l.mu.RUnlock()
	var all []recordCopy
	for b := range l.keys {
		if mask>>b&1 == 0 {
			continue
		}
		all = l.appendBucket(all, b, known)
		if n := fit(all, limit); n < len(all) {
			return l.messages(all[:n]), done
		}
		done |= 1 << b
	}
	return l.messages(all), done
}

// fetchQueue holds pending fetches. It maps each record kind to the node to fetch it from.
type fetchQueue struct {
	mu   sync.Mutex
	from map[Kind]NodeID
	wake chan struct{}
}

func (q *fetchQueue) put(k Kind, from NodeID) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.from[k] = from
	await.Signal(q.wake)
}

func (q *fetchQueue) take() map[Kind]NodeID {
	q.mu.Lock()
	defer q.mu.Unlock()
	all := q.from
	q.from = map[Kind]NodeID{}
	return all
}

// repairTimeout limits a background fetch of missing records, so that a failed peer does not delay
// other fetches for long. An unfinished fetch resumes when the next heartbeat message shows a
// difference.
const repairTimeout = 5 * time.Second

// runFetches downloads missing records from peers, one queued request at a time. If a peer cannot
// be dialed, it is asked to send the records over gossip.
func (g *gossip) runFetches(stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-g.fetches.wake:
		}
		for k, from := range g.fetches.take() {
			ctx, cancel := context.WithTimeout(context.Background(), repairTimeout)
			if err := g.fetch(ctx, from, k); err != nil && !errors.Is(err, ErrRefused) {
				g.send(from, "digests/"+string(k), g.digests([]Kind{k}, true))
			}
			cancel()
		}
	}
}

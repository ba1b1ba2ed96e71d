package dnsserver

import (
	"hash/maphash"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"
)

// Ages of a cached signature. It is replaced at a random age between one and two times
// signatureRefresh, or as late as signatureMaxAge if the signing budget is exhausted.
const (
	signatureRefresh = 24 * time.Hour
	signatureMaxAge  = signatureValidity / 2
)

// cachedSignatures holds the RRSIG records of one record set. Its times have no monotonic
// reading, because signatures follow the wall clock even when it jumps.
type cachedSignatures struct {
	key     string
	from    time.Time // shortly before it was signed; an earlier time means that the clock was set back
	refresh time.Time
	reused  atomic.Bool
	set     rrset
}

func newCachedSignatures(key []byte, now time.Time, random uint64) *cachedSignatures {
	from, jitter := now.Round(0).Add(-time.Minute), time.Duration(random%uint64(signatureRefresh))
	return &cachedSignatures{key: string(key), from: from, refresh: from.Add(signatureRefresh + jitter), set: rrset{rrtype: dns.TypeRRSIG}}
}

// fresh reports whether c, which may be nil, needs no replacement yet.
func (c *cachedSignatures) fresh(now time.Time) bool {
	return c != nil && now.After(c.from) && now.Before(c.refresh)
}

// usable reports whether c, which may be nil, can still be served.
func (c *cachedSignatures) usable(now time.Time) bool {
	return c != nil && now.After(c.from) && now.Sub(c.from) < signatureMaxAge
}

// signatureCache is a set-associative cache that needs no locks. A key holds everything that
// was signed, so entries stay correct when the plan, the health status or the keys change.
type signatureCache struct {
	seed    maphash.Seed
	buckets []signatureBucket // the length is a power of two
}

type signatureBucket [4]atomic.Pointer[cachedSignatures]

func newSignatureCache(entries int) signatureCache {
	return signatureCache{seed: maphash.MakeSeed(), buckets: make([]signatureBucket, entries/len(signatureBucket{}))}
}

func (c *signatureCache) bucket(key []byte) *signatureBucket {
	return &c.buckets[maphash.Bytes(c.seed, key)&uint64(len(c.buckets)-1)]
}

// get returns nil if the key is not cached.
func (b *signatureBucket) get(key []byte) *cachedSignatures {
	for i := range b {
		if e := b[i].Load(); e != nil && e.key == string(key) {
			markUsed(&e.reused)
			return e
		}
	}
	return nil
}

// put stores an entry. It prefers to evict one that has never been reused, so that random
// names do not displace popular ones.
func (b *signatureBucket) put(e *cachedSignatures, random uint64) {
	victim := int(random % uint64(len(b)))
	for i := range b {
		old := b[i].Load()
		if old == nil || old.key == e.key {
			e.reused.Store(old != nil)
			b[i].Store(e)
			return
		}
		if !old.reused.Load() && b.wasReused(victim) {
			victim = i
		}
	}
	if random>>32%agingOdds == 0 {
		b[(victim+1+int(random>>16%3))%len(b)].Load().reused.Store(false)
	}
	b[victim].Store(e)
}

// One in agingOdds evictions also clears the reused flag of another entry, so that entries
// that are no longer requested can be evicted.
const agingOdds = 16

func (b *signatureBucket) wasReused(i int) bool {
	e := b[i].Load()
	return e != nil && e.reused.Load()
}

package dnsserver

import (
	"crypto/sha256"
	"encoding/binary"
	"runtime"
	"time"

	"github.com/miekg/dns"
)

// Sizes of the signature caches, in record sets.
const (
	existingSignatures    = 1 << 18
	synthesizedSignatures = 1 << 15
)

// signingState is shared by all workers. Clients can invent any number of names that do not
// exist or that match a wildcard, so those have their own cache and a budget. The signatures
// of existing names are bounded by the plan. Signing invented names for TCP clients uses at most half of
// the cores, or one core if there is only one.
type signingState struct {
	existing, synthesized signatureCache
	budget, cookieBudget  signingBudget
	share                 float64       // see signingShare
	tcpSlots              chan struct{} // keeps signatures for TCP clients from occupying all cores
}

// signing returns the server's signing state, which is allocated on first use.
func (s *Server) signing(now time.Time) *signingState {
	if state := s.signingState.Load(); state != nil {
		return state
	}
	cost := time.Second / time.Duration(s.options.SignaturesPerSecond)
	s.signingState.CompareAndSwap(nil, &signingState{
		existing: newSignatureCache(existingSignatures), synthesized: newSignatureCache(synthesizedSignatures),
		budget: signingBudget{start: now, cost: cost}, cookieBudget: signingBudget{start: now, cost: cost},
		share: signingShare(s.options.SignaturesPerSecond), tcpSlots: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)),
	})
	return s.signingState.Load()
}

// addSignatures appends the RRSIG records of a set. If it cannot, it replaces the reply and
// returns false.
func (x *exchange) addSignatures(section int, s *rrset, o owner, ttl, originalTTL uint32) bool {
	signatures := x.signatures(s, o, originalTTL)
	return signatures != nil && x.addUnsigned(section, signatures, o, ttl, true)
}

func (x *exchange) signatures(s *rrset, o owner, ttl uint32) *rrset {
	keys, state := &x.keys.forZone, x.worker.server.signing(x.now)
	if isKeyType(s.rrtype) {
		keys = &x.keys.forKeys
	}
	cache := &state.existing
	if o.synthesized {
		cache = &state.synthesized
	}
	key, name := x.signatureKey(keys, s, o, ttl)
	bucket := cache.bucket(key)
	cached := bucket.get(key)
	if cached.fresh(x.now) {
		return &cached.set
	}
	if o.synthesized && !x.maySign(state, len(keys.keys)) {
		if cached.usable(x.now) {
			return &cached.set
		}
		x.worker.counters.signingLimited.Add(1)
		x.askToRetry()
		return nil
	}
	// Signing synthesized names for TCP clients is limited to half of the cores, with a minimum of one.
	if o.synthesized && x.peer.Transport == TCP {
		state.tcpSlots <- struct{}{}
		defer func() { <-state.tcpSlots }()
	}
	random, start := x.worker.rng.Uint64(), time.Now()
	fresh := newCachedSignatures(key, x.now, random)
	if err := keys.sign(&fresh.set, s, name, ttl, x.now); err != nil {
		x.signingFailed(err)
		return nil
	}
	if o.synthesized {
		x.chargeSigningTime(state, time.Since(start))
	}
	x.worker.counters.signatures.Add(uint64(len(keys.keys)))
	bucket.put(fresh, random)
	return &fresh.set
}

// maxKeyRecords is the size of the largest records that a cache key contains verbatim.
const maxKeyRecords = 256

// signatureKey returns the cache key of a set, and its owner name. Both are valid until the
// next call.
func (x *exchange) signatureKey(keys *signers, s *rrset, o owner, ttl uint32) (key, name []byte) {
	key = x.appendOwner(x.cacheKey[:0], o)
	size := len(key)
	key = binary.BigEndian.AppendUint32(append(key, keys.id[:]...), ttl)
	if len(s.bodies) <= maxKeyRecords {
		key = append(key, s.bodies...)
	} else {
		sum := sha256.Sum256(s.bodies)
		key = append(key, sum[:]...)
	}
	x.cacheKey = key
	return key, key[:size]
}

// appendOwner appends the full name of an owner, in lower case.
func (x *exchange) appendOwner(b []byte, o owner) []byte {
	return append(append(b, o.prefix...), x.query.name[o.pointer&0x3FFF-headerSize:]...)
}

func (x *exchange) signingFailed(err error) {
	s := x.worker.server
	if skipped, ok := s.signingErrors.Allow(1, time.Second); ok {
		s.options.Logger.Error("dns answer not signed", "zone", x.zone.name, "error", err, "lines_skipped", skipped)
	}
	x.fail()
}

// fail replaces the reply with SERVFAIL.
func (x *exchange) fail() {
	x.truncate()
	x.flags, x.scope = 0, 0
	x.refuse(rcodeServFail)
}

// selectKeys finds the keys of a signed zone. It returns false if the reply needs them and
// they are missing.
func (x *exchange) selectKeys() bool {
	if !x.query.edns.do && !isKeyType(x.query.rrtype) {
		return true
	}
	keys, signed := x.view.content.ZoneKeys[x.zone.name]
	if !signed {
		return true
	}
	x.keys, x.signs = keys, x.query.edns.do
	return keys != nil
}

// answerFromKeys answers a query for the keys at an apex, or for the NSEC record or
// signatures of any name. It returns false for other queries. n is nil if the name does not
// exist.
func (x *exchange) answerFromKeys(n *node, o owner) bool {
	ttl := x.zone.soa.ttl
	switch rrtype := x.query.rrtype; {
	case rrtype == dns.TypeNSEC:
		x.add(sectionAnswer, x.nsec(n, o, dns.TypeNone), o, ttl)
	case rrtype == dns.TypeRRSIG: // as for type ANY, one set is enough
		x.addSignatures(sectionAnswer, x.nsec(n, o, dns.TypeNone), o, ttl, ttl)
	case isKeyType(rrtype) && n != nil && n.isApex() && x.keys.set(rrtype) != nil:
		s := x.keys.set(rrtype)
		x.add(sectionAnswer, s, o, s.ttl)
	default:
		return false
	}
	return true
}

// signedParent returns the zone above an apex if it is ours and is signed, or else nil.
func (v *View) signedParent(apex *node) *zone {
	if len(apex.name) == 1 {
		return nil
	}
	if up, _ := v.tree.find(parentName(apex.name)); up != nil && up.cut == nil {
		if _, signed := v.content.ZoneKeys[up.zone.name]; signed {
			return up.zone
		}
	}
	return nil
}

// answerChildDS answers a DS query for one of our zones from its parent zone.
func (x *exchange) answerChildDS(apex *node) {
	switch keys, signed := x.view.content.ZoneKeys[apex.zone.name]; {
	case signed && keys == nil:
		x.refuseWithoutKeys()
	case signed && keys.ds.count > 0:
		x.add(sectionAnswer, &keys.ds, x.asked(), keys.ds.ttl)
	default:
		x.node, x.owner = apex, x.asked()
		x.deny(rcodeSuccess, 0)
	}
}

// refuseWithoutKeys makes the resolver try another name server. An unsigned answer could make
// it treat the zone as bogus.
func (x *exchange) refuseWithoutKeys() bool {
	x.zone, x.flags = nil, 0
	x.extend(edeNoKey())
	return x.refuse(rcodeRefused)
}

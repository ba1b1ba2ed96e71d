package dnsserver

import (
	"hash/maphash"
	"math/bits"
	"net/netip"
	"sync/atomic"
	"time"
)

const (
	maxRateSlots = 1 << 24
	rateBurst    = time.Second // burst allowance of an idle network
)

// limiter is a fixed table of leaky buckets. A slot holds a tag of its network
// and the time, in microseconds since start, at which the bucket is empty: the
// generic cell rate algorithm.
type limiter struct {
	slots  []atomic.Uint64
	seed   maphash.Seed
	start  time.Time
	cost   [answerClasses]uint64 // microseconds per reply
	exempt []netip.Prefix
}

const (
	tagBits  = 20
	timeBits = 64 - tagBits
)

func newLimiter(r RateLimit, start time.Time) *limiter {
	if r.Off {
		return nil
	}
	size := 1 << bits.Len(uint(max(r.Slots, 1)-1))
	l := &limiter{slots: make([]atomic.Uint64, size), seed: maphash.MakeSeed(), start: start, exempt: r.Exempt}
	for class := range l.cost {
		rate := r.Denials
		if answerClass(class) == classPositive || answerClass(class) == classReferral {
			rate = r.Answers
		}
		l.cost[class] = max(uint64(time.Second/time.Microsecond)/uint64(rate), 1)
	}
	return l
}

// allow charges one reply to a network's bucket and reports whether the reply is within
// the limit.
func (l *limiter) allow(client netip.Addr, class answerClass, now time.Time) bool {
	for _, p := range l.exempt {
		if p.Contains(client) {
			return true
		}
	}
	slot, tag := l.place(client, class)
	clock := uint64(max(now.Sub(l.start), 0)/time.Microsecond) & (1<<timeBits - 1)
	for {
		old := slot.Load()
		empty := clock
		if old>>timeBits == tag {
			empty = max(clock, old&(1<<timeBits-1))
		} else if old&(1<<timeBits-1) > clock+uint64(rateBurst/time.Microsecond)/2 {
			return true // the slot stays with another network that is near its limit or over it
		}
		if empty > clock+uint64(rateBurst/time.Microsecond) {
			return false
		}
		if slot.CompareAndSwap(old, tag<<timeBits|empty+l.cost[class]) {
			return true
		}
	}
}

// place returns the slot of a network and the tag that distinguishes it from
// others.
func (l *limiter) place(client netip.Addr, class answerClass) (*atomic.Uint64, uint64) {
	var key [9]byte
	if client.Is4() {
		octets := client.As4()
		copy(key[:], octets[:3])
		key[7] = 4
	} else {
		octets := client.As16()
		copy(key[:], octets[:7])
		key[7] = 6
	}
	key[8] = byte(class)
	hash := maphash.Bytes(l.seed, key[:])
	return &l.slots[hash&uint64(len(l.slots)-1)], hash >> timeBits
}

// stepRate reports whether a reply may be sent. Every second reply over the limit is
// sent in short form, so that a real client can retry over TCP ("slip 2") or obtain a
// cookie (BADCOOKIE, RFC 7873 §5.2.3).
func (x *exchange) stepRate() bool {
	l := x.worker.server.limiter
	if l == nil || x.peer.Transport == TCP || x.cookie >= cookieValid || l.allow(x.peer.Addr, x.class, x.now) {
		return true
	}
	c := x.worker.counters
	if x.worker.rng.Uint64()&1 == 0 {
		c.limited[limitDropped].Add(1)
		return false
	}
	x.askToRetry()
	if x.truncated() {
		c.limited[limitSlipped].Add(1)
	} else {
		c.limited[limitBadCookie].Add(1)
	}
	return true
}

// networkOf returns the network whose limit applies to a client.
func networkOf(client netip.Addr) netip.Prefix {
	bits := 24
	if client.Is6() {
		bits = 56
	}
	p, _ := client.Prefix(bits)
	return p
}

package arrivals

import (
	"net/netip"
	"slices"
	"sync/atomic"
	"time"
)

// precision limits how often the times are written, because all workers share them.
const precision = 100 * time.Millisecond

// Times says when traffic last arrived. A time is zero if none has.
type Times struct {
	Remote time.Time    // from any address but loopback
	Public [2]time.Time // from a public IPv4 and IPv6 address
}

// AnyPublic returns the later of the public times.
func (t Times) AnyPublic() time.Time { return Latest(t.Public[:]...) }

// Merge returns the later of each pair of times.
func (t Times) Merge(o Times) Times {
	return Times{Latest(t.Remote, o.Remote), [2]time.Time{Latest(t.Public[0], o.Public[0]), Latest(t.Public[1], o.Public[1])}}
}

// Latest returns the latest of some times.
func Latest(times ...time.Time) (latest time.Time) {
	for _, t := range times {
		if t.After(latest) {
			latest = t
		}
	}
	return latest
}

// Log records arrivals. It is safe for concurrent use, and the zero Log is ready to use.
type Log struct {
	remote stamp
	public [2]stamp
	own    atomic.Pointer[[]netip.Addr]
}

// SetOwn sets the public addresses of this location. Traffic from them has not crossed the internet.
func (l *Log) SetOwn(addrs []netip.Addr) { l.own.Store(&addrs) }

func (l *Log) isOwn(a netip.Addr) bool {
	own := l.own.Load()
	return own != nil && slices.Contains(*own, a.Unmap())
}

// stamp is a time that many goroutines read and few write.
type stamp struct{ at atomic.Pointer[time.Time] }

func (s *stamp) load() time.Time {
	if at := s.at.Load(); at != nil {
		return *at
	}
	return time.Time{}
}

func (s *stamp) isOutdated(now time.Time) bool {
	at := s.at.Load()
	return at == nil || now.Sub(*at) > precision
}

// Note records an arrival.
func (l *Log) Note(from netip.Addr, now time.Time) {
	if from.IsLoopback() || !from.IsValid() {
		return
	}
	if l.remote.isOutdated(now) {
		l.remote.at.Store(new(now))
	}
	public := &l.public[0]
	if !from.Unmap().Is4() {
		public = &l.public[1]
	}
	if public.isOutdated(now) && IsPublic(from) && !l.isOwn(from) {
		public.at.Store(new(now))
	}
}

// Last returns the times of the last arrivals.
func (l *Log) Last() Times {
	return Times{Remote: l.remote.load(), Public: [2]time.Time{l.public[0].load(), l.public[1].load()}}
}

// IsPublic reports whether an address is outside the networks of RFC 1918, RFC 4193 and RFC 6598.
func IsPublic(a netip.Addr) bool {
	shared := netip.PrefixFrom(netip.AddrFrom4([4]byte{100, 64}), 10)
	return !a.IsPrivate() && a.IsGlobalUnicast() && !shared.Contains(a.Unmap())
}

package backend

import (
	"context"
	"maps"
	"net/netip"
	"time"
)

const sweepEvery = 500 * time.Millisecond

// sweep applies changes that depend on time only, so that they do not need
// requests: trips end, records and connections expire, names without an answer
// are looked up again. The addresses of names change only after a call of
// Renew.
func (b *Backends) sweep(ctx context.Context) {
	tick := time.NewTicker(sweepEvery)
	defer tick.Stop()
	b.pass(ctx)
	for {
		select {
		case <-ctx.Done():
			return
		case <-b.renewed:
			b.renew(ctx)
		case <-tick.C:
			b.pass(ctx)
		}
	}
}

// pass applies such changes once.
func (b *Backends) pass(ctx context.Context) {
	now := time.Now()
	circuits, origins := b.watched()
	for _, c := range circuits {
		c.advance(now)
	}
	for _, o := range origins {
		b.tend(ctx, o, now)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.sampleActivity(now)
}

// Renew has the addresses of every host read again in the background, because
// they may have changed. It does not block.
func (b *Backends) Renew() {
	select {
	case b.renewed <- struct{}{}:
	default: // that is pending already
	}
}

// renew adopts the present addresses of names.
func (b *Backends) renew(ctx context.Context) {
	now := time.Now()
	_, origins := b.watched()
	for _, o := range origins {
		if o.now.Load() != nil {
			o.look(ctx, now)
		}
	}
}

// tend maintains one origin. A first lookup may take long and has a goroutine
// of its own.
func (b *Backends) tend(ctx context.Context, o *origin, now time.Time) {
	if o.now.Load() != nil {
		o.age(now)
		return
	}
	if !o.asking.CompareAndSwap(false, true) {
		return
	}
	b.running.Go(func() {
		defer o.asking.Store(false)
		ctx, cancel := context.WithTimeout(ctx, o.way.timeouts.Connect)
		defer cancel()
		o.look(ctx, time.Now())
	})
}

// age removes records of addresses that disappeared long ago, and ends lines
// that are too old.
func (o *origin) age(now time.Time) {
	o.mu.Lock()
	maps.DeleteFunc(o.records, func(_ netip.AddrPort, bad *ejection) bool {
		return !bad.gone.IsZero() && now.Sub(bad.gone) >= keepRecord
	})
	for len(o.records) > mostRecords && o.forgetOldest() {
	}
	o.mu.Unlock()
	if r := o.now.Load(); r != nil {
		for _, a := range r.all {
			a.lines.expire(now)
		}
	}
}

// forgetOldest removes the record of the address that disappeared first; false:
// there is none. Callers hold mu.
func (o *origin) forgetOldest() bool {
	var oldest netip.AddrPort
	for a, bad := range o.records {
		if !bad.gone.IsZero() && (!oldest.IsValid() || bad.gone.Before(o.records[oldest].gone)) {
			oldest = a
		}
	}
	delete(o.records, oldest)
	return oldest.IsValid()
}

// retire ends the origin: no connection is kept any more.
func (o *origin) retire() {
	o.retired.Store(true)
	if r := o.now.Load(); r != nil {
		for _, a := range r.all {
			a.lines.retire()
		}
	}
}

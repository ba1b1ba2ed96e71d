package jwt

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"
)

const (
	// MaxSnapshotBytes limits the document of a Snapshot.
	MaxSnapshotBytes = 60 << 10
	// confirmAge is the age at which unchanged keys are saved again, so that they do not expire.
	confirmAge   = 24 * time.Hour
	maxDisproved = 32
)

// Snapshot is what a provider has published at one time.
type Snapshot struct {
	// Document is JSON with the issuer and the public keys. If they are too large, it has only
	// their checksum, which still invalidates earlier snapshots.
	Document string
	Fetched  time.Time
}

// Store saves the latest Snapshot of each provider and shares it with other gateways. Its
// methods must not block.
type Store interface {
	Load(url string) (Snapshot, bool)
	Save(url string, s Snapshot) error
}

// keys returns nil if the snapshot has no key set.
func (s Snapshot) keys() *keySet {
	var d document
	if json.Unmarshal([]byte(s.Document), &d) != nil {
		return nil
	}
	set, err := parseKeySet(d.Issuer, d.Keys)
	if err != nil {
		return nil
	}
	set.document, set.fetched, set.copied = s.Document, s.Fetched, true
	return set
}

// Plan sets the providers that Refresh keeps up to date. Clients must have no influence on
// the URLs.
func (v *Verifier) Plan(urls []string) {
	urls = slices.Compact(slices.Sorted(slices.Values(urls)))
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, url := range v.planned {
		if _, stays := slices.BinarySearch(urls, url); !stays {
			p := v.providers.Peek(url)
			p.planned, p.err, p.saveErr = false, nil, nil
		}
	}
	for _, url := range urls {
		if v.providers.Peek(url) == nil {
			v.providers.Put(url, &provider{})
		}
		v.providers.Peek(url).planned = true
	}
	v.planned = urls
}

// Refresh starts the fetches that are due, and takes newer keys from the Store. Call it about
// once a second.
// A failed fetch is repeated every fetchInterval.
func (v *Verifier) Refresh(s Sender, now time.Time) {
	v.mu.RLock()
	urls := v.planned
	v.mu.RUnlock()
	for _, url := range urls {
		v.reconcile(url)
		if set, due := v.due(url, now); due {
			v.startFetch(s, url, set, now)
		}
	}
}

func (v *Verifier) due(url string, now time.Time) (*keySet, bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	p := v.providers.Peek(url)
	if p == nil {
		return nil, false
	}
	interval := refreshAge
	if p.err != nil || p.set == nil || p.set.copied {
		interval = fetchInterval
	}
	return p.set, p.offered != "" || now.Sub(p.attempted) >= interval
}

// reconcile compares the keys of a planned provider with the Store, and updates the older side.
func (v *Verifier) reconcile(url string) {
	v.mu.RLock()
	p := v.providers.Peek(url)
	planned := p != nil && p.planned
	v.mu.RUnlock()
	if !planned || v.store == nil {
		return
	}
	p.reconciling.Lock()
	defer p.reconciling.Unlock()
	stored, found := v.store.Load(url)
	v.mu.Lock()
	if p.offered = ""; found {
		p.consider(stored)
	}
	set := p.set
	v.mu.Unlock()

	var err error
	if set != nil && set.tooLarge {
		err = fmt.Errorf("they are larger than %d bytes", MaxSnapshotBytes)
	}
	if set.replaces(stored) {
		err = cmp.Or(v.store.Save(url, Snapshot{set.document, set.fetched}), err)
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	p.saveErr = err
}

// replaces reports whether a key set has to be saved. A copy never is, so that an old one
// cannot bring back a key that the provider has withdrawn.
func (set *keySet) replaces(stored Snapshot) bool {
	if set == nil || set.copied {
		return false
	}
	lead := set.fetched.Sub(stored.Fetched)
	return lead >= confirmAge || lead > 0 && set.document != stored.Document
}

// consider uses a stored snapshot if this gateway has nothing better. As long as the provider
// responds, a newer snapshot only causes a fetch.
func (p *provider) consider(s Snapshot) {
	switch {
	case p.set != nil && p.set.document == s.Document:
	case p.set == nil || p.set.copied:
		p.set = s.keys()
	case !s.Fetched.After(p.set.fetched) || slices.Contains(p.disproved, s.Document):
	case p.err != nil:
		p.set = s.keys()
	default:
		p.offered = s.Document
	}
}

// accept records a successful fetch. offered is the document that it had to confirm, if any.
// One URL can lead to different providers in different regions, whose gateways must not keep
// making each other fetch.
func (p *provider) accept(set *keySet, offered string) {
	if p.set == nil || p.set.document != set.document || len(p.disproved) == maxDisproved {
		p.disproved = nil
	} else if offered != "" {
		p.disproved = append(p.disproved, offered)
	}
	set.fetched, p.set = p.attempted, set
}

// Missing returns the URLs of the planned providers whose keys are unknown.
func (v *Verifier) Missing() []string {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return slices.DeleteFunc(slices.Clone(v.planned), func(url string) bool { return v.providers.Peek(url).set != nil })
}

// Check returns why the keys of a provider would not be available. It stores nothing.
func (v *Verifier) Check(ctx context.Context, s Sender, url string) (err error) {
	set, _ := v.heldKeys(url)
	if set == nil && v.store != nil {
		stored, _ := v.store.Load(url)
		set = stored.keys()
	}
	if set != nil && len(set.keys) > 0 {
		return nil
	}
	if set, err = discover(ctx, s, url); err == nil && len(set.keys) == 0 {
		return errors.New("the key set has no signing keys")
	}
	return err
}

package dnsserver

import (
	"errors"
	"fmt"
	"net/netip"
	"sync/atomic"
	"time"

	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// Content is the data that the server answers from. It must not be modified after it is
// passed to Build.
type Content struct {
	Zones    []Zone
	Snapshot *routing.Snapshot
	Texts    []Text // TXT records besides those of the zones
	Keys     []Key  // keys that may sign updates of Texts; empty disables updates
	// ZoneKeys has the DNSSEC keys of the signed zones, by origin. If an entry is nil, queries
	// that need the keys are refused. A zone without an entry is unsigned.
	ZoneKeys map[dnswire.Name]*ZoneKeys
	// HTTPS and LocationHTTPS have the endpoints and the locations with a TLS
	// listener. HTTPS records are answered if all endpoints of an answer have one,
	// with the same port and protocols.
	HTTPS         map[routing.EndpointID]ServiceBinding
	LocationHTTPS map[routing.LocationID]ServiceBinding
	NoHTTPS       map[routing.ProfileID]bool // the profiles that never get one
	// Lifetimes has the endpoints whose addresses are those of a name: they limit
	// the TTL of answers.
	Lifetimes map[routing.EndpointID]Lifetime
	// LocationLifetimes does the same for locations whose gateways have host names.
	LocationLifetimes map[routing.LocationID]Lifetime
	// Unwrap returns the IPv4 address embedded in a resolver's 6to4 or Teredo address, and
	// other addresses unchanged. It may be nil.
	Unwrap func(netip.Addr) netip.Addr
	// Stale marks answers as possibly out of date: EDE 3, TTL of dynamic
	// answers at most 10 s.
	Stale bool
	// Prepared, if not nil, is used if it is for the same plan and zones, whose serials may differ.
	Prepared *Prepared
}

// Lifetime limits how long the addresses of a name may be cached. It is called
// for every answer, from any number of goroutines.
type Lifetime interface {
	// Left returns seconds, at least 1.
	Left(f routing.Family, now time.Time) uint32
}

// Times to live, in seconds.
const (
	minSOATTL     = 5
	maxSOATTL     = 30
	clientSOATTL  = 10 // longest for a negative answer that depends on the client
	staleTTL      = 10
	refusedAnyTTL = 3600 // of the HINFO record that stands for type ANY
)

// Timers of the SOA record if the zone sets no others, in seconds. No secondary
// uses them: zones are not transferred.
const (
	soaRefresh = 3600
	soaRetry   = 600
	soaExpire  = 1209600
)

// View is a Content with all answers packed: every name, and every answer of
// every profile. It is immutable.
type View struct {
	content Content
	tree    *tree
	overlay *tree // names that Texts add or change; nil if there are none
	answers answers
	secure  []bool        // by ProfileID: some endpoint has a TLS listener
	used    []atomic.Bool // by ProfileID, for TakeUsed; shared by the Views of one plan
	counts  *answerCounts // shared by the Views of one plan
}

// Build makes the View of a Content. prev is the View it replaces, or nil: its
// counters are continued. The error lists everything that is wrong.
func Build(c Content, prev *View) (*View, error) {
	v := &View{content: c}
	v.counts = newAnswerCounts(v.plan(), prev)
	if plan := v.plan(); plan != nil {
		v.used = make([]atomic.Bool, len(plan.Profiles))
	}
	if err := v.checkProfiles(); err != nil {
		return nil, err
	}
	if v.tree = c.Prepared.take(v.plan(), c.Zones); v.tree == nil {
		var err error
		if v.tree, err = buildTree(v); err != nil {
			return nil, err
		}
	}
	v.overlay = v.overlayOf(c.Texts)
	v.secure = v.secureProfiles()
	return v, v.addAnswers()
}

// With returns a copy of v with a new snapshot of the same Plan and the given
// staleness. The cost depends on the number of new answers, not on the number of names.
func (v *View) With(s *routing.Snapshot, stale bool) (*View, error) {
	next := *v
	next.content.Snapshot, next.content.Stale = s, stale
	if old := v.content.Snapshot; s.Structure != old.Structure || s.Generation() != old.Generation() {
		next.answers = nil // SetIDs were assigned again
	}
	return &next, next.addAnswers()
}

// WithZoneKeys returns a copy of v with its DNSSEC keys replaced.
func (v *View) WithZoneKeys(keys map[dnswire.Name]*ZoneKeys) *View {
	next := *v
	next.content.ZoneKeys = keys
	return &next
}

// LargestTTL returns the longest time, in seconds, for which a resolver may cache any record
// of the zones other than their keys.
func (v *View) LargestTTL() uint32 {
	ttl := max(refusedAnyTTL, v.tree.largestTTL)
	for _, t := range v.content.Texts {
		ttl = max(ttl, t.TTL)
	}
	return ttl
}

// resolver returns the address by which a resolver is located.
func (v *View) resolver(a netip.Addr) netip.Addr {
	if v.content.Unwrap == nil || a.Is4() {
		return a
	}
	return v.content.Unwrap(a)
}

// plan returns the plan of the snapshot, nil if there is no snapshot. Its
// address is the same as long as the plan is.
func (v *View) plan() *routing.Plan {
	if v.content.Snapshot == nil {
		return nil
	}
	return v.content.Snapshot.Plan()
}

// checkProfiles refuses ids that the snapshot does not have.
func (v *View) checkProfiles() error {
	known := 0
	if plan := v.plan(); plan != nil {
		known = len(plan.Profiles)
	}
	var errs []error
	for _, z := range v.content.Zones {
		for name, id := range z.Profiles {
			if int(id) >= known {
				errs = append(errs, fmt.Errorf("zone %q: profile %d at %q: the id must be less than %d", z.Origin, id, name, known))
			}
		}
	}
	return errors.Join(errs...)
}

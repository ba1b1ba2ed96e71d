package resolver

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/miekg/dns"

	"meridian/internal/network/dnswire"
)

// These constants control when a negative answer (NXDOMAIN or NODATA) is trusted.
const (
	relatedWindow    = 10 * time.Minute // names that stop resolving within this window may share a cause
	unconfirmedDelay = 2 * time.Minute  // how long to distrust a negative answer that cannot be verified
	maxComparisons   = 8                // maximum number of other names to query for comparison
)

// answerHistory records when a name last resolved and when it stopped resolving. Server failures do
// not affect it.
type answerHistory struct {
	found  time.Time // time of the last positive answer, if any
	denied time.Time // time of the first negative answer since the name last resolved
}

// otherNames counts how many other cached names still resolve when one name stops resolving. If
// many fail together, the DNS server is probably faulty.
type otherNames struct {
	found     int // names that still resolve
	denied    int // names whose negative answers began at about the same time
	lost      int // like denied, but counts only names that used to resolve
	unchecked int // names whose last result is too old to be useful
}

// doubt returns a reason to distrust a negative DNS answer, or "" to trust it. had is true if the
// name used to resolve, and hasSOA is true if the answer includes the zone's SOA record. age is the
// time since the first negative answer.
func (t otherNames) doubt(had, hasSOA bool, age time.Duration) string {
	lost := t.lost + 1
	switch {
	case t == otherNames{}:
		if hasSOA || age >= unconfirmedDelay {
			return ""
		}
		return "there is no other name to check the server with"
	case t.found == 0:
		return "no other name has resolved since"
	case had && lost > 1 && lost >= t.found:
		return fmt.Sprintf("%d of %d names stopped resolving at the same time", lost, lost+t.found)
	}
	return ""
}

// checkDenial keeps a faulty DNS server from erasing the cached addresses of e. It replaces
// untrustworthy negative answers in results with Doubtful errors. It also updates e.history. r.mu
// must be held.
func (r *Resolver) checkDenial(e *entry, due [2]bool, results *[2]result, now time.Time) {
	found, denied := e.outcome(due, results)
	if found {
		e.history = answerHistory{found: now}
	}
	if !denied {
		return
	}
	first := e.history.denied.IsZero()
	if first {
		e.history.denied = now
	}
	others := r.compare(e, now)
	if first && len(e.families[0].addrs)+len(e.families[1].addrs) > 0 {
		return // the first negative answer removes no addresses, so it needs no check yet
	}
	hasSOA := results[0].zone || results[1].zone
	why := others.doubt(!e.history.found.IsZero(), hasSOA, now.Sub(e.history.denied))
	if why == "" {
		return
	}
	for i := range results {
		if due[i] {
			results[i].err = &Error{Name: e.name, Kind: Doubtful, Detail: results[i].err.Kind.Error() + ", but " + why}
		}
	}
}

// outcome summarizes a lookup. found is true if the lookup returned an address. denied is true if
// the latest IPv4 and IPv6 answers are both negative.
func (e *entry) outcome(due [2]bool, results *[2]result) (found, denied bool) {
	denied = true
	for i := range results {
		err := e.families[i].err
		if due[i] {
			err = results[i].err
			found = found || err == nil
		}
		denied = denied && err != nil && err.Kind.denial()
	}
	return found, denied
}

// denial reports whether k is a negative answer, trusted or not. An alias loop does not count.
func (k Kind) denial() bool { return k == NXDomain || k == NoData || k == Doubtful }

// compare counts how many other cached names still resolve, to tell a deleted name from a faulty
// server. It also refreshes up to maxComparisons outdated names in the background. r.mu must be
// held.
func (r *Resolver) compare(e *entry, now time.Time) otherNames {
	var t otherNames
	for _, o := range r.entries.All() {
		switch known := o.history; {
		case o == e || known == answerHistory{}:
		case !known.denied.IsZero():
			if known.denied.Sub(e.history.denied).Abs() <= relatedWindow {
				t.denied++
				if !known.found.IsZero() {
					t.lost++
				}
			}
		case !known.found.Before(e.history.denied):
			t.found++
		default:
			if t.unchecked++; t.unchecked <= maxComparisons {
				r.force(o, now)
			}
		}
	}
	return t
}

// Doubtful counts the watched or recently used names whose negative answer is not trusted, because
// the DNS server may be faulty. It also returns the error for one of those names. It skips the
// names in except.
func (r *Resolver) Doubtful(except ...dnswire.Name) (names int, example error) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	for _, e := range r.entries.All() {
		if len(e.subs) == 0 && time.Since(e.used) > relatedWindow {
			continue
		}
		for i := range e.families {
			if err := e.families[i].err; err != nil && err.Kind == Doubtful && !slices.Contains(except, e.name) {
				names, example = names+1, err
				break
			}
		}
	}
	return names, example
}

// Works reports whether the servers can resolve names in a top-level domain, such as "net.". They must
// answer for a random name, which they cannot have cached. They must also know the root's name servers,
// because a faulty server may deny every name.
func (r *Resolver) Works(ctx context.Context, domain string) bool {
	ctx, cancel := context.WithTimeout(ctx, r.budget())
	defer cancel()
	random := dnswire.Name(fmt.Sprintf("meridian-%x.%s", rand.Uint64(), domain))
	if got := r.lookup(ctx, random, dns.TypeA, 0); got.err != nil && !got.err.Kind.Definite() {
		return false
	}
	roots, _ := r.NameServers(ctx, ".") // there are none after an error
	return len(roots) > 0
}

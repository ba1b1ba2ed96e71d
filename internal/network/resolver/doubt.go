package resolver

import (
	"fmt"
	"time"
)

// Rules for doubting denials. A denial is a negative answer: NXDOMAIN or
// NODATA.
const (
	atOnce     = 10 * time.Minute // denials that begin within this window are considered related
	aloneFor   = 2 * time.Minute  // how long a name without any confirmation has to be denied
	comparison = 8                // other names queried again for comparison
)

// record is the history of servers' answers about one name. Failures are no
// answers.
type record struct {
	found  time.Time // when a server last gave addresses; zero: never
	denied time.Time // since when servers answer that there are none; zero: they do not
}

// tally counts the answers about other names while one is denied.
type tally struct {
	found  int // were answered with addresses since
	denied int // are denied too, since about the same time
	lost   int // of these, had addresses before
	open   int // had addresses, and were not queried since
}

// doubt returns the reason for blaming a denial on the server rather than the name, or
// "" if the denial is accepted. had is true if the name had addresses before, vouched
// is true if the denial names its zone, and age is how long the name has been denied.
func (t tally) doubt(had, vouched bool, age time.Duration) string {
	lost := t.lost + 1
	switch {
	case t == tally{}:
		if vouched || age >= aloneFor {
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

// weigh records the servers' answers about e. If they deny all of it and the
// denial is doubted, the results become failures, which remove no address. r.mu
// is held.
func (r *Resolver) weigh(e *entry, due [2]bool, results *[2]result, now time.Time) {
	found, denied := e.outcome(due, results)
	if found {
		e.record = record{found: now}
	}
	if !denied {
		return
	}
	first := e.record.denied.IsZero()
	if first {
		e.record.denied = now
	}
	others := r.compare(e, now)
	if first && len(e.both[0].addrs)+len(e.both[1].addrs) > 0 {
		return // removes no address yet, and the other names have been queried
	}
	vouched := results[0].zone || results[1].zone
	why := others.doubt(!e.record.found.IsZero(), vouched, now.Sub(e.record.denied))
	if why == "" {
		return
	}
	for i := range results {
		if due[i] {
			results[i].err = &Error{Name: e.name, Kind: Doubtful, Detail: results[i].err.Kind.Error() + ", but " + why}
		}
	}
}

// outcome reports whether new results gave e an address, or leave it denied in
// both families.
func (e *entry) outcome(due [2]bool, results *[2]result) (found, denied bool) {
	denied = true
	for i := range results {
		err := e.both[i].err
		if due[i] {
			err = results[i].err
			found = found || err == nil
		}
		denied = denied && err != nil && err.Kind.denial()
	}
	return found, denied
}

// denial reports whether a server answered that there is no address, whether
// that is accepted or not. A loop of aliases is no denial.
func (k Kind) denial() bool { return k == NXDomain || k == NoData || k == Doubtful }

// compare counts the answers about other names, and queries some again that
// were not queried since e is denied. r.mu is held.
func (r *Resolver) compare(e *entry, now time.Time) tally {
	var t tally
	for _, o := range r.entries {
		switch known := o.record; {
		case o == e || known == record{}:
		case !known.denied.IsZero():
			if known.denied.Sub(e.record.denied).Abs() <= atOnce {
				t.denied++
				if !known.found.IsZero() {
					t.lost++
				}
			}
		case !known.found.Before(e.record.denied):
			t.found++
		default:
			if t.open++; t.open <= comparison {
				r.force(o, now)
			}
		}
	}
	return t
}

// Doubtful counts the names in use whose denial is doubted, and returns why one
// of them is; nil without any.
func (r *Resolver) Doubtful() (names int, example error) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	for _, e := range r.entries {
		if len(e.subs) == 0 && time.Since(e.used) > atOnce {
			continue
		}
		for i := range e.both {
			if err := e.both[i].err; err != nil && err.Kind == Doubtful {
				names, example = names+1, err
				break
			}
		}
	}
	return names, example
}

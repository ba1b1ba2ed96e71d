package healthprobe

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/routing"
)

// A target with EachAddress has a health status for each address of its name, in addition
// to its own. Each address has a Tracker, an Entry in the row and a Decision, so that the
// same rules apply to it as to a target.

// AddressVerdict is this node's view of the health of one address of a target.
type AddressVerdict struct {
	Addr   netip.Addr
	Health routing.Health
	Since  time.Time // of Health
	Last   Result    // the last probe, which may be inconclusive
}

// Failing reports whether the address is down, or has only failed its probes so far.
func (v *AddressVerdict) Failing() bool {
	return v.Health == routing.Down || v.Health == routing.Unchecked && v.Last.Reason.Failure()
}

// addressWatch tracks one address of a watch.
type addressWatch struct {
	tracker  Tracker
	last     Result
	observed time.Time // when the last conclusive result counted; zero if none has
}

// addressPrefix begins the ID of an address. No ID of a target begins with it.
const addressPrefix = "#"

// addressID returns the ID under which an address of a target appears in rows. The ID
// consists of its own hash, so a node can decode a row before it has looked the name up.
func addressID(target TargetID, a netip.Addr) TargetID {
	return addressIDOf(TargetHash(target + "@" + TargetID(a.Unmap().String())))
}

func addressIDOf(hash uint64) TargetID {
	return TargetID(fmt.Sprintf("%s%016x", addressPrefix, hash))
}

// addressHash returns the hash that id consists of, if it is the ID of an address.
func addressHash(id TargetID) (hash uint64, ok bool) {
	digits, ok := strings.CutPrefix(string(id), addressPrefix)
	if !ok {
		return 0, false
	}
	hash, err := strconv.ParseUint(digits, 16, 64)
	return hash, err == nil
}

// addressCheck returns the check for the addresses of a target. Only the numbers of
// failures and successes apply to them, because an operator cannot release an address.
func addressCheck(c Check) Check {
	c.Failback, c.Initial, c.HoldDown.Off = FailbackAuto, InitialServe, true
	return c
}

// observeAddresses passes the results of one probe to the trackers of w's addresses, and
// forgets the addresses that the name no longer has. The caller must hold the lock.
func (m *Monitor) observeAddresses(w *watch, results []Result, now time.Time) {
	if len(results) == 0 { // the name was not resolved, so nothing is known about its addresses
		return
	}
	next := make([]addressWatch, len(results))
	for i, r := range results {
		a := &next[i]
		if at := slices.IndexFunc(w.addresses, func(old addressWatch) bool { return old.last.Addr == r.Addr }); at >= 0 {
			*a = w.addresses[at]
		} else {
			a.tracker = NewTracker(addressID(w.target.ID, r.Addr), addressCheck(w.target.Check), now)
		}
		a.last = r
		if !r.Reason.Unknown() {
			a.observed = now
		}
		change, changed := a.tracker.Observe(now, r)
		if changed && len(results) > 1 && (change.Old == routing.Down || change.New == routing.Down) {
			change.Target, change.Addr = w.target.ID, r.Addr
			m.notifier.queueForLog(change)
		} else if changed {
			m.notifier.wake()
		}
	}
	w.addresses = next
}

// inheritAddresses takes over the addresses of old, which probed the same name with
// another check.
func (w *watch) inheritAddresses(old *watch) {
	if !w.target.EachAddress {
		return
	}
	w.addresses = slices.Clone(old.addresses)
	for i := range w.addresses {
		w.addresses[i].tracker.Rebase(addressCheck(w.target.Check))
	}
}

// appendAddressVerdicts appends the verdicts on w's addresses, in ascending order.
func (w *watch) appendAddressVerdicts(out []AddressVerdict) []AddressVerdict {
	for i := range w.addresses {
		a := &w.addresses[i]
		out = append(out, AddressVerdict{Addr: a.last.Addr, Health: a.tracker.health, Since: a.tracker.since, Last: a.last})
	}
	return out
}

// appendAddressEntries adds the entries of w's addresses to those of a row. It adds none
// for a name with a single address or on standby, or if the row would exceed MaxTargets.
func (w *watch) appendAddressEntries(entries []Entry, now time.Time) []Entry {
	if len(w.addresses) < 2 || w.onStandby() || len(entries)+len(w.addresses) > MaxTargets {
		return entries
	}
	for i := range w.addresses {
		a := &w.addresses[i]
		entries = append(entries, a.tracker.entry(a.observed, now, w.target.Check.Interval))
	}
	return entries
}

// addressSubjects returns a Subject for each of s.Addresses, or none if there is only one.
// A new address stays in answers until a quorum has seen it fail, even if the target has InitialWait.
func (s Subject) addressSubjects() (out []Subject) {
	if len(s.Addresses) < 2 {
		return nil
	}
	for _, a := range s.Addresses {
		out = append(out, Subject{Target: addressID(s.Target, a), Interval: s.Interval, Drilled: s.Drilled})
	}
	return out
}

// UsableAddresses returns addrs without the addresses that are down. If all addresses of
// one IP version are down, it keeps them, because failed probes never empty a DNS answer.
func (r Decision) UsableAddresses(addrs []netip.Addr) []netip.Addr {
	if len(r.DownAddresses) == 0 {
		return addrs
	}
	hasUsable := map[bool]bool{} // by Is4
	for _, a := range addrs {
		hasUsable[a.Is4()] = hasUsable[a.Is4()] || !slices.Contains(r.DownAddresses, a)
	}
	return slices.DeleteFunc(slices.Clone(addrs), func(a netip.Addr) bool {
		return hasUsable[a.Is4()] && slices.Contains(r.DownAddresses, a)
	})
}

// FamiliesDown reports, by family, whether all of addrs in that family are down while the other
// family has an address that is not.
func (r Decision) FamiliesDown(addrs []netip.Addr) (down [2]bool) {
	var has, usable [2]bool
	for _, a := range addrs {
		f := familyOf(a)
		has[f], usable[f] = true, usable[f] || !slices.Contains(r.DownAddresses, a)
	}
	for f := range down {
		down[f] = has[f] && !usable[f] && usable[1-f]
	}
	return down
}

// SameStatus reports whether two decisions have the same effect on answers and assessments.
func (r Decision) SameStatus(o *Decision) bool {
	return r.Health == o.Health && r.Failing == o.Failing && r.Resort == o.Resort && r.NotChecked == o.NotChecked &&
		r.Disputed == o.Disputed && slices.Equal(r.DownAddresses, o.DownAddresses)
}

package healthprobe

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"meridian/internal/network/arrivals"
	"meridian/routing"
)

// MaxObservers is the most observers whose rows a Quorum keeps.
const MaxObservers = 4096

// rowGrace is how long the last rows of a location count in any case. Every node
// sends or renews its row once a second.
const rowGrace = 3 * time.Second

// longSilence is the time without a row after which an observer is assumed to be
// cut off, even if its location was not found down.
const longSilence = 10 * time.Second

// spreadTime is how long a change of a health status takes to appear in the rows
// of all nodes.
const spreadTime = 2 * time.Second

// ErrTooManyObservers is returned for a row that would exceed MaxObservers.
var ErrTooManyObservers = errors.New("too many observers")

// Subject is a target a Quorum decides about.
type Subject struct {
	Target  TargetID
	Place   string               // Target.Place; a status does not outlast it
	Own     routing.LocationName // the location that it belongs to, if any
	Service bool                 // it stands for one service, so it does not show whether Own is lost
	// Near is Own, or else the location that the target is known to be in.
	Near routing.LocationName
	// Group names its closest neighbors there: the addresses of one gateway, or the targets of one profile.
	Group string
	// Relays is true for Meridian's own gateways, which are of some use as long as they respond.
	Relays bool
	Peers  string // see Target
	// BesideGateways is true if its profile can also send clients to the gateways of a location.
	BesideGateways bool

	Interval time.Duration
	Initial  Initial // status before any decision has been made

	// Drilled is the location of the target if an outage drill simulates its loss. It is
	// then absent from this decision, as it would be after a real loss.
	Drilled routing.LocationName

	Addresses []netip.Addr // addresses that are decided about separately; see Target.EachAddress
}

// Equal reports whether all fields are equal.
func (s Subject) Equal(o Subject) bool {
	return s.Target == o.Target && s.Own == o.Own && s.Service == o.Service && s.Near == o.Near && s.Group == o.Group &&
		s.Relays == o.Relays && s.Interval == o.Interval && s.Initial == o.Initial &&
		s.Peers == o.Peers && s.BesideGateways == o.BesideGateways &&
		s.Drilled == o.Drilled && s.Place == o.Place && slices.Equal(s.Addresses, o.Addresses)
}

// Quorum holds the received rows and the decided health statuses. It is pure: it takes
// the current time as an argument and returns any changes. It is not safe for
// concurrent use. The zero Quorum is ready to use.
type Quorum struct {
	Here routing.LocationName // this node's location

	rows    map[string]received
	held    map[TargetID]routing.Health
	history map[TargetID]targetHistory

	lost     map[routing.LocationName]bool      // as of the last decision
	returned map[routing.LocationName]time.Time // see Elector.Returned
	heard    map[routing.LocationName]time.Time // its latest row, or else when it became an elector

	cutOffUntil time.Time // see Electorate.CutOffUntil
	// doubtConfirmed is true once the others have found this location lost while it doubts its own network.
	// It lasts as long as the doubts, because the others may see the repair first.
	doubtConfirmed bool

	decided, unsettled time.Time // the last calls of Decide and Unsettle
}

// targetHistory is what a Quorum remembers about a target besides its status.
type targetHistory struct {
	place    string
	moved    time.Time // when place last changed; zero if it never did
	changed  time.Time // when the status last changed at this node; zero if it never did
	steady   time.Time // see steadySince
	minority time.Time // when it was last decided by a minority of locations

	// provisional is set if the target went down while at least half of all locations were
	// out of contact, and no majority has confirmed that. Other nodes must not adopt such a status.
	provisional bool
	confirmed   bool // several locations vote down, and most locations are present

	relays          bool // see Subject
	added           bool // see Quorum.added
	aging           bool // a vote will change as time passes
	wasUp           bool
	notChecked      bool
	unanchored      bool // the votes do not decide, because no reference responds
	responds        bool // see Electorate.respondsTo
	held            bool // it passes its check, but is still held down
	refuted         bool // it responds to other locations, and none of them votes up
	reachedByAny    bool // some elector votes up
	reachedByOthers bool // a location other than its own votes up, and none votes down
}

// received is a row with its times on this node's clock.
type received struct {
	row         Row
	written     time.Time
	at          time.Time // when the row was last renewed, or else written
	reconnected time.Time // when rows resumed after the observer was cut off; zero if it never was
	cutOff      time.Time // failures that began earlier are not due to that; zero if all may be
}

// predatesReconnect reports whether a failure may be a leftover of the time when
// the observer was cut off: it began before the observer reconnected, and no
// probe that certainly started afterwards has confirmed it.
func (h *received) predatesReconnect(e *Entry, interval time.Duration) bool {
	if e.Health != routing.Down || e.First.IsZero() || h.reconnected.IsZero() {
		return false
	}
	began, probed := h.written.Add(-h.row.At.Sub(e.First)), h.at.Add(-e.AgeAt(h.row.Renewed, interval))
	return began.After(h.cutOff) && began.Before(h.reconnected) && probed.Before(h.reconnected.Add(interval+rowGrace))
}

// Receive stores a row, given the time at which it was written. It ignores an older or
// repeated row and returns false. A row outside the limits is refused.
func (q *Quorum) Receive(written time.Time, r Row) (bool, error) {
	old, known := q.rows[r.Observer]
	repeats := known && r.Repeats(old.row)
	if !repeats {
		if err := r.Validate(); err != nil {
			return false, fmt.Errorf("receiving a row: %w", err)
		}
	}
	if known && !r.newer(old.row) {
		return false, nil
	}
	if !known && len(q.rows) >= MaxObservers {
		return false, fmt.Errorf("receiving the row of %q: %w (the limit is %d)", r.Observer, ErrTooManyObservers, MaxObservers)
	}
	if q.rows == nil {
		q.rows = make(map[string]received)
	}
	next := q.afterRow(old, known, written, r)
	if q.rows[r.Observer] = next; !repeats || next.at.Sub(old.at) >= rowGrace {
		q.Unsettle(arrivals.Latest(next.at, q.decided))
	}
	return true, nil
}

// afterRow returns the state of an observer that has sent a row.
func (q *Quorum) afterRow(old received, known bool, written time.Time, r Row) received {
	next := received{row: r, written: written, at: written.Add(r.Renewed), reconnected: old.reconnected, cutOff: old.cutOff}
	// The votes of others can bring a location back before its own rows arrive.
	returned := q.returned[r.Location]
	wasLost := q.lost[r.Location] || returned.After(old.at) && next.at.Sub(returned) < longSilence
	switch gap := next.at.Sub(old.at); {
	case gap <= rowGrace:
	case wasLost, known && gap >= longSilence:
		next.reconnected, next.cutOff = next.at, time.Time{}
	case known && r.Location != q.Here: // long enough for fast probes to fail
		next.reconnected = next.at
		if old.at.Sub(old.reconnected) > longSilence {
			next.cutOff = old.at.Add(-rowGrace)
		}
	}
	return next
}

// WasCutOff reports whether a change of a health status at some time may be due to a loss of this
// node's own network, which has ended since.
func (q *Quorum) WasCutOff(changed time.Time) bool {
	return changed.Before(q.cutOffUntil.Add(spreadTime))
}

// Observers returns the number of rows.
func (q *Quorum) Observers() int { return len(q.rows) }

// Remove drops an observer that has left for good.
func (q *Quorum) Remove(observer string) {
	delete(q.rows, observer)
	q.Unsettle(q.decided)
}

// Stamp writes the current health statuses into r, so that joining nodes can adopt
// them. Provisional ones are written as Unchecked. r gets entries of its own, because the
// entries of a received row are shared and must not change.
func (q *Quorum) Stamp(r *Row) {
	r.Entries = slices.Clone(r.Entries)
	for i := range r.Entries {
		e := &r.Entries[i]
		if q.history[e.Target].provisional {
			e.Held = routing.Unchecked
		} else if h, known := q.held[e.Target]; known {
			e.Held = h
		}
	}
}

// Decide decides about every subject and returns all decisions, in the order of
// the subjects; a caller compares Health with that of the previous decision.
// Locations are those with a registered probing node. A location is lost if all
// its gateways among the subjects were down before this call. A subject without
// a verdict starts with the one that most rows contain.
func (q *Quorum) Decide(now time.Time, locations []routing.LocationName, subjects []Subject) []Decision {
	absent, added := q.absent(now, locations, subjects), q.added(subjects)
	panels := map[routing.LocationName]panel{} // by Subject.Drilled
	decisions := make([]Decision, 0, len(subjects))
	held := make(map[TargetID]routing.Health, len(subjects))
	history := make(map[TargetID]targetHistory, len(subjects))
	votes := make([]Vote, 0, len(q.rows))
	changing := slices.ContainsFunc(locations, func(l routing.LocationName) bool { return absent[l] })
	decide := func(s Subject) Decision {
		p, built := panels[s.Drilled]
		if !built {
			p = q.newPanel(locations, subjects, func(l routing.LocationName) bool { return absent[l] || l == s.Drilled })
			panels[s.Drilled] = p
		}
		p.Own, p.Fresh = s.Own, FreshFor(s.Interval)
		var adopted routing.Health
		t := q.history[s.Target]
		before, known := q.held[s.Target]
		if known && t.place != s.Place {
			t, before = t.afterMove(now), s.begin(routing.Unchecked)
		}
		votes, adopted = votesOn(votes[:0], now, p.observers, s, &t)
		p.expireSuperseded(now, votes)
		if !known {
			before, t.added = s.begin(adopted), added[s.Target]
		}
		e, blind := p.withoutBlind(votes)
		decision := resolve(before, e, votes)
		if decision.Target = s.Target; decision.Electors == 0 {
			decision.NotChecked = blind
		}
		changing = changing || t.mayChange(known, before, &decision)
		t.update(now, before, &decision, &p)
		t.steady, t.notChecked = e.steadySince(votes), decision.NotChecked != ""
		t.place, decision.Moved = s.Place, t.isNewServer() && before == routing.Unchecked
		t.noteVotes(&s, e, &decision, votes)
		held[s.Target], history[s.Target] = decision.Health, t
		return decision
	}
	for _, s := range subjects {
		decision := decide(s)
		for i, address := range s.addressSubjects() {
			if d := decide(address); d.Health == routing.Down || d.Failing {
				decision.DownAddresses = append(decision.DownAddresses, s.Addresses[i])
			}
		}
		decisions = append(decisions, decision)
	}
	followNeighbors(subjects, decisions)
	q.held, q.history, q.decided = held, history, now
	if changing {
		q.Unsettle(now)
	}
	q.updateLost(now, subjects)
	return decisions
}

// update records a decision about a target that had the status before.
func (t *targetHistory) update(now time.Time, before routing.Health, d *Decision, p *panel) {
	minority := p.minority()
	if minority {
		t.minority = now
	}
	t.wasUp = t.wasUp || d.Health == routing.Up
	t.confirmed = !minority && d.Health == routing.Down && d.Cause == CauseMajority && d.Down > 1
	switch {
	case d.Health != before:
		t.changed, t.provisional = now, d.Health == routing.Down && t.lacksMajority(now, d, minority)
	case minority && d.Health == routing.Down && t.changed.After(p.lastContact):
		t.provisional = true // probes can fail sooner than a location is found absent
	case !minority && (d.Cause == CauseHeld || d.Cause == CauseMajority && d.Down > 1):
		t.provisional = false
	}
}

// mayChange reports whether a decision is too recent, or its votes too old, for the quorum to be settled.
func (t *targetHistory) mayChange(known bool, before routing.Health, d *Decision) bool {
	return !known || d.Health != before || t.aging
}

// isNewServer reports whether the target was added or has changed its address, and can be probed.
func (t *targetHistory) isNewServer() bool { return (t.added || !t.moved.IsZero()) && !t.notChecked }

// afterMove returns the history of a new address. Other nodes may have got the plan a moment earlier, but
// their votes cannot be told from those about an old address whose status has only just changed.
func (t *targetHistory) afterMove(now time.Time) targetHistory {
	if now.Sub(t.changed) < 2*time.Second {
		return targetHistory{moved: now, changed: now}
	}
	return targetHistory{moved: now.Add(-time.Second), changed: now}
}

// lacksMajority reports whether a minority made a decision, or a single vote soon afterwards. While the
// other locations return one by one, that vote may still stem from the partition.
func (t *targetHistory) lacksMajority(now time.Time, d *Decision, minority bool) bool {
	return minority || d.Cause == CauseMajority && d.Down < d.Needed && now.Sub(t.minority) < rowGrace
}

// noteVotes records what the votes say besides the status.
func (t *targetHistory) noteVotes(s *Subject, e Electorate, d *Decision, votes []Vote) {
	switch d.Health {
	case routing.Unchecked:
		// Missing hairpin is only a guess until another location has reached the target.
		d.Failing = d.NotChecked == ReasonNoHairpin || onlyFailures(e, votes) || d.Moved
	case routing.Up:
		d.Since = upSince(votes)
	case routing.Down:
		s.rank(d, votes, t.wasUp)
	case routing.Failing:
	}
	others := !slices.Contains(e.deciding(), e.Own)
	t.reachedByAny, t.responds, t.held = d.Up > 0, e.respondsTo(votes), d.Resort == routing.Held
	t.unanchored, t.relays = d.Cause == CauseUnanchored, s.Relays
	t.reachedByOthers = others && d.Up > 0 && d.Down == 0
	t.refuted = others && d.Up == 0 && slices.ContainsFunc(votes, func(v Vote) bool {
		return v.Location != e.Own && v.Health == routing.Down && v.current(e.Fresh) && v.Reason.impaired()
	})
}

// begin is the first verdict on a subject: the one in other nodes' rows, else
// its initial state.
func (s Subject) begin(adopted routing.Health) routing.Health {
	if adopted == routing.Unchecked && s.Initial == InitialWait {
		return routing.Down
	}
	return adopted
}

// votesOn adds the votes on a target to a list, and returns the verdict that
// most fresh rows contain; a tie is none. It leaves out votes that may be about
// the target's previous address, because rows do not name the address.
func votesOn(votes []Vote, now time.Time, observers []received, s Subject, t *targetHistory) ([]Vote, routing.Health) {
	balance, fresh, hint, settled := 0, FreshFor(s.Interval), 0, t.changed.Add(spreadTime)
	t.aging = false
	for i := range observers {
		h := &observers[i]
		b := Vote{Location: h.row.Location, Abstains: h.row.Abstains, RowAge: now.Sub(h.at), Age: -1}
		e := h.row.find(s.Target, &hint)
		outdated := e != nil && h.at.Before(t.moved.Add(longSilence)) &&
			h.written.Add(e.Since.Sub(h.row.At)).Before(t.moved)
		if e != nil && !outdated {
			b.Health, b.Holding, b.Anchored = e.Health, e.Holding, e.anchored(h.row.Anchor)
			leftover := h.predatesReconnect(e, s.Interval)
			b.Abstains = b.Abstains || leftover
			if b.RowAge < rowGrace && !h.at.Before(settled) {
				b.InForce = e.Held
			}
			b.Failing = e.Health == routing.Unchecked && e.Reason.Failure()
			b.Since = h.written.Add(-h.row.At.Sub(e.Since))
			if e.Age >= 0 {
				b.Age = e.AgeAt(h.row.Renewed, s.Interval) + b.RowAge
			}
			t.aging = t.aging || leftover || e.Age >= onSchedule(s.Interval) && b.current(fresh)
			b.Reason, b.Blind, b.Answered, b.Inferred = e.Reason, e.Reason.blind(), e.Answered, e.Inferred
			if b.RowAge < fresh {
				balance += weigh(e.Held)
			}
		}
		votes = append(votes, b)
	}
	return votes, Tipped(balance)
}

// Tipped returns the health status that has a majority, if any. The balance is the
// number of up votes minus the number of down votes.
func Tipped(balance int) routing.Health {
	switch {
	case balance > 0:
		return routing.Up
	case balance < 0:
		return routing.Down
	}
	return routing.Unchecked
}

func weigh(h routing.Health) int {
	switch h {
	case routing.Up:
		return 1
	case routing.Down:
		return -1
	case routing.Unchecked, routing.Failing:
	}
	return 0
}

// anchored reports whether the observer trusts its network for this vote: the target or a
// reference responded, or the observer needs no reference.
func (e Entry) anchored(a Anchor) bool {
	return a == AnchorAnswered || a == AnchorNone || e.Answered || e.Health == routing.Up
}

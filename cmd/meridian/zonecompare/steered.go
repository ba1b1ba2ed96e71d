package zonecompare

import (
	"context"
	"fmt"
	"maps"
	"math"
	"net/netip"
	"slices"

	"github.com/miekg/dns"

	"meridian/internal/network/dnswire"
)

const (
	minSamples       = 32  // of a random answer, plus samplesPerClient for each client
	samplesPerClient = 10  // see minSamples
	maxSamples       = 256 // for each client, which has that many subnets
	// tolerance is the number of standard deviations by which two counts may differ. Chance
	// exceeds it less than once in a million comparisons.
	tolerance = 5
)

// question is the comparison of one name and type.
type question struct {
	*comparison
	result  *nameResult
	name    dnswire.Name
	rrtype  uint16
	profile Profile
	found   []Difference
}

// compare adds the differences to the result. alias is true if both servers have a CNAME, so
// that other types would give the same answers.
func (q *question) compare(ctx context.Context) (alias bool, err error) {
	old, ours, err := q.askBoth(ctx, q.world[0].subnet(0))
	if err != nil {
		return false, err
	}
	varies, err := q.varies(ctx, old)
	if varies {
		err = q.compareClients(ctx)
	} else {
		q.add(differenceKind(old, ours, false), old, ours)
	}
	for _, d := range q.found {
		if d.Kind != "rcode" || len(q.result.differences) == 0 { // otherwise it repeats that the name is absent
			q.result.differences = append(q.result.differences, d)
		}
	}
	return old.isAlias() && ours.isAlias(), err
}

func (q *question) askBoth(ctx context.Context, subnet netip.Prefix) (old, ours Answer, err error) {
	if old, err = q.Old.ask(ctx, q.name, q.rrtype, subnet); err == nil {
		ours, err = q.Meridian.ask(ctx, q.name, q.rrtype, subnet)
	}
	return old, ours, err
}

// varies reports whether either server may have more than one answer.
// A static name varies if the old server returns a subnet scope, or if its answers to three clients differ.
func (q *question) varies(ctx context.Context, first Answer) (bool, error) {
	if q.rrtype != dns.TypeA && q.rrtype != dns.TypeAAAA && q.rrtype != dns.TypeCNAME {
		return first.scoped, nil
	}
	var steered bool
	if q.profile, steered = q.Profiles[q.result.name]; steered || first.scoped {
		return true, nil
	}
	for _, c := range q.world[1:3] {
		if a, err := q.Old.ask(ctx, q.name, q.rrtype, c.subnet(0)); err != nil || differenceKind(first, a, true) != "" {
			return err == nil, err
		}
	}
	return false, nil
}

// add records a difference unless kind is empty. Clients with the same answers share an entry.
func (q *question) add(kind string, old, ours Answer, clients ...client) {
	if kind == "" {
		return
	}
	i := slices.IndexFunc(q.found, func(d Difference) bool {
		return differenceKind(d.Old, old, q.profile.Flattened)+differenceKind(d.Meridian, ours, q.profile.Flattened) == ""
	})
	if i < 0 {
		i, q.found = len(q.found), append(q.found, Difference{Name: q.result.name, Type: dnswire.TypeName(q.rrtype), Kind: kind, Old: old, Meridian: ours})
	}
	if len(clients) == 1 {
		q.found[i].Clients = append(q.found[i].Clients, clients[0].String())
	}
}

func (q *question) compareClients(ctx context.Context) (err error) {
	if q.profile.Random && !q.profile.ByClient {
		return q.compareSamples(ctx, q.world...)
	}
	clients := slices.Clone(q.world)
	for _, network := range slices.Concat(q.Clients, q.profile.Subnets) {
		clients = append(clients, client{network: network})
	}
	for _, c := range clients {
		if q.profile.Random {
			err = q.compareSamples(ctx, c)
		} else {
			err = q.compareClient(ctx, c)
		}
		if err != nil {
			return err
		}
	}
	if len(q.found) == 1 && len(q.found[0].Clients) == len(clients) {
		q.found[0].Clients = nil
	}
	return nil
}

// compareClient asks Meridian again before it reports a difference, because a few answers go to
// another location to measure its latency.
func (q *question) compareClient(ctx context.Context, c client) error {
	old, ours, err := q.askBoth(ctx, c.subnet(0))
	for try := 0; try < 3 && err == nil && q.profile.ByClient && differenceKind(old, ours, true) != ""; try++ {
		ours, err = q.Meridian.ask(ctx, q.name, q.rrtype, c.subnet(0))
	}
	if err == nil {
		q.add(differenceKind(old, ours, q.profile.Flattened), old, ours, c)
	}
	return err
}

// compareSamples compares how often each record occurs. It continues while only one server has
// returned a record, until chance no longer explains that.
// It can miss endpoints with less than about 1% of the answers, or 10% if they are sampled for a single client.
// Weighted and MultiValue profiles are compared in this way, with several hundred samples.
func (q *question) compareSamples(ctx context.Context, clients ...client) error {
	old, ours := tally{counts: map[string]int{}}, tally{counts: map[string]int{}}
	// Meridian always gives one subnet the same answer, which only has to be a possible one.
	sticky := clients[0].subnet(0) == clients[0].subnet(1)
	for i := range maxSamples * len(clients) {
		a, b, err := q.askBoth(ctx, clients[i%len(clients)].subnet(i/len(clients)))
		if err != nil {
			return err
		}
		old.add(a)
		ours.add(b)
		switch {
		case i < minSamples+samplesPerClient*len(clients):
		case !sticky && old.deviates(ours):
			q.addSamples(old, ours, clients)
			return nil
		case old.includes(ours) && (sticky || ours.includes(old)):
			q.compareTTL(old, ours, clients)
			return nil
		}
	}
	if sticky {
		q.addSamples(old, ours, clients)
		return nil
	}
	q.compareTTL(old, ours, clients)
	q.result.notes = append(q.result.notes, fmt.Sprintf("%s has answers that are too rare to compare: the old server gave %s, and Meridian gave %s", q.result.name, old.union, ours.union))
	return nil
}

func (q *question) compareTTL(old, ours tally, clients []client) {
	if old.union.TTL != ours.union.TTL && !q.profile.Flattened {
		q.add("ttl", old.union, ours.union, clients...)
	}
}

func (q *question) addSamples(old, ours tally, clients []client) {
	if kind := differenceKind(old.union, ours.union, true); kind != "" {
		q.add(kind, old.union, ours.union, clients...)
	} else {
		q.add("share", old.withShares(), ours.withShares(), clients...)
	}
}

// tally counts the records in the answers of one server.
type tally struct {
	union   Answer
	counts  map[string]int // by record, or by response code for empty answers
	samples int
}

func (t *tally) add(a Answer) {
	t.samples++
	if len(t.union.Records) == 0 {
		t.union.Rcode = a.Rcode
	}
	t.union.TTL = max(t.union.TTL, a.TTL)
	if len(a.Records) == 0 {
		t.counts[a.Rcode]++
	}
	for _, record := range a.Records {
		if t.counts[record]++; t.counts[record] == 1 {
			t.union.Records = append(t.union.Records, record)
			slices.Sort(t.union.Records)
		}
	}
}

func (t *tally) includes(other tally) bool {
	for record := range other.counts {
		if t.counts[record] == 0 {
			return false
		}
	}
	return true
}

func (t *tally) deviates(other tally) bool {
	return slices.ContainsFunc(slices.AppendSeq(slices.Collect(maps.Keys(t.counts)), maps.Keys(other.counts)), func(record string) bool {
		a, b := float64(t.counts[record]), float64(other.counts[record])
		return math.Abs(a-b) > tolerance*math.Sqrt(a+b)
	})
}

func (t *tally) withShares() Answer {
	out := Answer{Rcode: t.union.Rcode, TTL: t.union.TTL}
	for _, record := range t.union.Records {
		out.Records = append(out.Records, fmt.Sprintf("%s in %d%%", record, 100*t.counts[record]/t.samples))
	}
	return out
}

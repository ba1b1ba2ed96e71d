package routing

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// preferences is the number of endpoints that are ranked in advance for each hash slot (a bucket of
// clients). The clients get the first usable endpoint in their slot's list.
const preferences = 4

// noOrdinal marks an unused entry in a hash slot's list of preferred endpoints.
const noOrdinal = 0xff

// slotTable assigns clients to the endpoints of a Weighted profile. Clients are hashed into buckets
// called slots, and each slot has a list of endpoints in order of preference.
//
// The first endpoint of each list is chosen by Maglev hashing (Eisenbud et al., NSDI 2016, §3.4).
// Shares are therefore accurate to one slot, and changing one endpoint moves few slots between the
// others. The later entries are fallbacks. They divide a failed endpoint's slots among the other
// endpoints by weight, so no other clients move.
type slotTable struct {
	prefer [Slots][preferences]uint8
	names  []uint64 // hash of each endpoint's name
	weight []int
	total  int
}

// slotTables caches slot tables by the names and weights of their endpoints.
type slotTables map[string]*slotTable

// get returns the table that divides clients among endpoints by weight. It builds and caches the
// table on first use.
func (ts slotTables) get(endpoints []Endpoint) *slotTable {
	var b strings.Builder
	for i := range endpoints {
		b.WriteString(strconv.Quote(string(endpoints[i].Name)))
		b.WriteString(strconv.Itoa(weightOf(&endpoints[i])))
	}
	if ts[b.String()] == nil {
		ts[b.String()] = newSlotTable(endpoints)
	}
	return ts[b.String()]
}

func weightOf(e *Endpoint) int { return max(e.Weight, 1) }

// hasWeights reports whether the table was built with the current weights of the endpoints.
func (t *slotTable) hasWeights(endpoints []Endpoint) bool {
	return slices.EqualFunc(t.weight, endpoints, func(w int, e Endpoint) bool { return w == weightOf(&e) })
}

func newSlotTable(endpoints []Endpoint) *slotTable {
	t := &slotTable{}
	for i := range endpoints {
		t.names = append(t.names, hashString(string(endpoints[i].Name)))
		t.weight = append(t.weight, weightOf(&endpoints[i]))
		t.total += weightOf(&endpoints[i])
	}
	for i := range t.prefer {
		t.prefer[i] = [preferences]uint8{noOrdinal, noOrdinal, noOrdinal, noOrdinal}
	}
	if len(endpoints) == 0 {
		return t
	}
	t.fillFirst()
	groups := make([][]uint16, len(endpoints))
	for slot := range t.prefer {
		e := t.prefer[slot][0]
		groups[e] = append(groups[e], uint16(slot))
	}
	for _, group := range groups {
		t.fillNext(group, 1)
	}
	return t
}

// quotas returns the number of slots for each endpoint, in proportion to its weight. It rounds by
// the largest remainder method.
func (t *slotTable) quotas() []int {
	quota := make([]int, len(t.weight))
	order := make([]int, len(t.weight))
	left := Slots
	for e, w := range t.weight {
		quota[e] = w * Slots / t.total
		left -= quota[e]
		order[e] = e
	}
	slices.SortFunc(order, func(a, b int) int {
		return cmp.Or(t.weight[b]*Slots%t.total-t.weight[a]*Slots%t.total, cmp.Compare(t.names[a], t.names[b]))
	})
	for _, e := range order[:left] {
		quota[e]++
	}
	return quota
}

// fillFirst assigns every hash slot its most preferred endpoint. The endpoints take turns in
// proportion to their weights. On its turn, an endpoint claims the next free slot in its own
// permutation of the slots.
func (t *slotTable) fillFirst() {
	quota := t.quotas()
	at := make([]uint64, len(t.weight))
	credit := make([]int, len(t.weight))
	heaviest := slices.Max(t.weight)
	copy(at, t.names)
	for left := Slots; left > 0; {
		for e := range t.weight {
			if credit[e] += t.weight[e]; credit[e] < heaviest || quota[e] == 0 {
				continue
			}
			credit[e] -= heaviest
			for t.prefer[at[e]%Slots][0] != noOrdinal {
				at[e] += Mix(t.names[e]) | 1
			}
			t.prefer[at[e]%Slots][0] = uint8(e)
			quota[e]--
			left--
		}
	}
}

// fillNext assigns fallback endpoints to the hash slots in group, by filling t.prefer[slot] from
// position k onwards. All slots in group must have the same first k endpoints. The slots are
// divided by weight among the remaining endpoints. A pseudorandom offset keeps rounding errors from
// favouring one endpoint.
func (t *slotTable) fillNext(group []uint16, k int) {
	if len(group) == 0 || k == preferences || k >= len(t.weight) {
		return
	}
	before := t.prefer[group[0]][:k]
	total, seed := t.total, uint64(k)
	for _, e := range before {
		total -= t.weight[e]
		seed = Mix(seed ^ t.names[e])
	}
	start := reduceRange(seed, total)
	from, e, upTo := 0, -1, 0
	for i, slot := range group {
		point := (i*total + start) / len(group)
		for point >= upTo {
			t.fillNext(group[from:i], k+1)
			from = i
			for e++; slices.Contains(before, uint8(e)); e++ {
			}
			upTo += t.weight[e]
		}
		t.prefer[slot][k] = uint8(e)
	}
	t.fillNext(group[from:], k+1)
}

// pick returns the index of the endpoint for the clients in a hash slot. It chooses the slot's most
// preferred endpoint that is in candidates, which must not be empty.
func (t *slotTable) pick(slot uint16, candidates *ordinalSet) uint8 {
	for _, e := range t.prefer[slot] {
		if e != noOrdinal && candidates.has(e) {
			return e
		}
	}
	return t.search(slot, candidates)
}

// search picks an endpoint from candidates for a hash slot whose preferred endpoints are all
// unusable. It samples all endpoints by weight until it finds a candidate. The samples depend only
// on the slot, so a failure still moves only the failed endpoint's clients. After 64 attempts, it
// falls back to unweighted rendezvous hashing.
func (t *slotTable) search(slot uint16, candidates *ordinalSet) uint8 {
	word := Mix(uint64(slot) + 1)
	for range 64 {
		word = Mix(word + 0x9e3779b97f4a7c15)
		point := reduceRange(word, t.total)
		e := 0
		for ; point >= t.weight[e]; e++ {
			point -= t.weight[e]
		}
		if candidates.has(uint8(e)) {
			return uint8(e)
		}
	}
	best, bestWord := uint8(noOrdinal), uint64(0)
	for e, name := range t.names {
		if w := Mix(name ^ uint64(slot)); candidates.has(uint8(e)) && (best == noOrdinal || w > bestWord) {
			best, bestWord = uint8(e), w
		}
	}
	return best
}

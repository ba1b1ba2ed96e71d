package jwt

import (
	"fmt"
	"strings"
	"testing"

	"github.com/go-jose/go-jose/v4"
)

type memoryStore struct {
	snapshots map[string]Snapshot
	saves     int
}

func (m *memoryStore) Load(url string) (Snapshot, bool) {
	s, ok := m.snapshots[url]
	return s, ok
}

func (m *memoryStore) Save(url string, s Snapshot) error {
	m.snapshots[url] = s
	m.saves++
	return nil
}

// gateway returns a Verifier that uses the store. Its provider is down if it has no keys.
func (m *memoryStore) gateway(t *testing.T, now int64, keys ...jose.JSONWebKey) *fixture {
	f := newFixture(t)
	if f.store = m; len(keys) > 0 {
		f.publish(issuerA, keys...)
	}
	f.Plan([]string{issuerA})
	f.refresh(now)
	return f
}

func (f *fixture) refresh(now int64) {
	f.Refresh(f, at(now))
	f.fetches.Wait()
}

func TestSharedKeys(t *testing.T) {
	m, r := &memoryStore{snapshots: map[string]Snapshot{}}, Rules{Providers: []string{issuerA}}
	k1, k2 := newKey("1"), newKey("2")
	first, second := sign(jose.ES256, k1, valid), sign(jose.ES256, k2, valid)
	cold := m.gateway(t, 0)
	if len(cold.Missing()) != 1 {
		t.Errorf("got missing providers %v; want one", cold.Missing())
	}
	a, b, cutOff := m.gateway(t, 1, k1, k2), m.gateway(t, 100, k2, k1), m.gateway(t, 100, k1, k2)
	cold.expect("copied key", first, r, 101, nil)
	a.publish(issuerB, k1)
	a.expect("URL from a request", first, Rules{Providers: []string{issuerB}}, 102, ErrIssuer)
	if m.saves != 1 {
		t.Errorf("got %d saves; want 1", m.saves)
	}

	old := m.snapshots[issuerA]
	a.publish(issuerA, k2)
	b.publish(issuerA, k2)
	clear(cutOff.documents)
	for i, f := range []*fixture{a, b, cutOff, cold} {
		f.refresh(301)
		f.expect(fmt.Sprint("withdrawn key at gateway ", i), first, r, 301, ErrUnknownKey)
		f.expect(fmt.Sprint("remaining key at gateway ", i), second, r, 301, nil)
	}

	m.snapshots[issuerA] = old
	clear(a.documents)
	a.refresh(700)
	a.expect("old copy", first, r, 700, ErrUnknownKey)
	m.gateway(t, 701).expect("old copy at a new gateway", first, r, 701, ErrUnknownKey)
	if b.refresh(90000); !m.snapshots[issuerA].Fetched.Equal(at(90000)) {
		t.Error("the keys were not confirmed after a day")
	}

	b.publish(issuerA, newKey(strings.Repeat("x", MaxSnapshotBytes)))
	b.refresh(91000)
	cold.refresh(91001)
	cold.expect("replaced by a set that is too large", second, r, 91001, ErrUnavailable)
	if got := b.Outages(at(91001)); len(got) != 1 || !got[0].Unsaved {
		t.Errorf("got outages %v; want unsaved keys", got)
	}
}

func TestRegionsWithDifferentProviders(t *testing.T) {
	m, key := &memoryStore{snapshots: map[string]Snapshot{}}, newKey("a")
	a, b := m.gateway(t, 0, key), m.gateway(t, 1, newKey("b"))
	for now := int64(2); now < 900; now += 2 {
		if now == 500 {
			clear(a.documents)
		}
		a.refresh(now)
		b.refresh(now + 1)
	}
	a.expect("own key during an outage", sign(jose.ES256, key, valid), Rules{Providers: []string{issuerA}}, 900, nil)
	if m.saves > 8 {
		t.Errorf("got %d saves in 15 minutes; want at most 8", m.saves)
	}
}

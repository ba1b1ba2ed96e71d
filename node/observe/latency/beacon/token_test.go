package beacon

import (
	"net/netip"
	"testing"
	"time"
)

func testTokens(t testing.TB, keys ...string) tokens {
	t.Helper()
	var raw [][]byte
	for _, k := range keys {
		raw = append(raw, []byte(k))
	}
	return newTokens(raw)
}

func TestToken(t *testing.T) {
	now := time.Unix(1.8e9, 0)
	sealer, rotated, other := testTokens(t, "old"), testTokens(t, "new", "old"), testTokens(t, "new")
	for client, network := range map[string]string{"192.0.2.77": "192.0.2.0", "::ffff:192.0.2.77": "192.0.2.0", "2001:db8:1:2::3": "2001:db8:1::"} {
		token := sealer.seal(netip.MustParseAddr(client), now)
		if len(token) > 63 || token == sealer.seal(netip.MustParseAddr(client), now) {
			t.Errorf("got %q, want a unique DNS label", token)
		}
		if got, ok := rotated.open([]byte(token), now.Add(tokenLifetime-time.Second)); !ok || got.String() != network {
			t.Errorf("%s: got %v, %v, want %s", client, got, ok, network)
		}
		if _, ok := sealer.open([]byte(token), now.Add(tokenLifetime)); ok {
			t.Errorf("%s: accepted an expired token", client)
		}
		if _, ok := other.open([]byte(token), now); ok {
			t.Errorf("%s: accepted the token of another cluster", client)
		}
		for i := range token {
			changed := []byte(token)
			changed[i] = map[bool]byte{true: 'b', false: 'a'}[token[i] == 'a']
			if _, ok := sealer.open(changed, now); ok {
				t.Errorf("%s: accepted a token that was changed at %d", client, i)
			}
		}
	}
}

func TestNodesWithoutClusterHaveTheirOwnKeys(t *testing.T) {
	a, b, now := testTokens(t), testTokens(t), time.Now()
	token := []byte(a.seal(netip.MustParseAddr("192.0.2.1"), now))
	_, own := a.open(token, now)
	if _, foreign := b.open(token, now); !own || foreign {
		t.Errorf("accepted by its own node: %v, by another: %v", own, foreign)
	}
}

func FuzzOpenToken(f *testing.F) {
	now := time.Now()
	ours, theirs := testTokens(f, "ours"), testTokens(f, "theirs")
	token := theirs.seal(netip.MustParseAddr("192.0.2.1"), now)
	f.Add([]byte(token))
	f.Add([]byte(token[:20] + "\n\n\n\n\n\n\n\n" + token[28:])) // base 32 decoders skip line breaks
	f.Fuzz(func(t *testing.T, label []byte) {
		if client, ok := ours.open(label, now); ok {
			t.Errorf("accepted %q for %s", label, client)
		}
	})
}

func TestResolverLimit(t *testing.T) {
	var l resolverLimit
	now := time.Unix(1.8e9, 0)
	network := func(i int) netip.Addr { return netip.AddrFrom4([4]byte{10, byte(i >> 8), byte(i), 1}) }
	admitted := func(n int, pair func(i int) (client, resolver netip.Addr)) (count int) {
		for i := range n {
			if client, resolver := pair(i); l.admit(client, resolver, now) {
				count++
			}
		}
		return count
	}
	if got := admitted(10, func(int) (_, _ netip.Addr) { return network(0), network(0) }); got != 1 {
		t.Errorf("a repeated lookup: got %d, want 1", got)
	}
	if got := admitted(1000, func(i int) (_, _ netip.Addr) { return network(1), network(i) }); got != maxResolvers {
		t.Errorf("one client with many resolvers: got %d, want %d", got, maxResolvers)
	}
	now = now.Add(tokenLifetime)
	if got := admitted(2*maxClients, func(i int) (_, _ netip.Addr) { return network(i), network(0) }); got != maxClients {
		t.Errorf("many clients in the next period: got %d, want %d", got, maxClients)
	}
}

func TestOneIPv6BlockCannotUseUpTheResolverLimit(t *testing.T) {
	var l resolverLimit
	now, resolver := time.Unix(1.8e9, 0), netip.MustParseAddr("192.0.2.53")
	for i := range 2 * maxClients {
		l.admit(netip.AddrFrom16([16]byte{0x20, 0x01, 0x0d, 0xb8, byte(i >> 8), byte(i)}), resolver, now)
	}
	for _, client := range []string{"198.51.100.7", "3fff::1"} {
		if !l.admit(netip.MustParseAddr(client), resolver, now) {
			t.Errorf("%s was not admitted", client)
		}
	}
}

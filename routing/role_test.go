package routing

import "testing"

func TestRoles(t *testing.T) {
	for name, test := range map[string]struct {
		a, b        Role
		state, want string
	}{
		"the active one comes first":     {RelayingStandby, Active, "", "EU available"},
		"a standby relays":               {Active, RelayingStandby, "@us=off", "EU available"},
		"a standby is no fallback":       {Active, Standby, "@us=drill", "US drill"},
		"until the next has been chosen": {Active, Standby, "@us=off", "EU available"},
		"without a majority":             {NoMajority, NoMajority, "", "- no_majority"},
	} {
		b := newFixture(t, "profile p Priority\n a @us\n b @eu").set(test.state)
		b.st.Endpoints[b.endpointID("p", "a")].Role, b.st.Endpoints[b.endpointID("p", "b")].Role = test.a, test.b
		var d Decision
		q, s := Query{Profile: b.profileID("p"), Client: client(t, "de", 0)}, b.publish()
		if s.Decide(&q, &d); (d.Set == NoSet) != (test.a == NoMajority) {
			t.Errorf("%s: got the set %d", name, d.Set)
		}
		if got := b.query(s, q); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

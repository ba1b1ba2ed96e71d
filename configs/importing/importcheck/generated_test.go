package importcheck_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"meridian/configs/importing"
	"meridian/internal/testing/longtest"
)

func pick[T any](rng *rand.Rand, choices ...T) T { return choices[rng.IntN(len(choices))] }

// The groups that a zone file's import keeps are served as written, whatever conflicts it has.
func TestGeneratedZones(t *testing.T) {
	for seed := range uint64(200) {
		rng, zone := rand.New(rand.NewPCG(seed, 0)), "@ TXT apex\n"
		for range 12 {
			name := pick(rng, "", "", "*.", "a.", "_x.B.") + pick(rng, "a", "b", "c", "d.e", "*", "imported", "regional")
			zone += name + " " + pick(rng, "A 192.0.2.1", "A 192.0.2.2", "AAAA 2001:DB8::0:1", `TXT "A\"\065;" b`, "MX 1 M.test.",
				"CNAME c", "NS ns.test.", "ALIAS LB.test.", "SSHFP 1 1 "+strings.Repeat("aB", 20), `CAA 0 issue "ca.test"`,
				`TYPE999 \# 1 Ff`, "HTTPS 1 . port=8443 alpn=h2", "LOC 52 22 23 N 4 53 32 E -2m") + "\n"
		}
		s, r := load(t, zone)
		for _, got := range differences(t, s, r) {
			if r.Complete() || !strings.Contains(got, "were left out") {
				t.Errorf("seed %d: got %q for\n%s", seed, got, zone)
			}
		}
	}
}

// generatedGroups returns a routed name, and whether all its clients survive the loss of any server.
func generatedGroups(rng *rand.Rand, name string, n int) (listing string, survives bool) {
	policy := pick(rng,
		[]string{primary, secondary},
		[]string{weight("x", 1), weight("y", rng.IntN(256)), weight("z", 0)},
		[]string{`,"SetIdentifier":"x","Region":"us-east-1"`, `,"SetIdentifier":"y","Region":"eu-west-1"`},
		[]string{`,"SetIdentifier":"x","MultiValueAnswer":true`, `,"SetIdentifier":"y","MultiValueAnswer":true`},
		[]string{country("US-WA"), country("US"), country(pick(rng, "*", "TR"))})
	hasChecks, isAlias := rng.IntN(3) > 0, rng.IntN(3) == 0 && !strings.Contains(policy[0], "MultiValue")
	for _, rrtype := range pick(rng, []string{"A"}, []string{"A", "AAAA"}) {
		for i, routing := range policy {
			target := fmt.Sprintf(map[string]string{"A": "10.0.%d.%d", "AAAA": "2001:db8::%d:%d"}[rrtype], n+1, i+1)
			set := record(name, rrtype, target, routing)
			if isAlias {
				target = fmt.Sprintf("lb%d-%d.test", n, i)
				set = alias(name, rrtype, target, false, routing)
			}
			if hasChecks {
				set = checked(set, target)
			}
			listing += set
		}
		listing += alias(fmt.Sprint("alias", n), rrtype, name+".z.test", rng.IntN(2) == 0, "")
	}
	return listing, hasChecks && !strings.Contains(policy[0], "GeoLocation")
}

// A listing's groups have no unreported differences, exactly those that cannot fail over get a warning,
// and a changed target is always noticed.
func TestGeneratedListings(t *testing.T) {
	longtest.MarkUnlessRace(t)
	for seed := range uint64(100) {
		rng, listing, survives := rand.New(rand.NewPCG(seed, 1)), "", map[string]bool{}
		for n, name := range []string{"a", "b.c", "*.d"} {
			var sets string
			sets, survives[name+".z.test."] = generatedGroups(rng, name, n)
			listing += sets
		}
		s, r := load(t, listing)
		for _, got := range differences(t, s, r) {
			if !strings.Contains(got, "in the input: nested-") {
				t.Errorf("seed %d: got the difference %q", seed, got)
			}
		}
		for _, g := range r.Groups {
			warnings := warningsOf(r, g.Name+" "+g.Type)
			if want, known := survives[g.Name]; g.Status == importing.Unsupported || known && want != (warnings == "") {
				t.Errorf("seed %d: got %v with warnings %q; survives an outage: %t", seed, g, warnings, want)
			}
		}
		n, i := rng.IntN(3), rng.IntN(2)
		s, r = load(t, listing, fmt.Sprintf("10.0.%d.%d", n+1, i+1), "10.9.9.9", fmt.Sprintf("lb%d-%d.test", n, i), "wrong.test")
		if got := fmt.Sprint(differences(t, s, r)); !strings.Contains(got, "never answers") {
			t.Errorf("seed %d: got %s for a changed target", seed, got)
		}
	}
}

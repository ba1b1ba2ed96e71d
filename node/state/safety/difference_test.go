package safety

import (
	"slices"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/node/nodetest"
)

const shares = nodetest.Header + `
locations:
  - {name: West US 2, gateways: [{name: w1, addresses: [192.0.2.10]}]}
  - {name: West Europe, gateways: [{name: e1, addresses: [192.0.2.20]}]}
records: |
  @ TXT "one"
profiles:
  - name: shop
    trafficRoutingMethod: Weighted
    ttl: 30
    endpoints:
      - {name: a, target: 192.0.2.1, weight: 80, alwaysServe: Enabled}
      - {name: b, target: 192.0.2.2, weight: 20, alwaysServe: Enabled}
  - name: near
    trafficRoutingMethod: Performance
    endpoints:
      - {name: w, location: West US 2}
      - {name: e, location: West Europe}
  - name: still
    trafficRoutingMethod: Priority
    endpoints: [{name: a, target: 192.0.2.9, alwaysServe: Enabled}]
`

// TestDifference checks that exactly the changed answers are reported.
func TestDifference(t *testing.T) {
	before := served(t, nodetest.Compile(t, shares))
	tests := []struct {
		name     string
		old, new string
		want     map[string]string // kind of change by profile
		all      bool              // all client groups of those profiles are affected
		summary  string
		line     string
	}{
		{name: "nothing", old: "", new: "", summary: "no answer changes for any of "},
		{name: "a comment", old: "profiles:", new: "# comment\nprofiles:", summary: "no answer changes"},
		{name: "weights swapped", old: "weight: 80", new: "weight: 5", want: map[string]string{"shop": "changed"}, summary: "shop changed"},
		{name: "an address", old: "192.0.2.9", new: "192.0.2.8", want: map[string]string{"still": "changed"}, all: true, summary: "still changed", line: "192.0.2.9 -> 192.0.2.8"},
		{name: "only the TTL", old: "ttl: 30", new: "ttl: 60", want: map[string]string{"shop": "changed"}, all: true, summary: "shop changed", line: " ttl 30 -> "},
		{name: "a location off", old: "{name: West Europe,", new: "{name: West Europe, disableGateway: true,", want: map[string]string{"near": "changed", "contoso": "changed", "contoso-westeurope-01.regional": "changed", "e1.node": "changed"}, summary: "near changed", line: "192.0.2.20 -> 192.0.2.10"},
		{name: "removed and added", old: "name: still", new: "name: other", want: map[string]string{"still": "removed", "other": "added"}, all: true, summary: "other added", line: "- still.gtm.test. (name of a profile)"},
		{name: "a record", old: `TXT "one"`, new: `TXT "two"`, summary: "2 changed zone records", line: `"two"`},
		{name: "glue", old: "addresses: [127.0.0.1]", new: "addresses: [127.0.0.2]", summary: "2 changed zone records", line: "+ ns1.gtm.test. 86400 IN A 127.0.0.2"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			text := strings.Replace(shares, tt.old, tt.new, 1)
			if tt.old != "" && text == shares {
				t.Fatalf("%q is not in the document", tt.old)
			}
			d := Compare(before, nodetest.Compile(t, text))
			got := map[string]string{}
			for _, p := range d.Profiles {
				got[p.Name] = p.Kind
				if p.Groups == 0 || p.Groups > d.Groups || tt.all && p.Groups != d.Groups {
					t.Errorf("%s: got %d of %d groups", p.Name, p.Groups, d.Groups)
				}
				if p.Kind == "changed" && (len(p.Examples) == 0 || len(p.Examples) > maxExamples) {
					t.Errorf("%s: got %d examples", p.Name, len(p.Examples))
				}
			}
			for name, kind := range tt.want {
				if got[name] != kind {
					t.Errorf("%s: got %q, want %q", name, got[name], kind)
				}
			}
			for name := range got {
				if _, ok := tt.want[name]; !ok {
					t.Errorf("got %s %s, want it unchanged", name, got[name])
				}
			}
			if !strings.Contains(d.Summary(), tt.summary) || !strings.Contains(d.Text, tt.line) {
				t.Errorf("got %s, want %q and %q", d.Text, tt.summary, tt.line)
			}
		})
	}
}

// TestSingularMessages checks that messages about one item use the singular.
func TestSingularMessages(t *testing.T) {
	got, _, _ := strings.Cut(textOf(&api.AnswerChanges{Groups: 2, Skipped: 1, Zone: []string{"a"}}), "\n")
	if want := "no answer changes for any of 2 client groups, 1 changed zone record, 1 profile not compared"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestRepresentatives checks that each client class is represented by one of its own clients.
func TestRepresentatives(t *testing.T) {
	g := compileOnWorld(t, nil, shares, nil)
	table := g.Structure.Clients()
	clients := representatives(g.ComparedGroups(table, table))
	if len(clients) != min(table.Classes(), maxGroups) || len(clients) < 100 {
		t.Fatalf("got %d clients of %d classes", len(clients), table.Classes())
	}
	seen := map[any]bool{}
	for _, c := range clients {
		class := table.Class(table.Find(c.Addr))
		if seen[class] {
			t.Errorf("class %d: got two clients", class)
		}
		seen[class] = true
	}
}

func TestCompareSeesEveryMultiValueAddress(t *testing.T) {
	const document = nodetest.Header + `
profiles:
  - name: many
    trafficRoutingMethod: MultiValue
    maxReturn: 1
    endpoints: [{name: a, target: 192.0.2.1}, {name: b, target: 192.0.2.2}, {name: c, target: 192.0.2.3}]
`
	for _, address := range []string{"192.0.2.1", "192.0.2.2", "192.0.2.3"} {
		if d := Compare(nodetest.Live(t, document), nodetest.Compile(t, strings.Replace(document, address, "192.0.2.9", 1))); len(d.Profiles) != 1 {
			t.Errorf("replacing %s: got %q, want a changed profile", address, d.Text)
		}
	}
}

func TestExamplesOfManyProfilesAreLimited(t *testing.T) {
	one := api.ProfileChange{Name: "shop", Examples: make([]api.AnswerChange, maxExamples)}
	text := textOf(&api.AnswerChanges{Profiles: slices.Repeat([]api.ProfileChange{one}, 40)})
	if strings.Count(text, "\n") != maxLines+1 || !strings.HasSuffix(text, "and 100 more examples") {
		t.Errorf("got\n%s\nwant %d examples, and the number of the others", text, maxLines)
	}
}

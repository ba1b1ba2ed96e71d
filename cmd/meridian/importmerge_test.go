package main

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"meridian/cmd/meridian/localplan"
	"meridian/configs"
	"meridian/internal/testing/longtest"
)

// mergeDir is the output directory of several imports.
type mergeDir struct {
	t   *testing.T
	dir string
}

func newMergeDir(t *testing.T) mergeDir { return mergeDir{t, shortTempDir(t)} }

func (d mergeDir) run(wantCode int, args ...string) string {
	d.t.Helper()
	code, out, errs := lineOf(args...)
	if code != wantCode {
		d.t.Fatalf("%q: got exit code %d, want %d:\n%s%s\n%s", args, code, wantCode, out, errs, d.document())
	}
	return out + errs
}

func (d mergeDir) document() string {
	text, _ := os.ReadFile(filepath.Join(d.dir, "service.yaml"))
	return string(text)
}

func (d mergeDir) add(wantCode int, kind, input string, flags ...string) string {
	d.t.Helper()
	file := filepath.Join(d.t.TempDir(), "input")
	if err := os.WriteFile(file, []byte(input), 0o600); err != nil {
		d.t.Fatal(err)
	}
	if d.document() != "" {
		flags = append(flags, "--merge")
	}
	return d.run(wantCode, append([]string{"import", kind, file, "--out", d.dir}, flags...)...)
}

func (d mergeDir) service() *configs.Service {
	d.t.Helper()
	target, err := localplan.OpenImportTarget(filepath.Join(d.dir, "service.yaml"))
	if err != nil {
		d.t.Fatal(err)
	}
	defer target.Close()
	return target.Service
}

// served returns the data of each name's record, or "profile".
func (d mergeDir) served() map[string]string {
	s, out := d.service(), map[string]string{}
	for i := range s.Zones {
		for _, r := range s.Zones[i].Records {
			out[string(r.Name)] += r.Data()
		}
		for name, id := range s.Zones[i].Profiles {
			if string(name) != s.Name+"."+string(s.Zones[0].Origin) && !s.Derived[s.Plan.Profiles[id].Name] {
				out[string(name)] += "profile"
			}
		}
	}
	return out
}

// listingOf returns a Route 53 listing for the result of served.
func listingOf(names map[string]string) string {
	var sets []string
	add := func(name, policy, value string) {
		sets = append(sets,
			fmt.Sprintf(`{"Name": %q, "Type": "A", "TTL": 60, %s "ResourceRecords": [{"Value": %q}]}`, name, policy, value))
	}
	for name, value := range names {
		if value != "profile" {
			add(name, "", value)
			continue
		}
		// A single region would not become a location.
		add(name, `"Region": "sa-east-1", "SetIdentifier": "a",`, "192.0.2.9")
		add(name, `"Region": "eu-west-1", "SetIdentifier": "b",`, "192.0.2.19")
	}
	return `{"ResourceRecordSets": [` + strings.Join(sets, ",") + "]}"
}

// TestMergeServesTheUnion checks that each name keeps its first definition, in any series of imports.
func TestMergeServesTheUnion(t *testing.T) {
	longtest.Mark(t)
	t.Parallel()
	for seed := range uint64(8) {
		random, d, want := rand.New(rand.NewPCG(seed, 0)), newMergeDir(t), map[string]string{}
		pick := func(all ...string) string { return all[random.IntN(len(all))] }
		if seed%2 == 0 {
			d.run(0, "init", d.dir, "--zone", "gtm.a.test", "--node", "westus=192.0.2.1", "--target", "westus=192.0.2.2")
		}
		for range 4 {
			zone, names, code := pick("a.test.", "gtm.a.test.", "b.test."), map[string]string{}, 0
			for range 3 {
				names[pick("", "x.", "y.x.", "z.", "*.")+zone] = pick("profile", "192.0.2.7", "192.0.2.8")
			}
			for name, value := range names {
				if want[name] == "" {
					want[name] = value
				} else if want[name] != value {
					code = exitIncomplete
				}
			}
			if before := d.document(); code != 0 {
				if d.add(exitRefused, "route53", listingOf(names), "--zone", zone); d.document() != before {
					t.Fatalf("seed %d: a conflict has changed the document", seed)
				}
				d.add(code, "route53", listingOf(names), "--zone", zone, "--skip-conflicts")
			} else {
				d.add(0, "route53", listingOf(names), "--zone", zone)
			}
			once := d.document()
			d.add(code, "route53", listingOf(names), "--zone", zone, "--skip-conflicts")
			if got := d.served(); !maps.Equal(got, want) || d.document() != once {
				t.Fatalf("seed %d: got %v, want %v, and no change from repeating an import:\n%s", seed, got, want, d.document())
			}
		}
		if seed%2 == 0 && len(d.service().Plan.Profiles[0].Endpoints) != 1 {
			t.Errorf("seed %d: the gateway profile has gained endpoints:\n%s", seed, d.document())
		}
	}
}

func TestMergeReplacesADelegation(t *testing.T) {
	longtest.SkipUnderRace(t)
	const parent = "$ORIGIN a.test.\n$TTL 60\ngtm NS ns.gtm\nns.gtm A 192.0.2.53\nx A 192.0.2.1\n"
	const child = "$ORIGIN gtm.a.test.\n$TTL 60\ny A 192.0.2.2\n"
	for _, order := range [][2]string{{parent, child}, {child, parent}} {
		d := newMergeDir(t)
		d.add(0, "zone", order[0])
		d.add(0, "zone", order[1])
		if got, want := d.served(), map[string]string{"x.a.test.": "192.0.2.1", "y.gtm.a.test.": "192.0.2.2"}; !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

const ordersAPI = `{"openapi": "3.0.0", "info": {"title": "orders"}, "paths": {"/a": {"get": {}}}}`

func TestConflictOfAPIsCannotBeSkipped(t *testing.T) {
	longtest.SkipUnderRace(t)
	d := newMergeDir(t)
	d.add(0, "openapi", ordersAPI, "--backend", "http://10.0.0.1")
	wantAll(t, d.add(exitRefused, "openapi", ordersAPI, "--backend", "http://10.0.0.2", "--skip-conflicts"), "differs in serviceUrl")
}

// TestInitCompletesEveryImport completes the documents of the Azure importer's tests, alone and after a merge.
func TestInitCompletesEveryImport(t *testing.T) {
	longtest.Mark(t)
	t.Parallel()
	for _, name := range []string{"autoscale", "products", "profiles", "service", "template"} {
		for _, merge := range []bool{false, true} {
			d := newMergeDir(t)
			args := []string{"import", "azure", "../../configs/importing/azure/testdata/" + name + ".json"}
			if merge {
				d.add(0, "zone", "$ORIGIN a.test.\n$TTL 60\nns2 A 192.0.2.53\n")
				args = append(args, "--merge")
			}
			if code, out, errs := lineOf(append(args, "--out", d.dir)...); code == exitRefused {
				t.Fatalf("%s: %s%s", name, out, errs)
			}
			before, to := d.service(), d
			if !merge {
				to = newMergeDir(t)
			}
			args = []string{"init", to.dir, "--from", d.dir, "--node", "West Europe=192.0.2.10", "--node", "eastus=192.0.2.11"}
			if len(before.APIs) > 0 {
				args = append(args, "--tls", "private-ca")
			}
			to.run(0, args...)
			after := to.service()
			first := string(after.Zones[0].NameServers[0].Name)
			if len(after.APIs) != len(before.APIs) || after.PrimaryNode != "westeurope-1" || merge != (first == "meridian-ns1.a.test.") {
				t.Errorf("%s: got\n%s", name, to.document())
			}
			to.run(exitRefused, args...)
		}
	}
}

// A node refuses queries if the plan has locations, and its own is not among them.
func TestImportsKeepNodesInThePlan(t *testing.T) {
	longtest.Mark(t)
	const zone = "$ORIGIN a.test.\nx 60 A 192.0.2.1\n"
	listing := listingOf(map[string]string{"y.a.test.": "profile"})
	for _, initFirst := range []bool{false, true} {
		d := newMergeDir(t)
		d.add(0, "zone", zone)
		if !initFirst {
			d.add(0, "route53", listing, "--zone", "a.test")
		}
		d.run(0, "init", "--from", d.dir,
			"--node", "sa-east-1=192.0.2.10", "--node", "westus=192.0.2.11", "--node", "office=192.0.2.12")
		d.add(0, "route53", listing, "--zone", "a.test")
		if s := d.service(); len(s.Regions) != 4 || len(s.Plan.Profiles) != 1 {
			t.Errorf("want four locations and no generated profiles:\n%s", d.document())
		}
	}
	d := newMergeDir(t)
	d.add(0, "zone", zone)
	byHand := strings.ReplaceAll(d.document(), ".invalid", ".b.test")
	if err := os.WriteFile(filepath.Join(d.dir, "service.yaml"), []byte(byHand), 0o600); err != nil {
		t.Fatal(err)
	}
	wantAll(t, d.add(exitRefused, "route53", listing, "--zone", "a.test", "--skip-conflicts"), "first locations")
}

func TestMergeMovesTheZoneOfAHostName(t *testing.T) {
	longtest.SkipUnderRace(t)
	d := newMergeDir(t)
	d.run(0, "init", d.dir, "--zone", "gtm.a.test", "--hostname", "a.test",
		"--node", "westus=192.0.2.1", "--target", "westus=192.0.2.2")
	const zone = "$ORIGIN a.test.\n$TTL 60\n@ A 192.0.2.7\nx A 192.0.2.8\nns1.gtm A 192.0.2.9\n"
	wantAll(t, d.add(exitIncomplete, "zone", zone, "--skip-conflicts"),
		"for a.test. the document has a profile", "for ns1.gtm.a.test. the document has A 192.0.2.1")
	if got, want := d.served(), map[string]string{"a.test.": "profile", "x.a.test.": "192.0.2.8"}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestInitReplacesThePlaceholderZoneAfterAMerge(t *testing.T) {
	longtest.SkipUnderRace(t)
	d := newMergeDir(t)
	d.add(0, "openapi", ordersAPI, "--backend", "http://10.0.0.1")
	d.add(0, "zone", "$ORIGIN a.test.\nx 60 A 192.0.2.1\n")
	d.run(0, "init", "--from", d.dir, "--zone", "gtm.a.test", "--node", "westus=192.0.2.10", "--tls", "none")
	if d.service().Zones[0].Origin != "gtm.a.test." || d.served()["x.a.test."] != "192.0.2.1" {
		t.Errorf("got\n%s", d.document())
	}
}

func TestAnAPITakesOverPathsOnlyIfAllowed(t *testing.T) {
	longtest.SkipUnderRace(t)
	d := newMergeDir(t)
	d.run(0, "init", d.dir, "--zone", "a.test", "--tls", "none",
		"--node", "westus=192.0.2.1", "--backend", "westus=http://10.0.0.1")
	flags := []string{"--backend", "http://10.0.0.2", "--path", "/v1", "--skip-conflicts"}
	wantAll(t, d.add(exitRefused, "openapi", ordersAPI, flags...), "requests below /v1/")
	wantAll(t, d.add(0, "openapi", ordersAPI, append(flags, "--allow-overlap")...), "requests below /v1/")
}

func TestMergeIntoAFileWithoutAFinalNewline(t *testing.T) {
	longtest.SkipUnderRace(t)
	d := newMergeDir(t)
	d.add(0, "route53", listingOf(map[string]string{"a.test.": "profile"}), "--zone", "a.test")
	for _, name := range []string{"x", "y"} { // adds the key records, and then replaces it
		if err := os.WriteFile(filepath.Join(d.dir, "service.yaml"), []byte(strings.TrimSpace(d.document())), 0o600); err != nil {
			t.Fatal(err)
		}
		d.add(0, "zone", "$ORIGIN a.test.\n"+name+" 60 A 192.0.2.1\n")
	}
}

func TestAPIsNeedGateways(t *testing.T) {
	longtest.SkipUnderRace(t)
	d := newMergeDir(t)
	d.add(0, "zone", "$ORIGIN a.test.\n$TTL 60\nx A 192.0.2.1\n")
	released := strings.Replace(d.document(), "generatedNames: used\n", "", 1) // as earlier releases write it
	if err := os.WriteFile(filepath.Join(d.dir, "service.yaml"), []byte(released), 0o600); err != nil {
		t.Fatal(err)
	}
	d.run(0, "init", "--from", d.dir, "--node", "office=192.0.2.10")
	wantAll(t, d.add(exitRefused, "openapi", ordersAPI, "--backend", "http://10.0.0.1"), "need gateways")
	if got := d.service().Plan.Profiles; len(got) > 0 {
		t.Errorf("got %d profiles, want none", len(got))
	}
}

func TestInitWarnsAboutChecksOfAnotherFamily(t *testing.T) {
	longtest.SkipUnderRace(t)
	const v4, v6 = "192.0.2.10", "2001:db8::10"
	for probed, needed := range map[string]string{"192.0.2.9": v4, "2001:db8::9": v6} {
		for _, node := range []string{v4, v6, v4 + "+" + v6} {
			d := newMergeDir(t)
			d.add(0, "route53", fmt.Sprintf(`{"Name": "w.a.test", "Type": "A", "TTL": 60, "SetIdentifier": "a",
				"Weight": 1, "HealthCheckId": "h", "ResourceRecords": [{"Value": "192.0.2.9"}]}
				{"Id": "h", "HealthCheckConfig": {"Type": "HTTP", "IPAddress": %q}}`, probed), "--zone", "a.test")
			out := d.run(0, "init", "--from", d.dir, "--node", "westus="+node)
			if got, want := strings.Contains(out, "outage: "+probed), !strings.Contains(node, needed); got != want {
				t.Errorf("check of %s from %s: got warning %t, want %t:\n%s", probed, node, got, want, out)
			}
		}
	}
}

package localplan

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/cmd/meridian/yamledit"
	"meridian/configs"
	"meridian/configs/plandiff"
	"meridian/node/declare/plans/resource"
)

const mainFile = `# keep: top
name: www # keep: name
zone: gtm.test
include: [teams/*.yaml]
nameServers: [{name: ns1.example.net}] # keep: servers

# keep: locations
locations:
- {name: us-east-1, sku: {capacity: 1}} # keep: us
- name: eu-west-1
  sku: {capacity: 1}
- {name: eu-west-2, sku: {capacity: 1}}
records: | # keep: records
    ; keep: mail
    mail 300 IN A 192.0.2.1 ; the first
             IN A 192.0.2.2
             IN TXT ( "a"
                      "b" )
    fixed       A 192.0.2.9 ; keep: fixed
profiles:
  - name: www   # keep: www
    ttl: 20
  # keep: web
  - name: web
    trafficRoutingMethod: weighted # keep: method
    endpoints:
      - {name: a, target: 192.0.2.3} # keep: a
      - name: b
        target: 192.0.2.4
# keep: end
`

const payFile = `# keep: pay
services:
  - name: pay
    healthPath: /status # path
    backends:
      - {region: us-east-1, url: "http://10.1.0.5"} # us
      - {region: eu-west-1, url: "http://10.2.0.5"} # eu
      - {region: eu-west-2, url: "http://10.3.0.5"} # uk
`

const shopFile = `# keep: shop
backends:
  - {name: shop-a, azureRegion: us-east-1, url: 'http://10.1.0.6'} # keep: shop-a
  - name: shop
    type: Pool # keep: pool
    pool:
      services: [{id: shop-a}]
apis:
  - {name: shop, path: /shop, backend: shop, policies: {file: shop.xml}}
`

func testFiles() map[string]string {
	return map[string]string{
		"service.yaml": mainFile, "teams/pay.yaml": payFile, "teams/shop.yaml": strings.ReplaceAll(shopFile, "\n", "\r\n"),
		"teams/shop.xml": "<policies/>", "teams/none.yaml": "# keep: empty\n", "notes.txt": "mine",
		"teams/json.yaml": "{\n  \"profiles\": [\n    {\"name\": \"json\", \"endpoints\": [{\"name\": \"a\", \"target\": \"192.0.2.5\"}]}\n  ]\n}\n",
	}
}

func open(t *testing.T, files map[string]string, zone, main string) *Files {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755)
		os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644)
	}
	p, err := OpenSource(zone, filepath.Join(dir, main))
	if err != nil {
		t.Fatal(err)
	}
	p.Close()
	return p
}

// change parses ACTION KIND NAME [YAML]. The YAML of an update lists the keys to set.
func change(line string) api.ResourceChange {
	words := append(strings.SplitN(line, " ", 4), "")
	c := api.ResourceChange{Action: words[0], Kind: words[1], Name: words[2], Value: asObject(yamledit.Decode([]byte(words[3])))}
	if c.Action == api.ActionUpdate {
		for _, key := range yamledit.Keys(c.Value) {
			c.Set = append(c.Set, api.Assignment{Key: key, Value: c.Value[key]})
		}
		c.Value = nil
	}
	return c
}

func edited(b *configs.Bundle, lines string, files ...api.File) (*configs.Bundle, error) {
	e := api.ResourceEdit{Files: files}
	for line := range strings.SplitSeq(lines, "; ") {
		e.Changes = append(e.Changes, change(line))
	}
	return resource.Apply(b, e)
}

// lineDiff lists the removed and added lines of all files.
func lineDiff(before map[string]string, p *Files) string {
	var out []string
	for _, name := range slices.Sorted(slices.Values(p.changed)) {
		sides := [][]string{strings.Split(before[name], "\n"), strings.Split(string(p.Texts[name]), "\n")}
		out = append(out, name)
		for i, lines := range sides {
			for _, line := range lines {
				if !slices.Contains(sides[1-i], line) && line != "" {
					out = append(out, "-+"[i:i+1]+strings.TrimSpace(line))
				}
			}
		}
	}
	return strings.Join(out, " | ")
}

func TestWriteEditsOnlyWhatChanged(t *testing.T) {
	for lines, want := range map[string]string{
		"update profile www {ttl: 30}":       "service.yaml | -ttl: 20 | +ttl: 30",
		"update endpoint web/a {weight: 3}":  "service.yaml | -- {name: a, target: 192.0.2.3} # keep: a | +- {name: a, target: 192.0.2.3, weight: 3} # keep: a",
		"delete endpoint web/b":              "service.yaml | -- name: b | -target: 192.0.2.4",
		"create backend x {url: 'http://x'}": `service.yaml | +backends: | +- {name: x, url: "http://x"}`,
		"create backend x {url: 'http://x'}; create poolMember shop/x {}": "teams/shop.yaml | -services: [{id: shop-a}] | " +
			`+services: [{id: shop-a}, {id: x}] | +- {name: x, url: "http://x"}`,
		"update backend shop-a {region: eu-west-1}": "teams/shop.yaml | -- {name: shop-a, azureRegion: us-east-1, url: 'http://10.1.0.6'} # keep: shop-a | " +
			"+- {name: shop-a, azureRegion: eu-west-1, url: 'http://10.1.0.6'} # keep: shop-a",
		"update backend pay-euwest1-backend1 {url: 'http://x'}": `teams/pay.yaml | -- {region: eu-west-1, url: "http://10.2.0.5"} # eu | ` +
			`+- {region: eu-west-1, url: "http://x"} # eu`,
		"update api pay {subscriptionRequired: true}":          "teams/pay.yaml | +apis: | +- {name: pay, subscriptionRequired: true}",
		"update backend pay {pool.balance: hash}":              "teams/pay.yaml | +backends: | +- {name: pay, pool: {balance: hash}}",
		"update profile pay {trafficRoutingMethod: Priority}":  "teams/pay.yaml | +trafficRoutingMethod: Priority",
		"update backend pay-euwest2-backend1 {probe.path: /x}": "teams/pay.yaml | +backends: | +- {name: pay-euwest2-backend1, probe: {path: /x}}",
		"update recordSet mail:A {values: [192.0.2.7, 192.0.2.2]}": "service.yaml | -mail 300 IN A 192.0.2.1 ; the first | " +
			"+mail 300 IN A 192.0.2.7 ; the first",
		"delete recordSet mail:TXT":                         `service.yaml | -IN TXT ( "a" | -"b" )`,
		"create recordSet new:A {values: [192.0.2.8]}":      "service.yaml | +new.gtm.test. 3600 IN A 192.0.2.8",
		"update profile json {ttl: 5}; delete profile json": `teams/json.yaml | -"profiles": [ | -{"name": "json", "endpoints": [{"name": "a", "target": "192.0.2.5"}]} | -] | +"profiles": []`,
	} {
		p := open(t, testFiles(), "", "service.yaml")
		b, err := edited(p.Bundle, lines)
		if err == nil {
			err = p.Write(b)
		}
		if got := lineDiff(testFiles(), p); err != nil || got != want {
			t.Errorf("%s:\ngot  %s and error %v\nwant %s", lines, got, err, want)
		}
	}
}

func TestRetiredRegionLeavesTheShortForm(t *testing.T) {
	p := open(t, testFiles(), "", "service.yaml")
	changes, err := resource.LocationRemoval(plandiff.Compiled{Bundle: p.Bundle}, "euwest1", func(any) bool { return false })
	b, refusal := resource.Apply(p.Bundle, api.ResourceEdit{Changes: changes})
	if err != nil || refusal != nil {
		t.Fatal(err, refusal)
	}
	const want = `service.yaml | -- name: eu-west-1 | -sku: {capacity: 1} | teams/pay.yaml | -- {region: eu-west-1, url: "http://10.2.0.5"} # eu`
	if err := p.Write(b); err != nil || lineDiff(testFiles(), p) != want {
		t.Errorf("got %s and error %v, want %s", lineDiff(testFiles(), p), err, want)
	}
}

func TestWriteLoadsToAnotherDocument(t *testing.T) {
	const header = "name: www\nzone: gtm.test\nnameServers: [{name: ns1.example.net}]\n"
	const shared = "services:\n  - name: a\n    backends:\n" +
		"      - {region: east, resolve: kubernetes, url: \"http://a.b.svc\"}\n      - {region: west, resolve: kubernetes, url: \"http://a.b.svc\"}\n"
	for _, tt := range [][2]string{
		{header + "safety: {maxTeamTTL: 5} # c\ngeo:\n  learn: off\n", header + "safety: {maxTeamTTL: 6} # c\nprimaryNode: a\n"},
		{header, header + "records: |\n  a.gtm.test. 60 IN A 192.0.2.1\n"},
		{header + "records: |\n  a 60 A 192.0.2.1\n", header},
		{header, header + shared},
		{payFile, strings.ReplaceAll(payFile, "/status", "/ready")},
		{payFile, payFile + "    hostnames: [pay.example.com]\n"},
		{payFile + "apis:\n  - {name: pay, path: /a}\n", payFile + "apis:\n  - {name: pay, path: /}\n"},
		{payFile + "apis:\n  - {name: pay, displayName: a}\n", payFile},
		{payFile, "# keep: pay\nservices: []\n"},
	} {
		p, want := open(t, map[string]string{"a.yaml": tt[0]}, "gtm.test", "a.yaml"), open(t, map[string]string{"a.yaml": tt[1]}, "gtm.test", "a.yaml")
		if err := p.Write(want.Bundle); err != nil || string(p.Texts["a.yaml"]) != tt[1] {
			t.Errorf("got\n%s\nand error %v, want\n%s", p.Texts["a.yaml"], err, tt[1])
		}
	}
}

func TestWriteReferencedFiles(t *testing.T) {
	const policy = "<policies><inbound/></policies>"
	for name, want := range map[string]string{
		"teams/shop.xml": "", "policies/new.xml": "../policies/new.xml",
		"notes.txt": "a different file", "teams/pay.yaml": "a different file", "teams/new.yaml": "would be invalid",
		".git/hooks/pre-push": "hidden files", "outside/new.xml": "escapes", "dangling.xml": "escapes",
	} {
		p, outside := open(t, testFiles(), "", "service.yaml"), t.TempDir()
		os.Symlink(outside, filepath.Join(p.Dir, "outside"))
		os.Symlink(filepath.Join(outside, "x"), filepath.Join(p.Dir, "dangling.xml"))
		b, err := edited(p.Bundle, "update api shop {policies.file: "+name+"}", api.File{Path: name, Data: []byte(policy)})
		if err != nil {
			t.Fatal(err)
		}
		if err = p.Write(b); err == nil {
			err = p.Save()
		}
		data, _ := os.ReadFile(filepath.Join(p.Dir, name))
		if got := fmt.Sprint(err, lineDiff(testFiles(), p)); !strings.Contains(got, want) || (err == nil) != (string(data) == policy) {
			t.Errorf("%s: got %s and the content %q, want %q", name, got, data, want)
		}
	}
}

// randomEdit returns changes that may not apply to the current plan.
func randomEdit(random *rand.Rand) string {
	pick := func(words ...string) string { return words[random.IntN(len(words))] }
	n := fmt.Sprint(1 + random.IntN(3))
	region := pick("us-east-1", "eu-west-1", "eu-west-2")
	id := strings.ReplaceAll(region, "-", "")
	pool, profile := pick("pay", "shop"), pick("web", "pay", "json", "new1")
	backend := pick("pay-"+id+"-backend1", "pay-"+id+"-backend2", "canary"+n)
	record := pick("mail:A", "new:A", "other:A")
	return pick(
		"update profile "+pick(profile, "www")+" {ttl: "+pick(n, "null")+"}",
		"update profile "+pick("pay", "web")+" {trafficRoutingMethod: "+pick("Priority", "Weighted", "MultiValue")+"}",
		"put profile new"+n+" {endpoints: [{name: a, target: 192.0.2.1}]}",
		"delete profile "+pick("json", "new"+n, "pay"),
		"put endpoint "+profile+"/"+id+" {location: "+region+", weight: "+pick(n, "1000")+"}",
		"delete endpoint "+profile+"/"+pick("b", id),
		"put backend "+backend+" {region: "+region+", url: 'http://h"+n+"', probe: {path: /status}}; put poolMember "+pool+"/"+backend+" {}",
		"update backend "+pick(backend, "shop-a")+" {"+pick("url: 'http://u"+n+"'", "probe: null", "probe.path: /"+n, "title: 'a: #b'")+"}",
		"delete poolMember "+pool+"/"+backend+"; delete backend "+backend,
		"update poolMember "+pool+"/"+pick(backend, "shop-a")+" {weight: "+n+"}",
		"update backend "+pool+" {"+pick("pool.balance: hash", "pool.balance: null", "pool.prefer: null")+"}",
		"update api "+pool+" {"+pick("subscriptionRequired: true", "subscriptionRequired: null", "policies: {file: teams/shop.xml}")+"}",
		"put hostname h"+n+".example.com {dns: cname, profile: pay}; update api pay {hosts: [pay.gtm.test, h"+n+".example.com]}",
		"delete hostname h"+n+".example.com",
		"put recordSet "+record+" {ttl: "+pick("60", "300")+", values: [192.0.2."+n+pick("", ", 192.0.2.8")+"]}",
		"delete recordSet "+pick(record, "mail:TXT"),
		"put location japaneast {sku: {capacity: "+n+"}}",
		"update location "+region+" {disableGateway: "+pick("true", "null")+"}",
		"put nameServer ns"+n+".example.org {}",
	)
}

func TestRandomEditsAreWrittenBack(t *testing.T) {
	for seed := range uint64(12) {
		random, files := rand.New(rand.NewPCG(seed, 94)), testFiles()
		for range 4 {
			p := open(t, files, "", "service.yaml")
			want, applied := p.Bundle, []string{}
			for range 1 + random.IntN(6) {
				lines := randomEdit(random)
				if next, err := edited(want, lines); err == nil {
					want, applied = next, append(applied, lines)
				}
			}
			if err := p.Write(want); err != nil {
				t.Fatalf("seed %d, %q: %v\n%s", seed, applied, err, p.Texts)
			}
			before := maps.Clone(files)
			for name, text := range p.Texts {
				files[name] = string(text)
			}
			again := open(t, files, "", "service.yaml")
			if err := again.Write(want); err != nil || again.changed != nil || !reflect.DeepEqual(resources(again.Bundle), resources(want)) {
				t.Fatalf("seed %d, %q: got %s, the further edits %q and error %v, want %s", seed, applied, again.Bundle.Document, again.Changes, err, want.Document)
			}
			checkLayout(t, seed, before, files)
		}
	}
}

// resources describes a plan without the help of content.
func resources(b *configs.Bundle) map[string]object {
	out := map[string]object{}
	d, _ := resource.Open(b)
	for _, k := range api.ResourceKinds() {
		all, _ := d.List(k.Name, "") // nested resources are part of their parents
		for _, r := range all {
			slices.SortFunc(asList(r.Value["values"]), func(a, b any) int { return strings.Compare(asText(a), asText(b)) })
			out[k.Name+"/"+r.Name] = r.Value
		}
	}
	return out
}

func checkLayout(t *testing.T, seed uint64, before, after map[string]string) {
	t.Helper()
	for name, text := range after {
		for _, comment := range regexp.MustCompile(`[#;] keep: [\w-]+`).FindAllString(before[name], -1) {
			if !strings.Contains(text, comment) {
				t.Errorf("seed %d: got\n%s\nwant the comment %q", seed, text, comment)
			}
		}
		if name == "teams/shop.yaml" && strings.Count(text, "\n") != strings.Count(text, "\r\n") {
			t.Errorf("seed %d: got %q, want CRLF line endings", seed, text)
		}
	}
}

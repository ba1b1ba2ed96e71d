package configs_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"meridian/configs"
	"meridian/configs/yamldoc"
	"meridian/routing"
)

// storeAsReleased returns a document without files as the releases up to 0.6.0 store it, and its hash.
func storeAsReleased(t *testing.T, text string) (stored []byte, hash string) {
	t.Helper()
	var document bytes.Buffer
	data, err := yamldoc.FormatJSON([]byte(text))
	if err == nil {
		err = json.Compact(&document, data)
	}
	if err != nil {
		t.Fatal(err)
	}
	hash = releasedHash(document.Bytes())
	return fmt.Appendf(nil, `{"format":1,"document":%s,"hash":%q}`, &document, hash), hash
}

func releasedHash(document []byte) string {
	return fmt.Sprintf("%x", sha256.Sum256(append(binary.BigEndian.AppendUint64(nil, uint64(len(document))), document...)))
}

func openReleased(t *testing.T, text string) *configs.Bundle {
	t.Helper()
	stored, hash := storeAsReleased(t, text)
	b, err := configs.DecodeBundle("plan", stored)
	if err != nil {
		t.Fatal(err)
	}
	// Nodes of 0.6.0 must get the plan that has this hash.
	if again, err := b.Encode(); b.Hash != hash || err != nil || !bytes.HasPrefix(again, stored[:len(stored)-1]) {
		t.Fatalf("got the hash %s and %s (%v), want %s", b.Hash, again, err, stored)
	}
	return b
}

const (
	noGatewayKeys = "generatedNames: used\nprofileDefaults: {steering: off}\ngeo: {learn: off}\n"
	ownServer     = "locations: [{name: eastus, gateways: [{name: a, addresses: [192.0.2.1]}]}]\n"
	formerApp     = "locations: [{name: eastus}]\nbackends: [{name: b, url: 'http://10.0.0.1', probe: {}}]\n" +
		"apis: [{name: a, backend: b}]\n"
	formerStatusPath = "path: /status-0123456789abcdef"
)

func TestMigrationWritesKeys(t *testing.T) {
	for body, want := range map[string][]string{
		"": nil,
		"locations: [{name: eastus}]": {
			"profileDefaults.steering: observe", "geo.learn: observe",
		},
		formerApp: {
			"profileDefaults.steering: observe", "geo.learn: observe",
			"backends[b].hostHeader: backend", "backends[b].probe.path: /",
		},
		noGatewayKeys + "backends: [{name: a, url: 'https://a.example', probe: {protocol: TCP, additionalChecks: [{protocol: HTTP}]}}, " +
			"{name: b, url: 'https://10.0.0.1', probe: {path: /up}}, {name: c, url: 'tcp://10.0.0.1:1', probe: {}}, " +
			"{name: d, url: 'http://10.0.0.1', hostHeader: client}, {name: e, type: Pool, pool: {services: [{id: a}]}}]": {
			"backends[a].probe.additionalChecks[0].path: /", "backends[b].hostHeader: backend",
		},
		noGatewayKeys + "locations: [{name: eastus}]\nprofiles: [{name: www, steering: apply}]\n" +
			"apis: [{name: a, path: /a, secondAttempt: true}, {name: b, path: /b, serviceUrl: 'https://b.example'}]": {
			"apis[a].hostHeader: backend", "apis[b].secondAttempt: false",
		},
		"profiles: [{name: a, trafficRoutingMethod: Weighted, endpoints: [{name: a, target: 192.0.2.1}, " +
			"{name: b, target: 192.0.2.2, monitorConfig: {protocol: TCP, intervalInSeconds: 8}}, " +
			"{name: c, target: 192.0.2.3, monitorConfig: {path: /up, intervalInSeconds: 5}}]}]": {
			"generatedNames: all", "profiles[a].endpoints[b].monitorConfig.timeoutInSeconds: 7",
			"profiles[a].monitorConfig.path: /", "profiles[a].monitorConfig.timeoutInSeconds: 10",
		},
		noGatewayKeys + "profiles: [{name: a, trafficRoutingMethod: Weighted, endpoints: " +
			"[{name: external-dns.a, target: 192.0.2.1, monitorConfig: {path: /}}]}]": {
			"profiles[a].monitorConfig.timeoutInSeconds: 10",
		},
		noGatewayKeys + ownServer: {
			"profiles[www].trafficRoutingMethod: Performance", "profiles[www].monitorConfig." + formerStatusPath,
		},
		noGatewayKeys + ownServer + "profiles: [{name: www, trafficRoutingMethod: Weighted, endpoints: " +
			"[{name: a, location: eastus}, {name: b, target: 192.0.2.2}]}]": {
			"profiles[www].monitorConfig." + formerStatusPath, "profiles[www].endpoints[b].monitorConfig.path: /",
		},
		noGatewayKeys + ownServer + "profiles: [{name: www, monitorConfig: {protocol: TCP}}, " +
			"{name: a, monitorConfig: {port: 81}, endpoints: [{name: a, location: eastus}]}]": {
			"profiles[a].endpoints[a].monitorConfig." + formerStatusPath,
		},
	} {
		migrated := openReleased(t, documentHead+body)
		if diff := cmp.Diff(want, bundleOfText(t, documentHead+body).DroppedKeys(migrated)); diff != "" {
			t.Errorf("%s: (-want +got)\n%s", body, diff)
		}
		exported := bundleOfText(t, strings.Replace(string(migrated.Document), `"edition":2,`, "", 1))
		if keys := exported.DroppedKeys(migrated); keys != nil {
			t.Errorf("%s: the migrated document lacks %v", body, keys)
		}
		got, err := migrated.Compile(configs.Options{})
		if err != nil {
			t.Fatalf("%s: %v", body, err)
		}
		if want := compileAsReceived(t, string(exported.Document)); !reflect.DeepEqual(got.Monitors, want.Monitors) {
			t.Errorf("%s: the exported document has other checks", body)
		}
	}
}

func TestMigrationKeepsRequestsButNotUnsafeDefaults(t *testing.T) {
	for _, marker := range []string{"", "edition: 1\n"} {
		s, err := openReleased(t, marker+documentHead+formerApp+
			"profiles: [{name: db, trafficRoutingMethod: Priority, singleActive: true, "+
			"endpoints: [{name: a, location: eastus, target: 192.0.2.1}]}]").Compile(configs.Options{})
		if err != nil {
			t.Fatal(err)
		}
		b, probe, target := &s.Backends[0], &s.Probes[0].Check, &s.Monitors[0].Check
		if b.HostHeader.KeepsClients(b.URL) || probe.Host != "10.0.0.1" || probe.Headers != nil || probe.Ranges != nil {
			t.Errorf("the backend gets other requests: %+v, %+v", b, probe)
		}
		if s.Plan.Profiles[0].Steering != routing.SteeringObserve || s.Learning.Mode != configs.LearnObserve {
			t.Error("clients may move between healthy locations")
		}
		if got := timingOf(target); !s.ManualFailback["db"] || got != "10s 10s 2 500ms" {
			t.Errorf("got %v and the timing %s, want manual failback and fast probes", s.ManualFailback, got)
		}
	}
}

func TestMigrationDropsGroupBy(t *testing.T) {
	const document = "edition: 2\n" + documentHead + formerApp + "notifications: [{name: a, type: webhook, url: 'https://a.example'%s}]"
	got, want := openReleased(t, fmt.Sprintf(document, ", groupBy: time")), bundleOfText(t, fmt.Sprintf(document, ""))
	if !bytes.Equal(got.Document, want.Document) {
		t.Errorf("got %s, want %s", got.Document, want.Document)
	}
}

func TestOpenPlanMigrates(t *testing.T) {
	const document = documentHead + formerApp
	got, err := configs.OpenPlan(bundleOfText(t, document).AsSubmitted(), nil)
	if want := openReleased(t, document); err != nil || !bytes.Equal(got.Document, want.Document) {
		t.Errorf("got %v or a document other than %s", err, want.Document)
	}
}

func TestMigrationVerifiesTheHash(t *testing.T) {
	stored, _ := storeAsReleased(t, documentHead+formerApp)
	_, err := configs.DecodeBundle("plan", bytes.Replace(stored, []byte("10.0.0.1"), []byte("10.0.0.2"), 1))
	if err == nil || !strings.Contains(err.Error(), "stored hash") {
		t.Errorf("got %v, want an error about the hash", err)
	}
}

func TestMigratedKeysStayProtected(t *testing.T) {
	const document = documentHead + formerApp
	active, old := openReleased(t, document), bundleOfText(t, document)
	commit := func(next *configs.Bundle) {
		t.Helper()
		next.Succeed(active)
		stored, err := next.Encode()
		if err == nil {
			active, err = configs.DecodeBundle("plan", stored)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	edit := func(from, to string) *configs.Bundle {
		t.Helper()
		next, err := active.Successor("plan", bytes.Replace(active.Document, []byte(from), []byte(to), 1), nil)
		if err != nil {
			t.Fatal(err)
		}
		return next
	}
	commit(edit("10.0.0.1", "10.0.0.2"))
	if got := old.DroppedKeys(active); len(got) != 4 {
		t.Errorf("after an edit, the old file drops %v, want four keys", got)
	}
	if got := edit(`"hostHeader":"backend",`, "").DroppedKeys(active); len(got) != 1 {
		t.Errorf("an edit drops %v, want hostHeader", got)
	}
	if got := edit(`"hostHeader":"backend"`, `"hostHeader":"client"`).DroppedKeys(active); got != nil {
		t.Errorf("an edit with another value drops %v", got)
	}
	if got := bundleOfText(t, "edition: 2\n"+document).DroppedKeys(active); got != nil {
		t.Errorf("a file that asks for today's defaults drops %v", got)
	}
	if got := bundleOfText(t, string(old.AsSubmitted())).DroppedKeys(active); len(got) != 4 {
		t.Errorf("the old file drops %v after it was sent as JSON, want four keys", got)
	}
	commit(bundleOfText(t, strings.Replace(string(active.Document), `"edition":2,`, "", 1)))
	if got := old.DroppedKeys(active); len(got) != 4 {
		t.Errorf("after a file with all keys, the old file drops %v, want four keys", got)
	}
}

func TestHadHash(t *testing.T) {
	const document = documentHead + "profiles: [{name: a, trafficRoutingMethod: Priority%s}]"
	released := releasedHash([]byte(`{"name":"www","zone":"gtm.test","nameServers":[{"name":"a.example.net"},` +
		`{"name":"b.example.net"}],"profiles":[{"name":"a","trafficRoutingMethod":"Priority"}]}`))
	for text, want := range map[string]bool{
		fmt.Sprintf(document, ""): true, fmt.Sprintf(document, ", singleActive: false"): true,
		fmt.Sprintf(document, ", ttl: 1"): false, fmt.Sprintf("edition: 2\n"+document, ""): false,
	} {
		if got := bundleOfText(t, text).HadHash(released); got != want {
			t.Errorf("%s: got %v, want %v", text, got, want)
		}
	}
}

func TestEditionKey(t *testing.T) {
	if with, without := bundleOfText(t, "edition: 2\n"+documentHead), bundleOfText(t, documentHead); with.Hash != without.Hash {
		t.Errorf("got %s and %s, want the same plan", with.Document, without.Document)
	}
	err := bundleOfText(t, "edition: 1\n"+documentHead).Err()
	if want := "service.yaml:1:10: edition: 1 is not supported: remove this key"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}

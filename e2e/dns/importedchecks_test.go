//go:build linux

package dns

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// TestImportedRoute53Checks probes servers that Route 53 accepts, but that a default HTTPS check rejects.
func TestImportedRoute53Checks(t *testing.T) {
	harness.Parallel(t)
	servers := []string{
		"openssl s_server -accept %d -www -cert cert.pem -key key.pem -tls1 -cipher ALL:@SECLEVEL=0",
		"node length.js %d 100",
		"node length.js %d abc",
	}
	n := newGatewayIn(t, "")
	hosttest.Write(t, n.Dir, "length.js", `const read = require('fs').readFileSync;
require('tls').createServer({key: read('key.pem'), cert: read('cert.pem')}, s => s.on('error', () => {})
  .once('data', () => s.end('HTTP/1.1 200 OK\r\nContent-Length: ' + process.argv[3] + '\r\n\r\nok'))
).listen(process.argv[2], () => console.log('ACCEPT'))`)
	var records, checks []string
	for i, server := range servers {
		spawn(t, n, fmt.Sprintf(server, 4430+i)).Says(t, harness.StartTime, "ACCEPT")
		const record = `{"Name": "s%d.gtm.test.", "Type": "A", "TTL": 30, "SetIdentifier": %q, "Failover": %[2]q,
			"ResourceRecords": [{"Value": %q}]%s}`
		records = append(records, fmt.Sprintf(record, i, "PRIMARY", checked4, fmt.Sprintf(`, "HealthCheckId": "c%d"`, i)),
			fmt.Sprintf(record, i, "SECONDARY", standby4, ""))
		checks = append(checks, fmt.Sprintf(`{"Id": "c%d", "HealthCheckConfig": {"Type": "HTTPS", "IPAddress": %q,
			"Port": %d, "RequestInterval": 10, "FailureThreshold": 1}}`, i, checked4, 4430+i))
	}
	hosttest.Write(t, n.Dir, "records.json", `{"ResourceRecordSets": [`+strings.Join(records, ",")+"]}",
		"checks.json", `{"HealthChecks": [`+strings.Join(checks, ",")+"]}",
		"node.yaml", fmt.Sprintf(`
node: {name: lone, location: West US, dataDir: state}
dns: {listen: ["127.0.0.1:0"]}
resolver: {servers: [%q]}
admin: {socket: admin.sock}
service: service.yaml
`, harness.ClosedAddress))
	if err := os.Remove(n.Path("service.yaml")); err != nil {
		t.Fatal(err)
	}
	hosttest.Run(t, "meridian", "import", "route53", n.Path("records.json"), n.Path("checks.json"), "--zone", "gtm.test",
		"--out", n.Dir)
	n.Start(t)
	n.Ready(t)
	hosttest.Eventually(t, harness.StartTime, "all servers being up", func() (bool, string) {
		all, up := n.TargetHealth(t), 0
		for id := range all {
			if all[id].Verdict == "up" {
				up++
			}
		}
		return up == len(servers), fmt.Sprint(all)
	})
	address := n.DNS(t)
	for i, server := range servers {
		var r harness.Reply
		n.NS.Inside(t, func() { r, _ = harness.Ask(address, fmt.Sprintf("A s%d.gtm.test", i)) })
		if !slices.Equal(r.Answers(), []string{checked4}) {
			t.Errorf("%s: got %s, want the primary", server, r.Text)
		}
	}
}

//go:build linux

package gateway

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"strings"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
	"meridian/internal/testing/porttest"
)

// TestACMEClients checks that certbot and lego obtain certificates for our zone. They publish
// challenges by signed DNS update, HTTP and CLI, with credentials that allow nothing else.
func TestACMEClients(t *testing.T) {
	harness.Parallel(t)
	hosttest.Need(t, "certbot", "lego")
	a := startAuthority(t, time.Hour, 0)
	admin := porttest.Reserve(t, "127.0.0.1")
	n := harness.NewNode(t, "", fmt.Sprintf(`
node: {name: n1, location: West US 2, dataDir: state, secretsKeyFile: secrets.key}
dns: {listen: ["127.0.0.1:0"]}
probe: {references: [%q]}
resolver: {servers: [%[1]q]}
admin: {listen: %q, socket: admin.sock, tls: {certificate: admin.pem, key: admin.key}}
service: service.yaml
`, harness.ClosedAddress, admin), `
name: contoso
zone: gtm.test
nameServers: [{name: ns1.gtm.test, addresses: [127.0.0.1]}, {name: ns2.gtm.test, addresses: [127.0.0.2]}]
updates:
  - {key: certbot, secret: certbot, names: ["_acme-challenge.*"]}
profiles:
  - {name: www, trafficRoutingMethod: Priority, endpoints: [{name: live, target: 198.51.100.21, alwaysServe: Enabled}]}
`)
	cert, key := harness.Certificate(t, time.Now().Add(time.Hour), "localhost")
	harness.WritePrivate(t, n.Path("secrets.key"), harness.RandomHex())
	harness.WritePrivate(t, n.Path("admin.key"), string(key))
	hosttest.Write(t, n.Dir, "admin.pem", string(cert), "roots.pem", string(cert)+a.roots)
	n.Start(t)
	n.Ready(t)
	at := n.DNS(t)
	a.server.Store(&at)

	// shell runs commands as the documentation has them, in the node's folder.
	shell := func(t *testing.T, commands string) string {
		t.Helper()
		return hosttest.Run(t, "env", "-C", n.Dir, "SSL_CERT_FILE="+n.Path("roots.pem"),
			"REQUESTS_CA_BUNDLE="+n.Path("roots.pem"), "MERIDIAN_SERVERS="+n.Server(),
			"AUTHORITY="+a.directory, "RESOLVER="+a.resolver.String(), fmt.Sprintf("NODE=https://localhost:%d", admin.Port()),
			"DNS="+at.String(), fmt.Sprintf("PORT=%d", at.Port()), "sh", "-ec", commands)
	}
	shell(t, `
head -c 32 /dev/urandom | base64 > certbot.key
meridian secret set certbot --file certbot.key
meridian token create admin --role admin > admin.token
meridian token create lego --role record --names '_acme-challenge.*' > lego.token
cat > rfc2136.ini <<END
dns_rfc2136_server = 127.0.0.1
dns_rfc2136_port = $PORT
dns_rfc2136_name = certbot
dns_rfc2136_secret = $(cat certbot.key)
dns_rfc2136_algorithm = HMAC-SHA256
END
chmod 600 rfc2136.ini`)
	const certbot = `certbot certonly --non-interactive --agree-tos --email ops@gtm.test --server $AUTHORITY --config-dir $OWN --work-dir $OWN --logs-dir $OWN `
	const lego = ` lego --accept-tos --email ops@gtm.test --server $AUTHORITY --dns.disable-cp --dns.resolvers $RESOLVER `
	t.Run("all", func(t *testing.T) {
		for _, c := range []struct{ what, do, file, names string }{
			{
				"certbot by DNS updates", certbot + `--dns-rfc2136 --dns-rfc2136-credentials rfc2136.ini --dns-rfc2136-propagation-seconds 1 -d www.gtm.test -d '*.www.gtm.test'`,
				"live/www.gtm.test/cert.pem", "www.gtm.test *.www.gtm.test",
			},
			{
				"certbot by command", `export MERIDIAN_SERVERS=$NODE MERIDIAN_TOKEN_FILE=$PWD/lego.token; ` + certbot + `--manual --preferred-challenges dns \
  --manual-auth-hook 'meridian certificate challenge set _acme-challenge.$CERTBOT_DOMAIN --text $CERTBOT_VALIDATION' \
  --manual-cleanup-hook 'meridian certificate challenge delete _acme-challenge.$CERTBOT_DOMAIN --text $CERTBOT_VALIDATION' -d shop.gtm.test`,
				"live/shop.gtm.test/cert.pem", "shop.gtm.test",
			},
			{
				"lego by DNS updates", `RFC2136_NAMESERVER=$DNS RFC2136_TSIG_KEY=certbot RFC2136_TSIG_ALGORITHM=hmac-sha256. RFC2136_TSIG_SECRET="$(cat certbot.key)"` +
					lego + `--dns rfc2136 --domains api.gtm.test run`,
				"certificates/api.gtm.test.crt", "api.gtm.test",
			},
			{
				"lego by HTTP", `HTTPREQ_ENDPOINT=$NODE/v1/httpreq HTTPREQ_USERNAME=lego HTTPREQ_PASSWORD="$(cat lego.token)"` +
					lego + `--dns httpreq --domains pay.gtm.test run`,
				"certificates/pay.gtm.test.crt", "pay.gtm.test",
			},
		} {
			t.Run(c.what, func(t *testing.T) {
				harness.Parallel(t)
				own := hosttest.Folder(t)
				said := shell(t, "export OWN="+own+" LEGO_PATH="+own+"\n"+c.do)
				block, _ := pem.Decode([]byte(hosttest.Read(t, own+"/"+c.file)))
				if block == nil {
					t.Fatalf("%s has no certificate", c.file)
				}
				leaf, err := x509.ParseCertificate(block.Bytes)
				if err != nil || strings.Join(leaf.DNSNames, " ") != c.names {
					t.Errorf("got a certificate for %q, %v, want %s\n%s", leaf.DNSNames, err, c.names, said)
				}
			})
		}
	})
	if all, err := n.API.Records(t.Context()); err != nil || len(all.Records) > 0 {
		t.Errorf("got records %+v, %v, want all proofs deleted", all, err)
	}
	for order, want := range map[string]string{
		"certificate challenge set www.gtm.test --text x": "may change only _acme-challenge.*",
		"secret list":   "role",
		"location list": "role",
	} {
		out, err := hosttest.Attempt(t, "env", "SSL_CERT_FILE="+n.Path("roots.pem"), "sh", "-c",
			fmt.Sprintf("meridian --server https://localhost:%d --token-file %s %s", admin.Port(), n.Path("lego.token"), order))
		if err == nil || !strings.Contains(out, want) {
			t.Errorf("%s with a token for proofs: got %v, %q, want %q", order, err, out, want)
		}
	}
	hidden := func(where string, data []byte) {
		for _, file := range []string{"certbot.key", "lego.token", "admin.token"} {
			if bytes.Contains(data, []byte(strings.TrimSpace(hosttest.Read(t, n.Path(file))))) {
				t.Errorf("%s has what is in %s", where, file)
			}
		}
	}
	forEachOutput(t, n, hidden)
	for _, list := range []string{"secret", "token", "certificate challenge"} {
		text, _ := harness.CLI(t, n.Server(), strings.Fields(list+" list -o json")...)
		hidden(list+" list", []byte(text))
	}
	text, _ := harness.CLI(t, n.Server(), "plan", "show", "-o", "json")
	hidden("plan show", []byte(text))
}

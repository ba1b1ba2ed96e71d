package dnssec

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"meridian/internal/dnssec"
	"meridian/node/declare/delegation"
)

func TestForeignKeysAreChecked(t *testing.T) {
	withCluster(t, 2, func(c *testCluster) {
		key := newKey(257)
		c.ds, c.servers = []*dns.DS{key.DNSKEY(zone).ToDS(dns.SHA256)}, serverWith(key, key)
		records := fmt.Sprintf("records: '@ DNSKEY 257 3 15 %s'\n", key.Public)
		delegated := strings.Replace(signedPlan, "enabled: true", "enabled: true, algorithm: ED25519", 1)
		plan := strings.Replace(delegated, "ns1.", "new.", 1)

		c.want(c.apply(signedPlan+records), "same algorithm")
		c.want(c.apply(delegated+records), "unknown key")
		c.ds = append(c.ds, newKey(257).DNSKEY(zone).ToDS(dns.SHA256)) // may be a key that we have lost
		c.want(c.apply(plan+records), "unknown key")
		c.ds = c.ds[:1]

		c.want(c.apply(plan+records), "applied")
		c.want(c.after(60).Waiting, "does not publish the DNSKEY record")
		c.wantAnswers("signed signed")
		c.want(c.apply(plan), "keep that DNSKEY record")
		c.servers = []delegation.ServerKeys{{Name: "ns1." + zone, Silent: true}}
		c.want(c.apply(plan), "does not answer")
		c.servers, c.parentErr = nil, errors.New("timeout")
		c.want(c.apply(plan), "parent could not be checked")
		c.parentErr = nil
		c.want(c.apply(plan), "applied")
	})
}

func TestForeignDSIsKeptWithoutItsKey(t *testing.T) {
	withCluster(t, 1, func(c *testCluster) {
		plan := strings.Replace(signedPlan, "enabled: true", "enabled: true, algorithm: ED25519", 1)
		c.want(c.apply(plan+fmt.Sprintf("records: '@ 1 DNSKEY 256 3 15 %s'\n", newKey(256).Public)), "applied")
		c.want(c.after(120).State, "awaiting-ds")
		c.publishDS()
		theirs := newKey(257).DNSKEY(zone).ToDS(dns.SHA256)
		c.ds = append(c.ds, theirs)
		c.want(c.after(120).DS, dnssec.FormatDS(theirs))
	})
}

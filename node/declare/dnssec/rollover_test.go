package dnssec

import (
	"fmt"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/dnssec"
	"meridian/node/declare/delegation"
)

func newKey(flags uint16) (key dnssec.Key) {
	for ; key.Public == "" || key.Tag() == 0; key.Flags = flags {
		key, _ = dnssec.Generate("ED25519")
	}
	return key
}

func serverWith(ksk, zsk dnssec.Key) []delegation.ServerKeys {
	keys := []*dns.DNSKEY{ksk.DNSKEY(zone), zsk.DNSKEY(zone)}
	return []delegation.ServerKeys{{Name: "other.test.", Published: keys, SignKeys: keys[:1], SignZone: keys[1:]}}
}

func (c *testCluster) cancel() error {
	_, err := c.nodes[0].keys.CancelRollover(c.Context(), "", api.ChangeOptions{Wait: api.WaitNone})
	return err
}

func TestRolloverWaitsForDelegatedServers(t *testing.T) {
	withCluster(t, 1, func(c *testCluster) {
		c.secure()
		key, first := c.nodes[0].keys.record(zone).Current().Keys[0], c.after(0).DS[0]
		c.servers = serverWith(key, key)
		c.rollover(0)
		c.want(c.after(60).Waiting, "other.test. does not sign with")
		c.servers, c.parentErr = []delegation.ServerKeys{{Name: "ns1." + zone, Silent: true}}, errTimeout
		c.want(c.after(60).Waiting, "does not answer")
		c.want(c.after(0).DS, first)
		c.apply(strings.Replace(signedPlan, "true", "true, ignoreUnreachableServers: true", 1))
		c.want(c.after(25).State, "awaiting-ds")
	})
}

func TestCancel(t *testing.T) {
	for wait, keys := range map[int]string{5: "1", 25: "2"} { // before and after the new DS record is offered
		withCluster(t, 2, func(c *testCluster) {
			c.secure()
			first := c.after(0).DS[0]
			c.want(c.cancel(), "no rollover")
			c.rollover(0)
			c.after(wait)
			c.want(c.cancel(), "<nil>")
			c.want(c.after(0).DS, first)
			c.want(len(c.after(15).Keys), keys)
			z := c.after(20)
			c.want([]any{z.State, len(z.DeletedKeys), z.DS[0]}, "secure 1 "+first)
			c.want(c.rollover(0), "<nil>")
		})
	}
}

func TestConfirmedDSAndDeletedKey(t *testing.T) {
	withCluster(t, 2, func(c *testCluster) {
		c.secure()
		c.rollover(0)
		keys := c.after(25).Keys
		confirmation := api.DSConfirmation{Key: keys[1].Tag, TTL: 60}
		c.want(c.confirm(confirmation), "nothing was confirmed")
		c.parentErr = errTimeout
		c.want(c.after(5).Waiting, "confirm-ds")
		c.want(c.confirm(confirmation), "<nil>")
		c.want(c.after(59).State, "retiring")
		c.want(c.after(5).DeletedKeys, fmt.Sprint(keys[0].Tag))

		c.restart(0, signedPlan, ringOf(1))
		c.parentErr = nil // the operator was wrong, and the parent still has the old record
		c.want(c.after(3).Keys, fmt.Sprint(keys))
		c.want(len(c.nodes[1].keys.record(zone).Sets), "2")
		c.want(c.after(60).State, "awaiting-ds")
	})
}

func TestMigrationWithWrongZSK(t *testing.T) {
	withCluster(t, 1, func(c *testCluster) {
		ksk, active, retired := newKey(257), newKey(256), newKey(256)
		c.ds, c.servers = []*dns.DS{ksk.DNSKEY(zone).ToDS(dns.SHA256)}, serverWith(ksk, active)
		importWith := func(zsk dnssec.Key, bypass ...string) error {
			var files []api.DNSSECKeyFiles
			for _, key := range []dnssec.Key{ksk, zsk} {
				files = append(files, api.DNSSECKeyFiles{Public: key.DNSKEY(zone).String(), Private: []byte(key.Private)})
			}
			_, err := c.nodes[0].keys.ImportKeys(c.Context(), files, api.ChangeOptions{Wait: api.WaitNone, Bypass: bypass})
			return err
		}
		c.want(importWith(retired), fmt.Sprint("with key ", active.Tag()))
		c.want(importWith(retired, catalogue.CheckDNSSECKeys), "<nil>")
		c.wantAnswers("signed")
		c.want(c.apply(signedPlan), fmt.Sprint("with key ", active.Tag()))
		c.want(importWith(active), "<nil>")
		c.want(c.apply(signedPlan), "applied")
	})
}

func TestMismatchLeavesZoneToOtherServers(t *testing.T) {
	withCluster(t, 1, func(c *testCluster) {
		c.secure()
		key := newKey(257)
		c.ds, c.servers = []*dns.DS{key.DNSKEY(zone).ToDS(dns.SHA256)}, serverWith(key, key)
		c.after(3)
		c.wantAnswers("refused")
		c.servers = nil
		c.after(3)
		c.wantAnswers("signed") // resolvers that do not validate have no other server
		c.want(c.nodes[0].problems(), "dnssec_ds_mismatch")
	})
}

// Every entry of Servers.Behind is a warning, so a server that only cannot be queried is not listed there.
func TestUnreachableServerIsNoFault(t *testing.T) {
	withCluster(t, 2, func(c *testCluster) {
		c.unproven, c.servers = true, []delegation.ServerKeys{{Name: "ns1." + zone, Silent: true}}
		c.want(c.apply(signedPlan), "applied")
		c.want(c.after(60).State, "publishing")
		c.want(c.after(0).Waiting, "does not answer the primary's queries")
		c.want(c.nodes[1].keys.record(zone).Progress.Servers.Behind, "[]")
		c.want(c.nodes[1].problems(), "info dnssec_node_behind")
		c.want(strings.Contains(c.nodes[1].problems(), "warning"), "false")
		c.servers = nil
		c.want(c.after(25).State, "awaiting-ds")
	})
}

package dnssec

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/dnssec"
	"meridian/internal/network/dnswire"
	"meridian/node/declare/delegation"
	"meridian/node/nodetest"
)

var errTimeout = errors.New("timeout")

func deletingPlan() string { return strings.Replace(signedPlan, "true", "true, deleteDS: true", 1) }

func (c *testCluster) wipe(i int, document string) {
	c.nodes[i].dir = c.TempDir()
	c.restart(i, document, ringOf(1))
}

func (c *testCluster) offerDS() {
	c.Helper()
	c.want(c.apply(signedPlan), "applied")
	c.want(c.after(25).State, "awaiting-ds")
}

func (c *testCluster) secure() {
	c.Helper()
	c.offerDS()
	c.publishDS()
	c.want(c.after(3).State, "secure")
}

// wantAnswers checks how each node answers: signed, unsigned or refused.
func (c *testCluster) wantAnswers(want string) {
	c.Helper()
	var got []string
	for _, n := range c.nodes {
		switch n.publisher.Flush(); {
		case n.signs():
			got = append(got, "signed")
		case len(n.keys.Refused(n.publisher.Load())) > 0:
			got = append(got, "refused")
		default:
			got = append(got, "unsigned")
		}
	}
	c.want(got, "["+want+"]")
}

func (c *testCluster) confirm(ds api.DSConfirmation) error {
	_, err := c.nodes[0].keys.ConfirmDS(c.Context(), ds, api.ChangeOptions{Wait: api.WaitNone})
	return err
}

func TestOlderPlanDoesNotUnsign(t *testing.T) {
	withCluster(t, 2, func(c *testCluster) {
		c.secure()
		c.parentErr = errTimeout
		c.restart(0, unsignedPlan, ringOf(1))
		c.restart(1, unsignedPlan, nil)
		c.wantAnswers("signed refused")
		c.want(c.after(4000).DSMayExist, "true")
		c.want(c.nodes[0].problems(), "dnssec_still_required")
		c.ds, c.parentErr = nil, nil
		c.want(c.after(3*3600).DSMayExist, "true")
		c.after(700)
		c.wantAnswers("unsigned unsigned")
	})
}

func TestStateIsDerivedFromKeys(t *testing.T) {
	for plan, prepare := range map[string]func(*testCluster){unsignedPlan: (*testCluster).secure, signedPlan: (*testCluster).offerDS} {
		withCluster(t, 1, func(c *testCluster) {
			prepare(c)
			n := c.nodes[0]
			n.fixture.Stop(c)
			files, _ := filepath.Glob(filepath.Join(n.dir, "dnssec-ds.*"))
			c.want(len(files) > 0, "true")
			for _, file := range files {
				os.Remove(file)
			}
			n.fixture, c.parentErr = nil, errTimeout
			c.restart(0, plan, ringOf(1))
			c.wantAnswers("signed")
			c.after(1)
			c.restart(0, unsignedPlan, nil)
			c.wantAnswers("refused")
		})
	}
}

func TestStatusExplainsUnknownDS(t *testing.T) {
	key, err := dnssec.Generate("ED25519")
	if err != nil {
		t.Fatal(err)
	}
	z := dnssec.Zone{Origin: "gtm.test.", Parent: dnssec.Parent{DS: []string{"1 13 2 00"}}}.Add(time.Now(), key)
	if got := waitingText(z, dnssec.Timing{}); !strings.Contains(got, "reject all answers") {
		t.Errorf("got %q, want it to say that validation fails", got)
	}
}

func TestStateFromBeforeSigning(t *testing.T) {
	withCluster(t, 1, func(c *testCluster) {
		c.after(900)
		c.want([]int{c.lookups, c.nodes[0].keys.dsTable.Ledger.Len()}, "[1 0]")
		c.secure()
		key := c.nodes[0].keys.record(zone).Current().Keys[0].DNSKEY(zone)
		c.servers = []delegation.ServerKeys{{SignKeys: []*dns.DNSKEY{key}, SignZone: []*dns.DNSKEY{key}}}
		c.wipe(0, unsignedPlan)
		c.nodes[0].keys.CheckParents()
		c.wantAnswers("refused")
		c.want(c.after(1).State, "no-key")
		c.want(c.after(1).Waiting, "remove the DS record from the parent zone. This node refuses")
		c.want(c.confirm(api.DSConfirmation{Absent: true}), "nothing was confirmed")
		c.parentErr = errTimeout
		c.after(900)
		c.wantAnswers("refused")
		c.ds, c.parentErr = nil, nil
		c.after(300)
		c.wantAnswers("unsigned")
	})
}

// If no server signs a zone, refusing queries would also break resolvers that do not validate.
func TestStaleDSOfUnsignedZone(t *testing.T) {
	other, err := dnssec.Generate("ED25519")
	if err != nil {
		t.Fatal(err)
	}
	keys := []*dns.DNSKEY{other.DNSKEY(zone)}
	for _, server := range []delegation.ServerKeys{{}, {Silent: true}, {SignKeys: keys, SignZone: keys}} {
		withCluster(t, 2, func(c *testCluster) {
			c.ds, c.servers = []*dns.DS{{KeyTag: 1}}, []delegation.ServerKeys{server}
			c.nodes[0].keys.CheckParents()
			c.wantAnswers("unsigned unsigned")
			c.want(c.after(600).State, "unsigned")
			c.want(c.after(0).Waiting, "the zone is not signed")
			c.want(c.nodes[1].problems(), "critical dnssec_ds_mismatch")
			c.parentErr = errTimeout
			c.restart(1, unsignedPlan, nil)
			c.wantAnswers("unsigned unsigned")
			c.ds, c.parentErr = nil, nil
			c.want(c.after(300).State, "unsigned")
			c.want(c.nodes[0].problems(), "[]")
		})
	}
}

func TestMissingKeyWithoutDS(t *testing.T) {
	withCluster(t, 1, func(c *testCluster) {
		c.apply(signedPlan)
		c.after(10)
		c.unproven = true
		c.restart(0, signedPlan, ringOf(2))
		c.after(5)
		c.wantAnswers("refused")
		c.unproven = false
		c.after(30)
		c.wantAnswers("unsigned")
		c.restart(0, signedPlan, ringOf(1))
		c.want(c.after(19).State, "publishing") // the unsigned answers have to expire
		c.want(c.after(6).State, "awaiting-ds")
		c.restart(0, signedPlan, ringOf(2))
		c.after(15)
		c.wantAnswers("refused")
		c.want(c.confirm(api.DSConfirmation{Absent: true}), "<nil>")
		c.wantAnswers("unsigned")
	})
}

func TestSlowRegistrar(t *testing.T) {
	withCluster(t, 2, func(c *testCluster) {
		c.offerDS()
		c.publishDS()
		late := c.ds
		c.ds = nil
		c.after(100)
		c.want(c.apply(unsignedPlan), "on offer")
		c.apply(deletingPlan())
		c.after(15)
		c.want(c.apply(unsignedPlan), "registrar may still publish")
		c.after(10)
		c.want(c.apply(unsignedPlan), "applied")
		c.ds = late
		c.after(2)
		c.wantAnswers("signed signed")
	})
}

func TestUnsignedDenialIsNoProof(t *testing.T) {
	withCluster(t, 1, func(c *testCluster) {
		c.unproven = true
		c.offerDS()
		c.want(c.confirm(api.DSConfirmation{Absent: true}), "deleteDS")
		c.apply(deletingPlan())
		c.after(100)
		c.want(c.apply(unsignedPlan), "no valid signature")
		c.want(c.confirm(api.DSConfirmation{Absent: true}), "<nil>")
		c.want(c.apply(unsignedPlan), "applied")
	})
}

func TestBypassUnsigns(t *testing.T) {
	withCluster(t, 2, func(c *testCluster) {
		c.secure()
		n := c.nodes[0]
		n.keys.Accept(c.Context(), n.publisher.Load().Generation, nodetest.Compile(c, unsignedPlan)) // but it is not committed
		c.after(65)
		c.restart(0, unsignedPlan, ringOf(1))
		c.wantAnswers("signed signed")
		c.apply(signedPlan)
		c.want(c.apply(unsignedPlan, catalogue.CheckParentDS), "applied")
		c.after(100)
		c.wantAnswers("unsigned unsigned")
	})
}

func TestConcurrentDSStates(t *testing.T) {
	withCluster(t, 2, func(c *testCluster) {
		c.nodes[1].keys.updateDS([]dnswire.Name{zone}, nil, func(_ dnswire.Name, s dnssec.DSState) dnssec.DSState { return s.Offer("1 13 2 00") })
		<-time.After(time.Hour)
		for _, want := range []string{"refused refused", "unsigned unsigned"} {
			c.confirm(api.DSConfirmation{Absent: true})
			c.nodes[0].keys.storeDS(c.Context())
			c.nodes[1].keys.storeDS(c.Context())
			c.wantAnswers(want)
		}
	})
}

func TestDiscardingThePrimary(t *testing.T) {
	withCluster(t, 2, func(c *testCluster) {
		c.offerDS()
		n := c.nodes[1]
		c.nodes[0].cut, c.parentErr = true, errTimeout
		_, err := n.fixture.Records.Discard(c.Context(), c.nodes[0].ID(), nil, api.Change{}, nil)
		c.want([]any{err, n.keys.table.Ledger.Len(), n.keys.dsTable.Ledger.Len()}, "[<nil> 0 0]")
		c.after(1)
		c.restart(1, unsignedPlan, ringOf(1))
		c.wantAnswers("signed signed")
	})
}

func TestNoNewKeyWhileParentIsUnknown(t *testing.T) {
	withCluster(t, 1, func(c *testCluster) {
		c.standalone, c.parentErr = true, errTimeout
		c.wipe(0, signedPlan)
		c.want(c.nodes[0].keys.PrepareSigning(c.Context(), nil, nodetest.Compile(c, signedPlan), nil, false), "could not be checked")
		c.want(c.rollover(0), "could not be checked")
		c.want(c.after(10).State, "no-key")
		c.ds, c.parentErr = []*dns.DS{{KeyTag: 1}}, nil
		c.want(c.after(10).State, "no-key")
		c.wantAnswers("refused")
		c.ds = nil
		c.want(c.after(40).State, "publishing")
	})
}

func TestWrongClock(t *testing.T) {
	now := time.Now()
	day := func(n int) time.Time { return now.AddDate(0, 0, n) }
	for _, tt := range []struct {
		days   []int // offsets of all nodes
		serves string
		parent delegation.Validity
		want   bool
	}{
		{days: []int{0, -2, -2}, serves: "key", want: true},
		{days: []int{0, -2, -2}},
		{days: []int{0, 0, -2}, serves: "key"},
		{days: []int{0, 2, -2}, serves: "key"},
		{days: []int{0, -2}, serves: "key"},
		{days: []int{0, -2}, serves: "key", parent: delegation.Validity{From: day(-3), To: day(-1)}, want: true},
		{days: []int{0, -2, -2}, serves: "key", parent: delegation.Validity{From: day(-1), To: day(1)}},
	} {
		var nodes []polledNode
		for _, n := range tt.days {
			nodes = append(nodes, polledNode{Now: day(n), Serves: map[dnswire.Name]string{zone: tt.serves}})
		}
		if got := wrongClock(now, zone, nodes, tt.parent); got != tt.want {
			t.Errorf("%+v: got %t", tt, got)
		}
	}
}

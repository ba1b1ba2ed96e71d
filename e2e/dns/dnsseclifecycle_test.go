//go:build linux

package dns

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

const (
	shortTTL = 4 // seconds
	// cacheExpiry exceeds the TTL plus the propagationDelay of shortTimes.
	cacheExpiry = (shortTTL + 3) * time.Second
)

// shortTimes returns the dnssec section for a hierarchy with shortTTL.
func shortTimes(settings string) string {
	return fmt.Sprintf("{%s, keyTTL: %ds, cacheTime: %[2]ds, propagationDelay: 2s, checkInterval: 1s}", settings, shortTTL)
}

// TestDNSSECLifecycle signs a running cluster, operates it, and turns DNSSEC off again, while
// the validators resolve continuously. One wrong or missing reply fails the test.
func TestDNSSECLifecycle(t *testing.T) {
	harness.Parallel(t)
	w := newSignedHierarchy(t, shortTTL)
	w.startNodes(t, "{enabled: false}")
	w.startValidators(t, append(nameServerNumbers(), "")...)
	w.validators = append(w.validators, w.startRecursor(t))
	l := &lifecycle{signedHierarchy: w, running: map[string]*sync.RWMutex{"": {}, atNS1: {}, atNS2: {}, atNS3: {}}}
	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer cancel()
	for i, v := range w.validators {
		clients.Go(func() { l.queryContinuously(ctx, t, v, 17*i) })
	}
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"enable", l.enable},
		{"toggle", l.toggle},
		{"rolling restart", l.restart},
		{"rollover", func(t *testing.T) { l.rollover(t, dns.ECDSAP256SHA256, true) }},
		{"algorithm rollover", func(t *testing.T) {
			w.change(t, "plan", "apply", w.planFile(t, shortTimes("enabled: true, algorithm: ED25519")))
			l.rollover(t, dns.ED25519, false)
		}},
		{"delete the inner zone's DS record", l.deleteInnerDS},
		{"disable", l.disable},
	} {
		step.run(t)
		t.Logf("%s: done after %d replies", step.name, l.replies.Load())
	}
}

// lifecycle is a signedHierarchy under continuous queries.
type lifecycle struct {
	*signedHierarchy
	mustValidate atomic.Bool
	replies      atomic.Int64
	running      map[string]*sync.RWMutex // by validator.node; locked while that node restarts
}

// shortLivedNames omits the records of the name servers, whose TTL of a day exceeds cacheTime.
// It also omits the disabled profile, whose response code changes when the zone is signed.
func shortLivedNames() []resolverCase {
	return slices.DeleteFunc(signedNames(), func(q resolverCase) bool {
		return strings.HasPrefix(q.question, "NS ") || strings.Contains(q.question, " ns") || q.question == "A off.gtm.test"
	})
}

// queryContinuously alternates between all names, which are rarely cached, and a popular one.
func (l *lifecycle) queryContinuously(ctx context.Context, t *testing.T, v validator, first int) {
	all := shortLivedNames()
	popular := resolverCase{"A toggled.gtm.test", "NOERROR", []string{"198.51.100.1", "198.51.100.2"}, 1}
	tick := time.NewTicker(150 * time.Millisecond)
	defer tick.Stop()
	for i := first; ctx.Err() == nil; i++ {
		for _, q := range []resolverCase{all[i%len(all)], popular} {
			if problem := l.check(v, q); problem != "" {
				t.Errorf("%s: %v: %s: %s", time.Now().Format(time.StampMilli), v, q.question, problem)
				return
			}
		}
		<-tick.C
	}
}

func (l *lifecycle) check(v validator, q resolverCase) string {
	l.running[v.node].RLock()
	defer l.running[v.node].RUnlock()
	mustValidate := l.mustValidate.Load()
	m, err := l.query(v.number, q.question)
	if err != nil {
		return err.Error()
	}
	l.replies.Add(1)
	if problem := q.differsSigned(m, mustValidate && l.mustValidate.Load()); problem != "" {
		return problem + "\n" + m.String()
	}
	return ""
}

// awaitValidators waits until all validators set the AD bit for all zones, or clear it.
func (l *lifecycle) awaitValidators(t *testing.T, authenticated bool) {
	t.Helper()
	for _, v := range l.validators {
		for _, question := range []string{"SOA gtm.test", "SOA api.example.test", "SOA " + innerZone, "SOA secure.gtm.test"} {
			l.await(t, v.number, question, fmt.Sprint("AD ", authenticated), func(m *dns.Msg) bool { return m.AuthenticatedData == authenticated })
		}
	}
}

// keepsKeys checks that all nodes publish the same number of keys until caches have expired.
func (l *lifecycle) keepsKeys(t *testing.T, keys int) {
	t.Helper()
	turn := 0
	harness.Always(t, cacheExpiry, fmt.Sprintf("publishing %d keys", keys), func() (bool, string) {
		turn++
		m, err := l.query(nameServerNumbers()[turn%len(l.nodes)], "DNSKEY gtm.test")
		return err == nil && len(recordsOf[*dns.DNSKEY](m.Answer)) == keys, fmt.Sprint(m, err)
	})
}

// awaitState waits until `meridian dnssec status` shows all signed zones in one state.
func (w *signedHierarchy) awaitState(t *testing.T, want string) {
	t.Helper()
	hosttest.Eventually(t, 2*harness.StartTime, "state "+want, func() (bool, string) {
		out := fetchAdmin(t, w.nodes[0], "/v1/dnssec")
		var status struct {
			Zones []struct{ Zone, State string }
		}
		ok := json.Unmarshal([]byte(out), &status) == nil && len(status.Zones) == len(parentZones())+2
		for _, zone := range status.Zones {
			if zone.Zone == insecureZone+"." {
				ok = ok && zone.State == "removing-ds"
			} else {
				ok = ok && zone.State == want
			}
		}
		return ok, out
	})
}

func (l *lifecycle) enable(t *testing.T) {
	l.awaitValidators(t, false)
	l.change(t, "plan", "apply", l.planFile(t, shortTimes("enabled: true")))
	l.publishDS(t)
	l.awaitState(t, "secure")
	l.awaitValidators(t, true)
	l.keepsKeys(t, 1)
	l.mustValidate.Store(true)
	l.meridian(t, "zone", "check")
}

func (l *lifecycle) toggle(t *testing.T) {
	for _, step := range [][2]string{{"disable", "198.51.100.1"}, {"enable", "198.51.100.2"}} {
		l.change(t, "endpoint", step[0], "toggled/eu")
		q := resolverCase{"A toggled.gtm.test", "NOERROR", step[1:], 1}
		for _, v := range l.validators {
			l.await(t, v.number, q.question, step[1], func(m *dns.Msg) bool { return q.differsSigned(m, true) == "" })
		}
	}
}

// restart pauses only the validators that use nothing but the restarting node.
func (l *lifecycle) restart(t *testing.T) {
	for i, n := range l.nodes {
		func() {
			running := l.running[nameServerNumbers()[i]]
			running.Lock()
			defer running.Unlock()
			if err := n.Stop(t, syscall.SIGTERM); err != nil {
				t.Error(err)
			}
			enough := l.replies.Load() + 100
			hosttest.Eventually(t, harness.StartTime, "replies while a node is down", func() (bool, string) {
				return l.replies.Load() >= enough, "too few"
			})
			l.resolveInsecureZone(t)
			n.Start(t)
			n.Ready(t)
		}()
	}
	l.keepsKeys(t, 1)
}

// resolveInsecureZone asks the validators that use all nodes. If the answer had no signature,
// Unbound would wait for the node that is down.
func (l *lifecycle) resolveInsecureZone(t *testing.T) {
	t.Helper()
	for _, v := range l.validators {
		if v.node == "" {
			l.validates(t, v, resolverCase{"A pay." + insecureZone, "NOERROR", []string{"198.51.100.105"}, 1})
		}
	}
}

// rollover acts as a parent that follows the CDS records (RFC 7344). If the parent is slow,
// the old key must stay.
func (l *lifecycle) rollover(t *testing.T, algorithm uint8, slowParent bool) {
	l.meridian(t, "dnssec", "rollover", innerZone)
	old := map[string]string{}
	for zone := range parentZones() {
		old[zone] = l.awaitCDS(t, zone, "").Digest
		l.meridian(t, "dnssec", "rollover", zone)
	}
	if slowParent {
		l.awaitCDS(t, "gtm.test.", old["gtm.test."])
		l.keepsKeys(t, 2)
	}
	current := map[string]*dns.DS{}
	for zone := range parentZones() {
		current[zone] = l.awaitCDS(t, zone, old[zone])
		l.setDS(t, zone, current[zone])
	}
	for zone, ds := range current {
		l.awaitNodes(t, "DNSKEY "+zone, "only the new key", func(m *dns.Msg) bool {
			keys := recordsOf[*dns.DNSKEY](m.Answer)
			return len(keys) == 1 && keys[0].KeyTag() == ds.KeyTag && keys[0].Algorithm == algorithm
		})
	}
	l.awaitState(t, "secure")
	l.keepsKeys(t, 1)
}

// awaitCDS waits until all nodes publish one CDS record with another digest than the old one.
func (w *signedHierarchy) awaitCDS(t *testing.T, zone, oldDigest string) *dns.DS {
	t.Helper()
	m := w.awaitNodes(t, "CDS "+zone, "a new record", func(m *dns.Msg) bool {
		set := recordsOf[*dns.CDS](m.Answer)
		return len(set) == 1 && set[0].Digest != oldDigest
	})
	return &recordsOf[*dns.CDS](m.Answer)[0].DS
}

// deleteInnerDS turns off validation for one zone inside a signed one.
func (l *lifecycle) deleteInnerDS(t *testing.T) {
	primary := l.nodes[0].Server()
	plan := func(setting string) string {
		return l.planFile(t, shortTimes("enabled: true, zones: [{name: "+innerZone+", "+setting+"}]"))
	}
	harness.ExitsWith(t, 1, "must be signed", primary, "plan", "apply", plan("enabled: false"))
	l.mustValidate.Store(false)
	l.change(t, "plan", "apply", plan("deleteDS: true"))
	for _, v := range l.validators {
		l.await(t, v.number, "SOA "+innerZone, "an insecure answer", func(m *dns.Msg) bool { return len(recordsOf[*dns.SOA](m.Answer)) == 1 && !m.AuthenticatedData })
		l.await(t, v.number, "SOA api.example.test", "AD", func(m *dns.Msg) bool { return m.AuthenticatedData })
	}
}

// disable applies the unsigned plan as early as the safety check allows.
func (l *lifecycle) disable(t *testing.T) {
	primary, unsigned := l.nodes[0].Server(), l.planFile(t, "{enabled: false}")
	harness.ExitsWith(t, 1, "dnssecParentDS", primary, "plan", "apply", unsigned)
	harness.ExitsWith(t, 1, "dnssecParentDS", primary, "plan", "rollback", "1.1", "--reason", "test")
	l.mustValidate.Store(false)
	for zone := range parentZones() {
		l.setDS(t, zone)
	}
	hosttest.Eventually(t, 2*harness.StartTime, "applying the unsigned plan", func() (bool, string) {
		out, code := harness.CLI(t, primary, "plan", "apply", unsigned)
		return code == 0, out
	})
	l.awaitNodes(t, "SOA gtm.test", "no signature", func(m *dns.Msg) bool { return len(m.Answer) == 1 })
	l.keepsKeys(t, 0)
	l.awaitValidators(t, false)
}

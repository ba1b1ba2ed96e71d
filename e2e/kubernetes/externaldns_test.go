//go:build linux

package kubernetes

import (
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"meridian/internal/testing/dnstest"
)

const (
	ingresses        = "/apis/networking.k8s.io/v1/namespaces/default/ingresses"
	annotationPrefix = "external-dns.alpha.kubernetes.io/"
	listings         = `requests_total{operation="list",result="ok"}`
	applications     = `requests_total{operation="apply",result="ok"}`
	failures         = `requests_total{operation="apply",result="error"}`
)

// sites are the two locations of TestExternalDNS. The node in us is the primary.
type sites struct{ us, eu *site }

// TestExternalDNS runs the real ExternalDNS with the provider in two clusters. Each step builds on the one before.
func TestExternalDNS(t *testing.T) {
	var all sites
	all.us, all.eu = startSites(t)
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"one cluster", all.testOneCluster},
		{"by distance", all.testDistance},
		{"dead application", all.testDeadApplication},
		{"new address while disabled", all.testNewAddress},
		{"200 ingresses", all.testManyIngresses},
		{"second synchronization", all.testSecondSynchronization},
		{"primary down", func(step *testing.T) { all.testPrimaryDown(step, func() { all.us.startNode(t) }) }},
		{"deletion", all.testDeletion},
	} {
		if !t.Run(step.name, step.run) {
			t.Fatalf("providers:\n%s\n%s", logTail(t, "us-east-1-webhook"), logTail(t, "eu-west-1-webhook"))
		}
	}
}

func (s *site) createIngress(t *testing.T, name string, annotations object) {
	check(t, s.api.call(http.MethodPost, ingresses, object{
		"metadata": object{"name": name, "annotations": annotations},
		"spec":     object{"rules": []object{{"host": name + ".gtm.test"}}},
	}, nil))
	s.setBalancer(t, ingresses+"/"+name, object{"ip": s.address(ingressMachine)})
}

// setBalancer sets the status of an Ingress or a Service, as its controller would.
func (s *site) setBalancer(t *testing.T, path string, addresses ...object) {
	status := object{"loadBalancer": object{"ingress": addresses}}
	check(t, s.api.call(http.MethodPatch, path+"/status", object{"status": status}, nil))
}

// checkAnswer asks the name server of s for the address that the clients near a site get.
func (s *site) checkAnswer(name string, near *site, want string) error {
	query, err := dnstest.Query("A " + name + ".gtm.test. +subnet=" + near.clients)
	if err != nil {
		return err
	}
	reply, err := dnstest.TCP(netip.MustParseAddrPort(s.address(nodeMachine)+":53"), query, dnstest.Patience)
	if err != nil {
		return err
	}
	if got, _, _ := dnstest.Addresses(reply); fmt.Sprint(got) != "["+want+"]" {
		return fmt.Errorf("%s near %s: got %v from %s, want %s", name, near.location, got, s.location, want)
	}
	return nil
}

func (all *sites) checkAnswers(name, inUS, inEU string) error {
	return errors.Join(all.us.checkAnswer(name, all.us, inUS), all.us.checkAnswer(name, all.eu, inEU),
		all.eu.checkAnswer(name, all.us, inUS), all.eu.checkAnswer(name, all.eu, inEU))
}

func (all *sites) awaitAnswers(t *testing.T, name, inUS, inEU string) {
	t.Helper()
	eventually(t, func() error { return all.checkAnswers(name, inUS, inEU) })
}

func (s *site) awaitMetric(t *testing.T, series string, atLeast int) {
	t.Helper()
	eventually(t, func() error {
		if got := s.metric(t, series); got < atLeast {
			return fmt.Errorf("%s: got %d, want at least %d", series, got, atLeast)
		}
		return nil
	})
}

// awaitTargets waits until a profile has exactly these targets. It sends no DNS query.
func (s *site) awaitTargets(t *testing.T, profile string, want ...string) {
	t.Helper()
	eventually(t, func() error {
		got := s.meridian(t, "profile", "list", "-o=tsv", "--query=profiles[?name=='"+profile+"'].endpoints[].target")
		if strings.Join(strings.Fields(got), " ") != strings.Join(want, " ") {
			return fmt.Errorf("%s: got the targets %q, want %q", profile, got, want)
		}
		return nil
	})
}

// testOneCluster is the part that is recorded. Its targets are on loopback, because a replay probes them.
func (all *sites) testOneCluster(t *testing.T) {
	const services = "/api/v1/namespaces/default/services"
	s := all.us
	for _, name := range []string{"db", "queue"} {
		check(t, s.api.call(http.MethodPost, services, object{
			"metadata": object{"name": name, "annotations": object{
				annotationPrefix + "hostname":                         name + ".gtm.test," + name + ".elsewhere.test",
				annotationPrefix + "ttl":                              "20",
				annotationPrefix + "webhook-meridian-health-protocol": "tcp",
				annotationPrefix + "webhook-meridian-health-port":     "1",
			}},
			"spec": object{"type": "LoadBalancer", "ports": []object{{"port": 1}}},
		}, nil))
		s.setBalancer(t, services+"/"+name, object{"hostname": "balancer.cloud.test"})
	}
	s.awaitTargets(t, "queue", "balancer.cloud.test.")
	s.setBalancer(t, services+"/db", object{"ip": "127.0.9.1"}, object{"ip": "::1"})
	s.awaitTargets(t, "db", "127.0.9.1", "::1")
	s.setBalancer(t, services+"/db", object{"ip": "127.0.9.2"}, object{"ip": "::1"})
	check(t, s.api.call(http.MethodDelete, services+"/queue", object{}, nil))
	s.awaitTargets(t, "db", "127.0.9.2", "::1")
	s.awaitTargets(t, "queue")
	s.recorder.save(t)
}

func (all *sites) testDistance(t *testing.T) {
	all.us.createIngress(t, "shop", nil)
	all.eu.createIngress(t, "shop", nil)
	all.awaitAnswers(t, "shop", all.us.address(ingressMachine), all.eu.address(ingressMachine))
}

func (all *sites) testDeadApplication(t *testing.T) {
	us, eu := all.us.address(ingressMachine), all.eu.address(ingressMachine)
	all.eu.dead.Store("shop.gtm.test", true)
	all.awaitAnswers(t, "shop", us, us)
	check(t, all.checkAnswers("www", us, eu))
	all.eu.dead.Clear()
	all.awaitAnswers(t, "shop", us, eu)
}

func (all *sites) testNewAddress(t *testing.T) {
	us, moved := all.us.address(ingressMachine), all.eu.address(newIngressMachine)
	all.us.meridian(t, "location", "disable", all.eu.location, "--reason=test", "--wait=all")
	changes := all.eu.metric(t, "changes_total")
	all.eu.setBalancer(t, ingresses+"/shop", object{"ip": moved})
	all.eu.awaitMetric(t, "changes_total", changes+1)
	all.eu.awaitMetric(t, listings, all.eu.metric(t, listings)+1)
	check(t, all.checkAnswers("shop", us, us))
	all.us.meridian(t, "location", "enable", all.eu.location, "--wait=all")
	all.awaitAnswers(t, "shop", us, moved)
}

// testManyIngresses lets both clusters create the same names at the same time, with different TTLs.
func (all *sites) testManyIngresses(t *testing.T) {
	began := time.Now()
	for i := range 200 {
		all.us.createIngress(t, fmt.Sprint("app", i), nil)
		all.eu.createIngress(t, fmt.Sprint("app", i), object{annotationPrefix + "ttl": "60"})
	}
	for i := range 200 {
		all.awaitAnswers(t, fmt.Sprint("app", i), all.us.address(ingressMachine), all.eu.address(ingressMachine))
	}
	if took := time.Since(began); took > time.Minute {
		t.Errorf("all were served after %v, want at most a minute", took)
	}
}

func (all *sites) testSecondSynchronization(t *testing.T) {
	state := func() string {
		return fmt.Sprint(all.us.meridian(t, "plan", "history", "-o=json"),
			all.us.metric(t, applications), all.us.metric(t, failures), all.eu.metric(t, applications), all.eu.metric(t, failures))
	}
	before, us, eu := state(), all.us.metric(t, listings), all.eu.metric(t, listings)
	all.us.awaitMetric(t, listings, us+2)
	all.eu.awaitMetric(t, listings, eu+2)
	if after := state(); after != before {
		t.Errorf("got the plan and requests for changes %q, want %q", after, before)
	}
	const conflict = `problem{host="app7.gtm.test",reason="conflict"}`
	if got := all.us.metric(t, conflict) + all.eu.metric(t, conflict); got != 1 {
		t.Errorf("got %d reports of the conflict, want 1", got)
	}
}

func (all *sites) testPrimaryDown(t *testing.T, restart func()) {
	check(t, all.us.node.Process.Kill())
	us, eu := all.us.metric(t, failures), all.eu.metric(t, failures)
	all.us.setBalancer(t, ingresses+"/app1", object{"ip": all.us.address(newIngressMachine)})
	all.eu.setBalancer(t, ingresses+"/app1", object{"ip": all.eu.address(newIngressMachine)})
	eventually(t, func() error {
		check(t, all.eu.checkAnswer("app1", all.us, all.us.address(ingressMachine)))
		check(t, all.eu.checkAnswer("app1", all.eu, all.eu.address(ingressMachine)))
		if all.us.metric(t, failures) < us+2 || all.eu.metric(t, failures) < eu+2 {
			return errors.New("the clusters have not tried twice")
		}
		return nil
	})
	restart()
	all.awaitAnswers(t, "app1", all.us.address(newIngressMachine), all.eu.address(newIngressMachine))
}

func (all *sites) testDeletion(t *testing.T) {
	us := all.us.address(ingressMachine)
	check(t, all.eu.api.call(http.MethodDelete, ingresses+"/shop", object{}, nil))
	all.us.awaitTargets(t, "shop", us)
	all.awaitAnswers(t, "shop", us, us)
	check(t, all.checkAnswers("app2", us, all.eu.address(ingressMachine)))

	check(t, all.us.api.call(http.MethodDelete, ingresses+"/shop", object{}, nil))
	all.us.awaitMetric(t, `problem{host="shop.gtm.test",reason="held"}`, 1)
	check(t, all.checkAnswers("shop", us, us))
}

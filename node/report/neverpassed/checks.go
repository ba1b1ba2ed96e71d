package neverpassed

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"net/url"
	"strings"

	"meridian/configs"
	"meridian/gateway/gatewayconfig"
	"meridian/healthprobe"
)

// checkID identifies a check by its profile or backend, its request and the expected response. It does not
// depend on addresses, timing or secrets. It is saved and sent to other nodes, so its encoding must not change.
type checkID uint64

func idOf(owner string, t *healthprobe.Target) checkID {
	h := fnv.New64a()
	fmt.Fprintln(h, owner)
	for _, part := range t.Parts() {
		c := &part.Check
		fmt.Fprintln(h, c.Summary(), customName(t, c.Host), customName(t, c.ServerName), c.Head, c.Dialog.Send)
		for _, m := range []healthprobe.BodyMatch{c.Body, c.Dialog.Greeting, c.Dialog.Expect, c.DNS.Expect} {
			fmt.Fprintln(h, m.Contains, m.Regex)
		}
		for _, r := range c.Ranges {
			fmt.Fprintln(h, r.Min, r.Max)
		}
	}
	return checkID(h.Sum64())
}

// customName returns a Host header or server name, or "" if it only repeats the target's name or address.
func customName(t *healthprobe.Target, name string) string {
	if host := (&url.URL{Host: name}).Hostname(); host == t.Host || host == t.Addr.String() {
		return ""
	}
	return name
}

// check is the health check of one target or backend.
type check struct {
	id      checkID
	target  *healthprobe.Target
	monitor *configs.Monitor // nil for a backend
	builtin bool             // it requests the status path of a Meridian gateway, so there is nothing to correct
}

// sameChecks is true only if the checks of two plans have the same IDs. It is quicker than computing them.
func sameChecks(a, b *configs.Service) bool {
	if a.Name != b.Name || len(a.Monitors) != len(b.Monitors) || len(a.Probes) != len(b.Probes) {
		return false
	}
	for i := range a.Monitors {
		m, o := &a.Monitors[i], &b.Monitors[i]
		if m.Service != o.Service || m.Service == "" && (m.Profile != o.Profile || !m.SameProbe(&o.Target)) {
			return false
		}
	}
	for i := range a.Probes {
		if t, o := &a.Probes[i], &b.Probes[i]; t.ID != o.ID || !t.SameProbe(o) {
			return false
		}
	}
	return true
}

// checksOf returns the checks of each profile, pool and backend outside a pool, by problem subject.
func checksOf(s *configs.Service) map[string][]check {
	out, hasGateway := backendChecks(s), map[string]bool{}
	for i := range s.Gateways {
		if g := &s.Gateways[i]; g.Registered {
			hasGateway[string(g.Location)] = true
		}
	}
	for i := range s.Monitors {
		m := &s.Monitors[i]
		if m.Service != "" { // it only repeats the results of backend probes
			continue
		}
		subject := "profile/" + cmp.Or(string(m.Profile), s.Name)
		builtin := hasGateway[string(m.Location)] && m.Check.Path == gatewayconfig.StatusPath
		out[subject] = append(out[subject], check{id: idOf(subject, &m.Target), target: &m.Target, monitor: m, builtin: builtin})
	}
	return out
}

func backendChecks(s *configs.Service) map[string][]check {
	out, pools := map[string][]check{}, map[string][]string{}
	for i := range s.Pools {
		for _, m := range s.Pools[i].Members {
			name := strings.ToLower(m.Backend)
			pools[name] = append(pools[name], "pool/"+s.Pools[i].Name)
		}
	}
	for i := range s.Probes {
		t := &s.Probes[i]
		own, subjects := "backend/"+string(t.ID), pools[strings.ToLower(string(t.ID))]
		if subjects == nil {
			subjects = []string{own}
		}
		for _, subject := range subjects {
			out[subject] = append(out[subject], check{id: idOf(own, t), target: t})
		}
	}
	return out
}

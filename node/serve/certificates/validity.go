package certificates

import (
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"
	"weak"

	"meridian/configs"
	"meridian/node/observe/readiness"
)

// Validity finds the certificates that a gateway presents although clients reject their dates.
// Probes can miss those, because they may skip certificate checks or use another name.
type Validity struct {
	// Presented returns the certificate that is valid for a host, or nil if there is none.
	Presented func(host string) *x509.Certificate
	// TimeFor returns the time at which to judge a period of validity.
	TimeFor func(now, notBefore, notAfter time.Time) time.Time
	// Version changes whenever the results of Presented do.
	Version func() string

	valid atomic.Pointer[validPeriod]
}

// validPeriod is a time during which all certificates of a plan are valid.
type validPeriod struct {
	service     weak.Pointer[configs.Service] // so that a replaced plan can be freed
	version     string
	from, until time.Time
}

// includes reports whether o is about the same certificates, and begins within p.
func (p *validPeriod) includes(o *validPeriod) bool {
	return p != nil && p.service == o.service && p.version == o.version && !o.from.Before(p.from) && o.from.Before(p.until)
}

// Missing returns a Need for each host whose certificate has expired or is not valid yet. The
// keys are host names, because gateways may keep the same certificate in different files.
func (v *Validity) Missing(s *configs.Service, now time.Time) []readiness.Need {
	now = now.Round(0) // certificates follow the wall clock, which can step
	next := &validPeriod{service: weak.Make(s), version: v.Version(), from: now, until: now.Add(time.Hour)}
	if v.valid.Load().includes(next) {
		return nil
	}
	var invalid, uncovered []readiness.Need
	for _, host := range servedHosts(s) {
		need := readiness.Need{Key: "certificate/" + host, Scope: readiness.Gateway}
		switch leaf := v.Presented(host); {
		case leaf == nil:
			uncovered = append(uncovered, need)
		case now.Before(leaf.NotBefore) || !now.Before(leaf.NotAfter):
			if need.Why = v.explain(host, leaf, now); need.Why != "" {
				invalid = append(invalid, need)
			}
			next.until = now // the clocks of the other nodes may change the result
		case leaf.NotAfter.Before(next.until):
			next.until = leaf.NotAfter
		}
	}
	if len(invalid) == 0 {
		v.valid.Store(next)
		return nil
	}
	// The hosts without any certificate count too. Otherwise a gateway whose expired certificate
	// has more names would take this one for a substitute.
	for _, need := range uncovered {
		need.Why = invalid[0].Why
		invalid = append(invalid, need)
	}
	return invalid
}

// explain returns what is wrong with the dates of a certificate, or "" if a clock may be wrong.
func (v *Validity) explain(host string, leaf *x509.Certificate, now time.Time) string {
	switch at := v.TimeFor(now, leaf.NotBefore, leaf.NotAfter); {
	case at.Before(leaf.NotBefore):
		return fmt.Sprintf("its certificate for %s is not valid before %s", host, leaf.NotBefore.UTC().Format(time.RFC3339))
	case !at.Before(leaf.NotAfter):
		return fmt.Sprintf("its certificate for %s expired at %s", host, leaf.NotAfter.UTC().Format(time.RFC3339))
	}
	return ""
}

// servedHosts returns the names and wildcards that clients send to the gateways.
func servedHosts(s *configs.Service) (hosts []string) {
	for _, id := range s.Services {
		hosts = append(hosts, s.HostOf(s.Plan.Profiles[id].Name))
	}
	for host, id := range s.Hosts {
		if !s.Derived[s.Plan.Profiles[id].Name] { // the name of a location or a node has no substitute
			hosts = append(hosts, host)
		}
	}
	for _, name := range s.Aliases {
		hosts = append(hosts, strings.TrimSuffix(string(name), "."))
	}
	for i := range s.APIs {
		hosts = append(hosts, s.APIs[i].Hosts...)
	}
	for i := range s.Listeners {
		for _, route := range s.Listeners[i].Routes {
			if s.Listeners[i].TLS == "terminate" {
				hosts = append(hosts, route.ServerNames...)
			}
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

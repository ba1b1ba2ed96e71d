package zonecompare

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"

	"meridian/configs"
	"meridian/configs/importing"
	"meridian/configs/importing/dnsimport"
	"meridian/internal/network/dnswire"
	"meridian/internal/text/textfile"
)

const (
	maxTransferRecords = 2_000_000
	transferTimeout    = 10 * time.Second // for each message
	typeSigningState   = 65534            // private records of BIND
	wildcardLabel      = "meridian-zone-compare"
)

// Names lists the record types to compare at each name.
type Names map[dnswire.Name][]uint16

// Add adds a name and its types, except for those that each provider generates for DNSSEC.
func (n Names) Add(name dnswire.Name, types ...uint16) {
	for _, t := range types {
		if !isSigningType(t) && !slices.Contains(n[name], t) {
			n[name] = append(n[name], t)
		}
	}
}

// AddHost adds a name with both address types.
func (n Names) AddHost(name dnswire.Name) { n.Add(name, dns.TypeA, dns.TypeAAAA) }

func isSigningType(t uint16) bool {
	switch t {
	case dns.TypeRRSIG, dns.TypeNSEC, dns.TypeNSEC3, dns.TypeNSEC3PARAM, dns.TypeDNSKEY, dns.TypeCDS, dns.TypeCDNSKEY, dns.TypeZONEMD, typeSigningState:
		return true
	}
	return false
}

// transfer adds the names of a zone transfer, which begins and ends with the SOA record.
func (s *Server) transfer(ctx context.Context, names Names) error {
	pending, err := s.send(ctx, "tcp", new(dns.Msg).SetAxfr(string(s.origin)))
	if err != nil {
		return err
	}
	defer pending.Close()
	for count := 0; count <= maxTransferRecords; {
		m, err := pending.receive(transferTimeout)
		switch {
		case err != nil:
			return err
		case m.Rcode != dns.RcodeSuccess || len(m.Answer) == 0:
			return fmt.Errorf("the server responded with %s and no records", dns.RcodeToString[m.Rcode])
		case count == 0 && m.Answer[0].Header().Rrtype != dns.TypeSOA:
			return errors.New("the transfer does not begin with a SOA record")
		}
		for _, rr := range m.Answer {
			if name, err := dnswire.ParseName(rr.Header().Name); err == nil {
				names.Add(name, rr.Header().Rrtype)
			}
			if count++; count > 1 && rr.Header().Rrtype == dns.TypeSOA {
				return nil
			}
		}
	}
	return fmt.Errorf("the zone has more than %d records", maxTransferRecords)
}

// guessWildcards adds a wildcard without types below each name and its ancestors.
func (n Names) guessWildcards(origin dnswire.Name) {
	for _, name := range slices.Collect(maps.Keys(n)) {
		for ; name != "." && name.IsSubdomainOf(origin); name = name.Parent() {
			if wildcard, err := dnswire.ParseName("*." + string(name)); err == nil && !name.IsWildcard() && n[wildcard] == nil {
				n[wildcard] = nil
			}
		}
	}
}

// addParentsBesideWildcards adds the hosts that hide a wildcard although they have no records.
// Some providers answer for them from the wildcard, contrary to RFC 4592.
func (n Names) addParentsBesideWildcards(origin dnswire.Name) {
	for _, name := range slices.Collect(maps.Keys(n)) {
		for ; name != origin && name.IsSubdomainOf(origin); name = name.Parent() {
			if n[name] == nil && name[0] != '_' {
				n.Add(name, n["*."+name.Parent()]...)
			}
		}
	}
}

// queryName replaces a wildcard with a name that it matches.
func queryName(name dnswire.Name) dnswire.Name {
	if name.IsWildcard() {
		if matched, err := dnswire.ParseName(wildcardLabel + string(name[1:])); err == nil {
			return matched
		}
	}
	return name
}

// otherTypes returns the types that the old server has at a name, besides the known ones.
// It queries 13 common types.
func (c *comparison) otherTypes(ctx context.Context, name dnswire.Name, known []uint16) (found []uint16, err error) {
	types := []uint16{
		dns.TypeA, dns.TypeAAAA, dns.TypeMX, dns.TypeTXT, dns.TypeSRV, dns.TypeCAA, dns.TypeHTTPS, dns.TypeSVCB,
		dns.TypePTR, dns.TypeTLSA, dns.TypeSSHFP, dns.TypeNAPTR, dns.TypeSPF,
	}
	for _, t := range slices.DeleteFunc(types, func(t uint16) bool { return slices.Contains(known, t) }) {
		a, err := c.Old.ask(ctx, name, t, netip.Prefix{})
		switch {
		case err != nil || a.Rcode == "NXDOMAIN":
			return found, err
		case a.referral && slices.Contains(known, dns.TypeNS):
			return []uint16{dns.TypeDS}, nil
		case a.referral, a.isAlias() && len(known) > 0: // a query for any known type shows this
			return found, nil
		case a.isAlias():
			return []uint16{dns.TypeCNAME}, nil
		case len(a.Records) > 0:
			found = append(found, t)
		}
	}
	if c.answersANY {
		a, _ := c.Old.ask(ctx, name, dns.TypeANY, netip.Prefix{}) // only a hint (RFC 8482)
		found = append(found, slices.DeleteFunc(a.types, isSigningType)...)
	}
	return found, nil
}

// AddOldNames adds all record groups of a file, including those that cannot be imported.
func AddOldNames(names Names, file string, origin dnswire.Name) error {
	data, err := textfile.ReadGiven(file, dnsimport.MaxInput)
	if err != nil {
		return err
	}
	source, o := importing.Source{Name: file, Data: data}, dnsimport.Options{Zone: string(origin), Check: configs.JudgeImport(configs.Options{})}
	var r *importing.Result
	if text := strings.TrimSpace(string(data)); strings.HasPrefix(text, "{") || strings.HasPrefix(text, "[") {
		r = dnsimport.Route53([]importing.Source{source}, o)
	} else {
		include := func(name string) ([]byte, error) { return dnsimport.ReadIncluded(file, name) }
		r = dnsimport.ZoneFile(source, include, o)
	}
	if len(r.Groups) == 0 && len(r.Refused) > 0 { // other refusals, such as of health checks, do not affect the names
		return fmt.Errorf("--old-zone: %s", r.Refused[0])
	}
	found := false
	for _, g := range r.Groups {
		name, err := dnswire.ParseName(g.Name)
		if err != nil || !name.IsSubdomainOf(origin) {
			continue
		}
		found = true
		if rrtype, err := dnswire.ParseType(g.Type); err == nil {
			names.Add(name, rrtype)
		} else { // a provider's own type, such as ALIAS
			names.AddHost(name)
		}
	}
	if !found {
		return fmt.Errorf("--old-zone %s: the file has no records of %s", file, origin)
	}
	return nil
}

package configs

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"meridian/dnsserver/dnsconfig"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// RecordTTL is the default TTL of static records, in seconds.
const RecordTTL = 3600

// Records returns the static records. They are parsed on first use.
func (b *Bundle) Records() *dnswire.ZoneFile {
	f := dnswire.ParseZoneFile(b.doc.Records, b.Zones(), RecordTTL, b.records.Load())
	b.records.Store(f)
	return f
}

// Zones returns the zone of the service, followed by the other served zones.
func (b *Bundle) Zones() []dnswire.Name {
	main, _ := dnswire.ParseHostName(b.doc.Zone) // the compiler checks it
	zones := []dnswire.Name{main}
	for _, d := range b.doc.Hostnames {
		if name, err := dnswire.ParseHostName(d.Name); err == nil && d.DNS == "zone" {
			zones = append(zones, name)
		}
	}
	return zones
}

// records checks the static records and adds them to their zones.
func (c *zoneCompiler) records() {
	file := c.bundle.Records()
	if c.doc.Records == "" {
		return
	}
	records, generated := file.Records, c.generatedNames()
	for _, e := range file.Check(generated) {
		c.r.RecordProblem(e.Line, e.Column, false, e.Problem)
	}
	for _, w := range dnswire.MissingDots(records, generated, c.bundle.Zones()) {
		c.r.RecordProblem(w.Line, 0, true, w.Problem)
	}
	c.warnSpecialCharacters()
	c.warnRoutedRecords()
	c.out.Zones[0].Records = slices.Grow(c.out.Zones[0].Records, len(records))
	for i := range records {
		zone := c.out.zoneOf(records[i].Name)
		if zone == nil {
			continue
		}
		if soa, ok := records[i].SOA(); ok {
			soa.Minimum = min(soa.Minimum, maxMinimum)
			zone.SOA = soa
		} else {
			zone.Records = append(zone.Records, records[i])
		}
	}
	for i := range c.out.Zones {
		c.checkRecordConflicts(&c.out.Zones[i])
		c.checkDelegations(&c.out.Zones[i])
	}
}

// generatedNames lists the names that exist without a static record: those of profiles
// and of name servers with addresses.
func (c *zoneCompiler) generatedNames() (names []dnswire.Name) {
	for i := range c.out.Zones {
		zone := &c.out.Zones[i]
		names = slices.AppendSeq(names, maps.Keys(zone.Profiles))
		for _, server := range zone.NameServers {
			if len(server.Addresses) > 0 {
				names = append(names, server.Name)
			}
		}
	}
	return names
}

// maxMinimum caps the negative caching TTL, in seconds (RFC 2308 §5). Old zone files
// use the SOA MINIMUM field as the default TTL, so it is often longer.
const maxMinimum = 86400

// checkRecordConflicts reports static records that conflict with a profile or a name
// server of the same name.
func (c *zoneCompiler) checkRecordConflicts(zone *dnsconfig.Zone) {
	for i := range zone.Records {
		rec, kind := &zone.Records[i], dnswire.TypeName(zone.Records[i].Type)
		id, dynamic := zone.Profiles[rec.Name]
		server := slices.ContainsFunc(zone.NameServers, func(s dnsconfig.NameServer) bool { return s.Name == rec.Name })
		switch {
		case kind == "NS" && rec.Name == zone.Origin: // already reported by dnswire
		case dynamic && (isProfileType(kind) || c.profiles.answersCNAME(id)):
			c.r.RecordProblem(rec.Line, 0, false, "the "+kind+" record at "+rec.Name.String()+" conflicts with the profile of that name; use a different name or record type")
		case server && isAddress(kind):
			c.r.RecordProblem(rec.Line, 0, false, "the "+kind+" record at "+rec.Name.String()+" conflicts with the name server of that name; list its addresses under nameServers instead")
		}
	}
}

// answersCNAME reports whether a profile answers with a CNAME, which cannot coexist
// with other records.
func (c *profileCompiler) answersCNAME(id routing.ProfileID) bool {
	return c.answersNames(c.out.Plan.Profiles[id].Name, map[routing.ProfileName]bool{})
}

// checkDelegations reports profiles below a delegated name, because resolvers would
// send their queries elsewhere. Each delegation is reported once.
func (c *zoneCompiler) checkDelegations(zone *dnsconfig.Zone) {
	cuts := map[dnswire.Name]*dnswire.Record{}
	for i := range zone.Records {
		if zone.Records[i].Type == dnswire.TypeNS {
			cuts[zone.Records[i].Name] = &zone.Records[i]
		}
	}
	for _, name := range slices.Sorted(maps.Keys(zone.Profiles)) {
		for above := name.Parent(); len(cuts) > 0 && above != zone.Origin && above.IsSubdomainOf(zone.Origin); above = above.Parent() {
			if cut := cuts[above]; cut != nil {
				c.r.RecordProblem(cut.Line, 0, false, above.String()+" is delegated to other name servers, so queries for the profile "+name.String()+" would never arrive here; rename the profile or remove the delegation")
				delete(cuts, above)
			}
		}
	}
}

// isProfileType reports whether a static record of this type would conflict with a
// profile of the same name.
func isProfileType(kind string) bool {
	return isAddress(kind) || slices.Contains([]string{"HTTPS", "SVCB", "NS"}, kind)
}

// isAddress reports whether a record type leads to addresses.
func isAddress(kind string) bool { return slices.Contains([]string{"A", "AAAA", "CNAME"}, kind) }

// warnShadowedWildcards warns about names that a wildcard does not match only because
// records exist at or below them (RFC 4592 §2.2.1).
func (c *zoneCompiler) warnShadowedWildcards(zone *dnsconfig.Zone) {
	if !slices.ContainsFunc(zone.Records, func(r dnswire.Record) bool { return r.Name.IsWildcard() }) &&
		!slices.ContainsFunc(slices.Collect(maps.Keys(zone.Profiles)), dnswire.Name.IsWildcard) {
		return
	}
	s := wildcardChecker{c, zone, map[dnswire.Name]bool{}, make(map[dnswire.Name]bool, len(zone.Records)), map[dnswire.Name]bool{}}
	s.read()
	s.warn()
}

// wildcardChecker holds the wildcards of a zone and the names that exist in it.
type wildcardChecker struct {
	*zoneCompiler
	zone      *dnsconfig.Zone
	wildcards map[dnswire.Name]bool // the parents of wildcards; true if the wildcard has an address
	holds     map[dnswire.Name]bool // names that have records; true if one is an address or a delegation
	reported  map[dnswire.Name]bool
}

func (s *wildcardChecker) read() {
	for i := range s.zone.Records {
		r := &s.zone.Records[i]
		kind := dnswire.TypeName(r.Type)
		if !r.Name.IsWildcard() {
			s.holds[r.Name] = s.holds[r.Name] || isAddress(kind) || kind == "NS"
			continue
		}
		above := r.Name.Parent()
		s.wildcards[above] = s.wildcards[above] || isAddress(kind)
	}
	for name := range s.zone.Profiles {
		s.holds[name] = true
		if name.IsWildcard() {
			s.wildcards[name.Parent()] = true
		}
	}
	for _, server := range s.zone.NameServers {
		s.holds[server.Name] = true
	}
}

func (s *wildcardChecker) warn() {
	for i := range s.zone.Records {
		r := &s.zone.Records[i]
		s.checkAncestors(r.Name, func(problem string) { s.r.RecordProblem(r.Line, 0, true, problem) })
	}
	for _, name := range slices.Sorted(maps.Keys(s.zone.Profiles)) {
		if o := &s.profiles.origins[s.zone.Profiles[name]]; o.doc != nil {
			s.checkAncestors(name, func(problem string) { s.r.Warn(o.at.Key("name"), "%s", problem) })
		}
	}
}

// checkAncestors reports from and its ancestors if they hide a wildcard in a way that
// may surprise the user. It skips names that have their own address, and names that
// start with an underscore, which are not hosts.
func (s *wildcardChecker) checkAncestors(from dnswire.Name, report func(problem string)) {
	for name := from; name != s.zone.Origin && name.IsSubdomainOf(s.zone.Origin); name = name.Parent() {
		hasAddress, hasWildcard := s.wildcards[name.Parent()]
		own, exists := s.holds[name]
		isHost := !name.IsWildcard() && !strings.HasPrefix(string(name), "_")
		if !hasWildcard || !isHost || s.reported[name] || exists && (own || !hasAddress) {
			continue
		}
		s.reported[name] = true
		because := "has other records"
		if name != from {
			because = "exists as a parent of " + from.String()
		}
		report(name.String() + " " + because + ", so the wildcard *." + name.Parent().String() +
			" does not match it (RFC 4592); add an address record for it if it needs one")
	}
}

// warnSpecialCharacters reports the entries that fail CheckCharacters. They are not errors,
// because stored plans may contain them.
func (c *zoneCompiler) warnSpecialCharacters() {
	if !strings.ContainsFunc(c.doc.Records, func(r rune) bool { return r > unicode.MaxASCII }) {
		return
	}
	for e := range dnswire.Entries(c.doc.Records) {
		if err := e.CheckCharacters(); err != nil {
			c.r.RecordProblem(e.Line, 0, true, err.Error())
		}
	}
}

// NameUse describes the records that a plan serves at a name.
type NameUse struct {
	types     []uint16 // types of the static records
	Addresses bool     // the name resolves to an address, directly or indirectly
	replaces  bool     // a profile, a CNAME or a delegation, which can take the place of address records
}

// NameUses describes the names of profiles, and those of the static records that are wanted.
func (s *Service) NameUses(wanted func(dnswire.Name) bool) map[dnswire.Name]NameUse {
	out := map[dnswire.Name]NameUse{}
	for i := range s.Zones {
		for name := range s.Zones[i].Profiles {
			out[name] = NameUse{Addresses: true, replaces: true}
		}
		for j := range s.Zones[i].Records {
			r := &s.Zones[i].Records[j]
			if !wanted(r.Name) {
				continue
			}
			use, kind := out[r.Name], dnswire.TypeName(r.Type)
			use.types = append(use.types, r.Type)
			use.replaces = use.replaces || kind == "CNAME" || kind == "NS"
			use.Addresses = use.Addresses || use.replaces || isAddress(kind)
			out[r.Name] = use
		}
	}
	return out
}

// Keeps reports whether clients that used a record still get an answer.
func (u NameUse) Keeps(r *dnswire.Record) bool {
	kind := dnswire.TypeName(r.Type)
	return slices.Contains(u.types, r.Type) || u.replaces && isProfileType(kind) || u.Addresses && kind == "CNAME"
}

// warnRoutedRecords warns about records with a Route 53 routing policy or health check in their
// comment, as cli53 and similar tools export them. It is no error, because stored plans must compile.
func (c *zoneCompiler) warnRoutedRecords() {
	if !strings.Contains(c.doc.Records, ";") {
		return
	}
	record := regexp.MustCompile(`^(?:[^;"\\]|\\.|"(?:[^"\\]|\\.)*")*;`)
	attribute := regexp.MustCompile(`(?i)\bAWS\s+\w+=|\b(SetIdentifier|HealthCheckId)"?\s*[=:]|\bfailover"?\s*[=:]\s*"?(PRIMARY|SECONDARY)`)
	for i, line := range strings.Split(c.doc.Records, "\n") {
		if semicolon := strings.IndexByte(line, ';'); semicolon < 0 || strings.TrimSpace(line[:semicolon]) == "" || !strings.ContainsAny(line[semicolon:], "=:") {
			continue
		}
		if end := len(record.FindString(line)); end > 0 && attribute.MatchString(line[end:]) {
			c.r.RecordProblem(i+1, end, true, "the Route 53 routing policy and health check in this comment are ignored, so the record is always returned; convert it to a profile with meridian import route53")
		}
	}
}

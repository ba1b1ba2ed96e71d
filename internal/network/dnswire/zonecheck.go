package dnswire

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/miekg/dns"
)

// zoneCheck holds the records of a zone and the errors found while validating them.
type zoneCheck struct {
	zone   Name
	nodes  map[Name]*zoneNode
	all    []zoneNode    // the values of nodes, in file order
	others map[Name]bool // the ancestors of nodes, and the names that exist without records
	hosts  map[Name]bool // targets of the zone's NS records
	errs   []RecordError
}

// zoneNode holds all records with the same name.
type zoneNode struct {
	sets []zoneSet

	// Most names have one record, which is stored here to save allocations.
	firstSet    [1]zoneSet
	firstRecord [1]*Record
}

// zoneSet holds all records with the same name and type, in file order.
type zoneSet struct {
	rrtype  uint16
	records []*Record
}

// set returns the records of a type, nil when there are none.
func (n *zoneNode) set(rrtype uint16) []*Record {
	if n != nil {
		for _, set := range n.sets {
			if set.rrtype == rrtype {
				return set.records
			}
		}
	}
	return nil
}

// CheckZone validates parsed records as ZoneFile.Check does, but returns all errors.
func CheckZone(zone Name, records []Record, existing []Name) []RecordError {
	return checkZones([]Name{zone}, records, existing)
}

// checkZones assigns the records to their zones and validates each zone. The errors are not sorted.
func checkZones(zones []Name, records []Record, existing []Name) []RecordError {
	var errs []RecordError
	byZone := map[Name][]*Record{}
	for i := range records {
		r := &records[i]
		zone, ok := ZoneOf(zones, r.Name)
		if !ok {
			errs = append(errs, RecordError{Line: r.Line, Problem: fmt.Sprintf("owner %q: must be a name in the zone %s", r.Name, quoteNames(zones))})
			continue
		}
		byZone[zone] = append(byZone[zone], r)
	}
	for zone, own := range byZone {
		errs = append(errs, checkZone(zone, own, existing)...)
	}
	return errs
}

// ZoneOf returns the most specific zone that contains name.
func ZoneOf(zones []Name, name Name) (zone Name, ok bool) {
	for _, z := range zones {
		if name.IsSubdomainOf(z) && (!ok || z.IsSubdomainOf(zone)) {
			zone, ok = z, true
		}
	}
	return zone, ok
}

// quoteNames joins names for an error message.
func quoteNames(names []Name) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = strconv.Quote(string(name))
	}
	return strings.Join(quoted, " or ")
}

// checkZone validates the records of one zone.
func checkZone(zone Name, records []*Record, existing []Name) []RecordError {
	z := &zoneCheck{
		zone: zone, nodes: make(map[Name]*zoneNode, len(records)), all: make([]zoneNode, 0, len(records)),
		others: map[Name]bool{zone: true}, hosts: map[Name]bool{},
	}
	for _, name := range existing {
		if name.IsSubdomainOf(zone) {
			z.markExisting(name)
		}
	}
	for _, r := range records {
		z.add(r)
	}
	for i := range z.all {
		node := &z.all[i]
		name := node.firstRecord[0].Name
		z.checkNode(name, node)
		for _, set := range node.sets {
			z.checkSet(set)
			z.checkDelegation(name, set)
		}
		z.checkGlue(name, node.set(dns.TypeNS))
		z.checkAlias(name, node.set(dns.TypeCNAME))
	}
	return z.errs
}

func (z *zoneCheck) fail(r *Record, format string, args ...any) {
	z.errs = append(z.errs, RecordError{Line: r.Line, Problem: fmt.Sprintf(format, args...)})
}

// add adds a record to the zone if its type is allowed at its owner name.
func (z *zoneCheck) add(r *Record) {
	apex := r.Name == z.zone
	switch {
	case r.Type == dns.TypeSOA && !apex:
		z.fail(r, "SOA record of %q: must be at the zone apex, %q", r.Name, z.zone)
		return
	case r.Type == dns.TypeCNAME && apex:
		z.fail(r, "CNAME record at the apex of %q: a CNAME cannot coexist with the zone's SOA and NS records (RFC 2181 §10.1)", r.Name)
		return
	case r.Type == dns.TypeNS && apex:
		z.fail(r, "NS record at the apex: list the zone's name servers under nameServers instead")
		return
	}
	if host, ok := r.Target(); ok && r.Type == dns.TypeNS {
		z.hosts[host] = true
	}
	node := z.nodes[r.Name]
	if node == nil {
		z.addNode(r)
		return
	}
	i := slices.IndexFunc(node.sets, func(s zoneSet) bool { return s.rrtype == r.Type })
	if i < 0 {
		i, node.sets = len(node.sets), append(node.sets, zoneSet{rrtype: r.Type})
	}
	node.sets[i].records = append(node.sets[i].records, r)
}

// addNode adds the first record of a name.
func (z *zoneCheck) addNode(r *Record) {
	z.all = z.all[:len(z.all)+1]
	node := &z.all[len(z.all)-1]
	node.firstRecord[0], node.firstSet[0] = r, zoneSet{r.Type, node.firstRecord[:]}
	z.nodes[r.Name], node.sets = node, node.firstSet[:]
	if r.Name != z.zone {
		z.markExisting(r.Name.Parent())
	}
}

func (z *zoneCheck) exists(name Name) bool { return z.others[name] || z.nodes[name] != nil }

// markExisting records that a name and its ancestors exist.
func (z *zoneCheck) markExisting(name Name) {
	for ; !z.others[name]; name = name.Parent() {
		z.others[name] = true
	}
}

// refusedType returns the reason why a record type is not allowed, or "" if it is allowed.
func refusedType(t uint16) string {
	switch t {
	case dns.TypeDNAME:
		return "this type is not supported; use a CNAME record for each name, or delegate the name with NS records"
	case dns.TypeRRSIG, dns.TypeNSEC, dns.TypeNSEC3, dns.TypeNSEC3PARAM:
		return "remove this record, because Meridian creates its own signatures and denial records when dnssec.enabled is true"
	case dns.TypeCDS, dns.TypeCDNSKEY:
		return "remove this record; to keep the zone's keys, run `meridian dnssec import` with their files and then set dnssec.enabled"
	case dns.TypeZONEMD:
		return "a zone digest cannot be computed for a zone with dynamic answers"
	case dns.TypeNone, dns.TypeOPT:
		return "this type cannot be stored in a zone"
	}
	if t >= 128 && t <= 255 { // RFC 6895 §3.1
		return "this type cannot be stored in a zone"
	}
	return ""
}

// checkNode checks that the record types at one name can coexist.
func (z *zoneCheck) checkNode(name Name, node *zoneNode) {
	if alias := node.set(dns.TypeCNAME); alias != nil && len(node.sets) > 1 {
		other := node.sets[0]
		if other.rrtype == dns.TypeCNAME {
			other = node.sets[1]
		}
		z.fail(alias[0], "CNAME of %q conflicts with %s on line %d; a CNAME cannot coexist with other records (RFC 2181 §10.1)",
			name, TypeName(other.rrtype), other.records[0].Line)
	}
	for _, rrtype := range []uint16{dns.TypeNS, dns.TypeDS} {
		if set := node.set(rrtype); set != nil && name.IsWildcard() {
			z.fail(set[0], "%s record of the wildcard %q: this type is not well defined at a wildcard (RFC 4592 §4)", TypeName(rrtype), name)
		}
	}
	if ds := node.set(dns.TypeDS); ds != nil && node.set(dns.TypeNS) == nil {
		z.fail(ds[0], "DS record of %q: requires NS records with the same name", name)
	}
}

// checkSet checks one RRset in isolation.
func (z *zoneCheck) checkSet(set zoneSet) {
	first, kind := set.records[0], TypeName(set.rrtype)
	if len(set.records) > MaxSetRecords {
		z.fail(first, "%d %s records of %q: at most %d are allowed", len(set.records), kind, first.Name, MaxSetRecords)
		return
	}
	if (set.rrtype == dns.TypeCNAME || set.rrtype == dns.TypeSOA) && len(set.records) > 1 {
		z.fail(set.records[1], "second %s of %q: only one is allowed (the first is on line %d)", kind, first.Name, first.Line)
	}
	z.checkRecords(set)
	z.checkTargets(set)
	for _, r := range set.records {
		z.checkSVCB(r)
		z.checkKey(r)
	}
}

// checkRecords checks an RRset for differing TTLs, duplicates and excessive size.
func (z *zoneCheck) checkRecords(set zoneSet) {
	first := set.records[0]
	if len(set.records) == 1 && first.Wire != "" && recordHead+len(first.Wire) <= MaxSetOctets {
		return
	}
	kind := TypeName(set.rrtype)
	octets, seen := 0, map[string]int{}
	for _, r := range set.records {
		if r.TTL != first.TTL {
			z.fail(r, "TTL %d of %s %q: must be %d as on line %d, because all records in a set share one TTL (RFC 2181 §5.2)", r.TTL, kind, r.Name, first.TTL, first.Line)
		}
		rdata, err := r.AppendData(nil)
		if err != nil {
			z.fail(r, "%v", err)
			return
		}
		if line, ok := seen[string(rdata)]; ok {
			z.fail(r, "%s record of %q: duplicates line %d", kind, r.Name, line)
		}
		seen[string(rdata)] = r.Line
		octets += recordHead + len(rdata)
	}
	if octets > MaxSetOctets {
		z.fail(first, "%s records of %q take %d bytes; the limit is %d", kind, first.Name, octets, MaxSetOctets)
	}
}

// checkTargets checks that no NS, MX or SRV record points at a CNAME in this zone (RFC 2181 §10.3).
func (z *zoneCheck) checkTargets(set zoneSet) {
	if set.rrtype != dns.TypeNS && set.rrtype != dns.TypeMX && set.rrtype != dns.TypeSRV {
		return
	}
	for _, r := range set.records {
		target, _ := r.Target()
		if alias := z.nodes[target].set(dns.TypeCNAME); alias != nil {
			z.fail(r, "%s target %q is a CNAME (line %d); it must be a name with address records (RFC 2181 §10.3)",
				TypeName(set.rrtype), target, alias[0].Line)
		}
	}
}

// checkSVCB enforces two rules of RFC 9460 for SVCB and HTTPS records. Alias mode must have no
// parameters (§2.4.2), and every mandatory key must be present (§8).
func (z *zoneCheck) checkSVCB(r *Record) {
	var svcb *dns.SVCB
	switch rr := r.RR.(type) {
	case *dns.SVCB:
		svcb = rr
	case *dns.HTTPS:
		svcb = &rr.SVCB
	default:
		return
	}
	if svcb.Priority == 0 && len(svcb.Value) > 0 {
		z.fail(r, "%s record of %q: alias mode (priority 0) takes no parameters", TypeName(r.Type), r.Name)
	}
	var mandatory []dns.SVCBKey
	keys := map[dns.SVCBKey]bool{}
	for _, param := range svcb.Value {
		keys[param.Key()] = true
		if list, ok := param.(*dns.SVCBMandatory); ok {
			mandatory = append(mandatory, list.Code...)
		}
	}
	for _, key := range mandatory {
		if !keys[key] {
			z.fail(r, "%s record of %q: mandatory lists %s, but the record has no such parameter", TypeName(r.Type), r.Name, key)
		}
	}
}

// checkAlias follows the CNAME chain that starts at name, and reports an error if it loops or is
// too long. A loop is reported only once, for the record in the loop that comes first in the file.
func (z *zoneCheck) checkAlias(name Name, alias []*Record) {
	if alias == nil {
		return
	}
	start := alias[0]
	path := []string{string(name)}
	seen := map[*Record]bool{}
	firstLine := start.Line
	for r := start; r != nil; {
		if seen[r] {
			if r == start && firstLine == start.Line {
				z.fail(start, "CNAME loop: %s", strings.Join(path, " → "))
			}
			return
		}
		if len(seen) == MaxAliases {
			z.fail(start, "CNAME chain of more than %d aliases: %s", MaxAliases, strings.Join(path, " → "))
			return
		}
		seen[r] = true
		firstLine = min(firstLine, r.Line)
		target, ok := r.Target()
		if !ok {
			return
		}
		path = append(path, string(target))
		r = z.aliasOf(target)
	}
}

// aliasOf returns the CNAME that would answer a query for name, or nil. It takes wildcards into
// account (RFC 4592 §3.3).
func (z *zoneCheck) aliasOf(name Name) *Record {
	if !name.IsSubdomainOf(z.zone) {
		return nil
	}
	source := name
	for encloser := name; !z.exists(encloser); {
		encloser = encloser.Parent()
		if z.exists(encloser) {
			source = Name("*." + strings.TrimPrefix(string(encloser), "."))
		}
	}
	if set := z.nodes[source].set(dns.TypeCNAME); set != nil {
		return set[0]
	}
	return nil
}

// checkDelegation rejects an RRset that is not allowed at or below a delegated name. A CNAME at the
// delegated name is left for checkNode to report.
func (z *zoneCheck) checkDelegation(name Name, set zoneSet) {
	if len(z.hosts) == 0 { // nothing is delegated
		return
	}
	glue := z.hosts[name] && (set.rrtype == dns.TypeA || set.rrtype == dns.TypeAAAA)
	atCut := set.rrtype == dns.TypeNS || set.rrtype == dns.TypeDS || set.rrtype == dns.TypeCNAME
	first, kind := set.records[0], TypeName(set.rrtype)
	switch above := z.delegationAbove(name); {
	case above != "" && !glue:
		z.fail(first, "%s record of %q is below the delegation of %q, where only glue records are allowed", kind, name, above)
	case above == "" && z.delegates(name) && !atCut && !glue:
		z.fail(first, "%s record of %q: the name is delegated, so only NS, DS and glue records are allowed", kind, name)
	}
}

// delegationAbove returns the nearest delegation above name, empty when there is none.
func (z *zoneCheck) delegationAbove(name Name) Name {
	for name != z.zone {
		name = name.Parent()
		if name != z.zone && z.delegates(name) {
			return name
		}
	}
	return ""
}

// delegates reports whether name, which is in the zone, is delegated.
func (z *zoneCheck) delegates(name Name) bool { return z.nodes[name].set(dns.TypeNS) != nil }

// checkGlue checks that a delegation has the glue records that it needs. Each name server inside
// the delegated zone must have an A or AAAA record (RFC 9471).
func (z *zoneCheck) checkGlue(cut Name, servers []*Record) {
	for _, r := range servers {
		host, ok := r.Target()
		if node := z.nodes[host]; ok && host.IsSubdomainOf(cut) && node.set(dns.TypeA) == nil && node.set(dns.TypeAAAA) == nil {
			z.fail(r, "name server %q of %q has no address; add an A or AAAA record for it", host, cut)
		}
	}
}

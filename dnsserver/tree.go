package dnsserver

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/miekg/dns"

	"meridian/dnsserver/dnsconfig"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// tree holds the names of all zones.
type tree struct {
	names map[string]*node // by wire form, lower case
	depth int              // most labels of any name

	largestTTL uint32 // of all record sets and profiles
	static     []staticSet

	added []*node // while a zone is built, its nodes, each after its parent
}

// find returns the node of a name, or else of its closest encloser, which is
// nil outside the zones.
func (t *tree) find(name []byte) (n *node, exact bool) {
	if n, ok := t.names[string(name)]; ok {
		return n, true
	}
	above := name
	for excess := countLabels(name) - t.depth; excess > 1; excess-- {
		above = parentName(above)
	}
	for len(above) > 1 {
		above = parentName(above)
		if n, ok := t.names[string(above)]; ok {
			return n.zone.direct.encloserOf(name, n), false
		}
	}
	return nil, false
}

// insert returns the node of a name of zone z. It makes missing nodes, also for
// the names between them.
func (t *tree) insert(z *zone, name []byte) *node {
	if n, ok := t.names[string(name)]; ok && n.zone == z {
		return n
	}
	n := &node{zone: z, name: name}
	n.sets = n.room[:0]
	t.names[string(name)] = n
	t.depth = max(t.depth, countLabels(name))
	if len(name) == len(z.origin) {
		return n
	}
	up := t.insert(z, parentName(name))
	up.parent, t.added = true, append(t.added, n)
	if name[0] == 1 && name[1] == '*' {
		up.wildcard = n
	}
	return n
}

// connect makes nodes for the names between a zone and one of ours above it:
// NXDOMAIN for them would deny the zone too (RFC 8020).
func (t *tree) connect(origin []byte) {
	if len(origin) == 1 {
		return
	}
	up := parentName(origin)
	if n, _ := t.find(up); n != nil {
		t.insert(n.zone, up).parent = true
	}
}

// buildTree makes the names of all zones of a View. The error lists everything
// that is wrong.
func buildTree(v *View) (*tree, error) {
	order, size := make([]*Zone, len(v.content.Zones)), 0
	for i := range order {
		order[i] = &v.content.Zones[i]
		size += len(order[i].Records) + len(order[i].Profiles)
	}
	t := &tree{names: make(map[string]*node, size), static: make([]staticSet, 0, size)}
	// Shorter origins first, so that a child zone of ours takes its names from its
	// parent.
	slices.SortStableFunc(order, func(a, b *Zone) int { return cmp.Compare(a.Origin.WireLen(), b.Origin.WireLen()) })
	var errs []error
	for _, z := range order {
		b := zoneBuild{tree: t, in: z, view: v}
		b.build()
		errs = append(errs, b.errs...)
	}
	return t, errors.Join(errs...)
}

// zoneBuild makes one zone of a tree.
type zoneBuild struct {
	tree  *tree
	in    *Zone
	view  *View
	zone  *zone
	nodes []*node // of this zone, parents first
	errs  []error
}

func (b *zoneBuild) fail(format string, args ...any) {
	b.errs = append(b.errs, fmt.Errorf("zone %q: %w", b.in.Origin, fmt.Errorf(format, args...)))
}

func (b *zoneBuild) build() {
	origin := b.in.Origin.AppendWire(nil)
	if old, ok := b.tree.names[string(origin)]; ok && len(old.zone.origin) == len(origin) {
		b.fail("is defined twice")
		return
	}
	b.zone = &zone{name: b.in.Origin, origin: origin, labels: uint8(countLabels(origin)), serial: b.in.Serial}
	b.zone.sources, b.zone.profileSources = b.in.Sources, b.in.ProfileSources
	b.tree.connect(origin)
	b.zone.apex = b.tree.insert(b.zone, origin)
	b.tree.added = append(make([]*node, 0, 1+len(b.in.Records)), b.zone.apex)
	b.addSOA()
	b.addServers()
	b.addRecords()
	for name, id := range b.in.Profiles {
		if n := b.node(name); n != nil {
			n.dynamic, n.profile = true, id
		}
	}
	b.addDirectNames()
	b.nodes, b.tree.added = b.tree.added, nil
	b.findLargestTTL()
	b.addCuts()
	for _, ns := range b.in.NameServers {
		if ns.Name.IsSubdomainOf(b.in.Origin) {
			b.zone.servers = append(b.zone.servers, b.addressesOf(ns.Name.AppendWire(nil), false)...)
		}
	}
	b.check()
}

func (b *zoneBuild) findLargestTTL() {
	for _, n := range b.nodes {
		for _, s := range n.sets {
			b.tree.largestTTL = max(b.tree.largestTTL, s.ttl)
		}
		if n.dynamic {
			b.tree.largestTTL = max(b.tree.largestTTL, b.view.plan().Profiles[n.profile].TTL)
		}
	}
}

// node returns the node of a name of this zone; nil, with an error recorded, if
// it lies outside.
func (b *zoneBuild) node(name dnswire.Name) *node {
	if !name.IsSubdomainOf(b.in.Origin) {
		b.fail("name %q is outside the zone", name)
		return nil
	}
	return b.tree.insert(b.zone, name.AppendWire(nil))
}

// node is an existing name: one that has data, or one that has names below it
// (an empty non-terminal, RFC 8020).
type node struct {
	// The fields that most queries read come first: they fit in one cache line.
	zone    *zone
	cut     *cut // the topmost delegation at or above
	sets    []*rrset
	room    [2]*rrset // inline storage for up to two sets
	dynamic bool      // a profile is answered here
	parent  bool      // names exist below
	profile routing.ProfileID

	name     []byte // wire form, lower case
	alias    []byte // target of the CNAME among sets: wire form, lower case
	wildcard *node  // the name "*" below

	// literal is set on a name that exists only because of temporary TXT records and
	// has inherited the data of a wildcard. It holds the records of the name itself.
	literal *node
}

// set returns the node's static RRset of a type, nil if there is none.
func (n *node) set(rrtype uint16) *rrset {
	for _, s := range n.sets {
		if s.rrtype == rrtype {
			return s
		}
	}
	return nil
}

func (n *node) isApex() bool { return len(n.name) == len(n.zone.origin) }

// inhabited reports whether anything but the profile exists at or below the
// name, or whether it is an apex. NXDOMAIN would be wrong for such a name.
func (n *node) inhabited() bool {
	return len(n.sets) > 0 || n.parent || n == n.zone.apex
}

// cut is a delegation (RFC 1034 §4.2.1).
type cut struct {
	at      *node
	servers *rrset
	glue    []glue
}

// glue is an address set in a referral.
type glue struct {
	prefix   []byte // the owner without the zone's origin
	set      *rrset
	required bool // in-domain: a referral without it is truncated (RFC 9471 §3.1)
}

// zone is the data that all names of a zone share.
type zone struct {
	name    dnswire.Name
	origin  []byte // wire form, lower case
	labels  uint8
	apex    *node
	soa     *rrset // its TTL is its MINIMUM
	servers []glue // addresses of the zone's own name servers, for NS answers
	serial  uint32
	direct  *directNames // nil if it has none

	sources        dnsconfig.Sources
	profileSources dnsconfig.ProfileSources
}

// setSerial changes the serial of a zone that is not served yet.
func (z *zone) setSerial(serial uint32) {
	const numbers = 20 // bytes at the end of the SOA record, beginning with the serial
	z.serial = serial
	binary.BigEndian.PutUint32(z.soa.bodies[len(z.soa.bodies)-numbers:], serial)
}

// addSOA makes the SOA record. The first name server is the primary.
func (b *zoneBuild) addSOA() {
	if len(b.in.NameServers) == 0 {
		b.fail("has no name servers; at least one is required")
		return
	}
	given := &b.in.SOA
	mailbox := given.Contact
	if mailbox == "" {
		var err error
		if mailbox, err = b.in.Origin.Child("hostmaster"); err != nil {
			b.fail("the name is too long for the default hostmaster mailbox: %w", err)
			return
		}
	}
	ttl := b.soaTTL()
	data := b.in.NameServers[0].Name.AppendWire(nil)
	data = mailbox.AppendWire(data)
	for _, v := range [...]uint32{
		b.in.Serial, cmp.Or(given.Refresh, soaRefresh), cmp.Or(given.Retry, soaRetry), cmp.Or(given.Expire, soaExpire), ttl,
	} {
		data = binary.BigEndian.AppendUint32(data, v)
	}
	b.zone.soa = &rrset{rrtype: dns.TypeSOA, ttl: ttl}
	b.zone.soa.add(data, 0, b.zone.origin)
	b.zone.apex.sets = append(b.zone.apex.sets, b.zone.soa)
}

// soaTTL is the zone's MINIMUM, or else the smallest profile TTL, within
// bounds: new names then appear as fast as answers change.
func (b *zoneBuild) soaTTL() uint32 {
	if b.in.SOA.Minimum != 0 {
		return b.in.SOA.Minimum
	}
	ttl := uint32(maxSOATTL)
	for _, id := range b.in.Profiles {
		ttl = min(ttl, b.view.plan().Profiles[id].TTL)
	}
	return max(ttl, minSOATTL)
}

// addServers makes the NS set at the apex and the addresses of name servers in
// the zone.
func (b *zoneBuild) addServers() {
	servers := &rrset{rrtype: dns.TypeNS, ttl: b.in.NSTTL()}
	for _, ns := range b.in.NameServers {
		servers.add(ns.Name.AppendWire(nil), 0, b.zone.origin)
		if !ns.Name.IsSubdomainOf(b.in.Origin) {
			continue
		}
		if len(ns.Addresses) == 0 {
			b.fail("name server %q is inside the zone, so it needs at least one address for its glue records", ns.Name)
		}
		for _, addr := range ns.Addresses {
			addr = addr.Unmap()
			rrtype := dns.TypeA
			if addr.Is6() {
				rrtype = dns.TypeAAAA
			}
			b.node(ns.Name).ensure(rrtype, b.in.NSTTL()).add(addr.AsSlice(), -1, nil)
		}
	}
	if servers.count > 0 {
		b.zone.apex.sets = append(b.zone.apex.sets, servers)
	}
}

// ensure returns the node's RRset of a type, and makes it if it is missing.
func (n *node) ensure(rrtype uint16, ttl uint32) *rrset {
	s := n.set(rrtype)
	if s == nil {
		s = &rrset{rrtype: rrtype, ttl: ttl}
		n.sets = append(n.sets, s)
	}
	return s
}

// addressesOf returns the static address sets at a name of the zone.
func (b *zoneBuild) addressesOf(name []byte, required bool) []glue {
	n, ok := b.tree.names[string(name)]
	if !ok || n.zone != b.zone {
		return nil
	}
	var out []glue
	for _, rrtype := range [...]uint16{dns.TypeA, dns.TypeAAAA} {
		if s := n.set(rrtype); s != nil {
			out = append(out, glue{n.name[:len(n.name)-len(b.zone.origin)], s, required})
		}
	}
	return out
}

// addRecords sorts the static records into sets. Those of the apex and of name
// servers come from other keys of the document.
func (b *zoneBuild) addRecords() {
	var data []byte
	for i := range b.in.Records {
		r := &b.in.Records[i]
		switch r.Type {
		case dns.TypeSOA, dns.TypeNS:
			if r.Name == b.in.Origin {
				b.fail("%s record at %q: is not allowed at the apex, where it is generated from the service document", dnswire.TypeName(r.Type), r.Name)
				continue
			}
		case dns.TypeA, dns.TypeAAAA, dns.TypeCNAME:
			if slices.ContainsFunc(b.in.NameServers, func(ns NameServer) bool { return ns.Name == r.Name }) {
				b.fail("%s record at %q: the name belongs to a name server; set its addresses under nameServers", dnswire.TypeName(r.Type), r.Name)
				continue
			}
		}
		n := b.node(r.Name)
		if n == nil {
			continue
		}
		var err error
		if data, err = r.AppendData(data[:0]); err != nil {
			b.fail("%w", err)
			continue
		}
		s := n.ensure(r.Type, r.TTL)
		if s.count == 0 {
			b.tree.static = append(b.tree.static, staticSet{s, r})
		}
		s.addDistinct(data, b.zone.origin)
		if target, ok := r.Target(); ok && r.Type == dns.TypeCNAME {
			n.alias = target.AppendWire(nil)
		}
	}
}

// addCuts sets the delegation of every node: that of the name above it, or its
// own NS set, with the addresses of its name servers.
func (b *zoneBuild) addCuts() {
	if !slices.ContainsFunc(b.in.Records, func(r dnswire.Record) bool { return r.Type == dns.TypeNS }) {
		return
	}
	for _, n := range b.nodes {
		if n == b.zone.apex {
			continue
		}
		n.cut = b.tree.names[string(parentName(n.name))].cut
		if servers := n.set(dns.TypeNS); n.cut == nil && servers != nil {
			n.cut = &cut{at: n, servers: servers}
		}
	}
	for i := range b.in.Records {
		r := &b.in.Records[i]
		target, ok := r.Target()
		if r.Type != dns.TypeNS || !ok || !target.IsSubdomainOf(b.in.Origin) {
			continue
		}
		n := b.tree.names[string(r.Name.AppendWire(nil))]
		if n != nil && n.cut != nil && n.cut.at == n {
			n.cut.glue = append(n.cut.glue, b.addressesOf(target.AppendWire(nil), target.IsSubdomainOf(r.Name))...)
		}
	}
}

// check reports records that must not exist together.
func (b *zoneBuild) check() {
	for name, id := range b.in.Profiles {
		if n := b.tree.names[string(name.AppendWire(nil))]; n != nil && n.zone == b.zone {
			b.checkProfile(name, n, b.view.content.Snapshot.Answers(id).CNAME)
		}
	}
	for _, n := range b.nodes {
		if n.alias != nil && len(n.sets) > 1 {
			b.fail("a CNAME record cannot coexist with other records at the same name (RFC 2181 §10.1)")
		}
		if n.wildcard != nil && n.wildcard.set(dns.TypeNS) != nil {
			b.fail("an NS record is not allowed at a wildcard name (RFC 4592 §4.2)")
		}
	}
}

// checkProfile reports static records that conflict with a profile's answers. A
// profile that answers a name conflicts with all; at the apex it is refused.
func (b *zoneBuild) checkProfile(name dnswire.Name, n *node, isName bool) {
	if isName && n == b.zone.apex {
		b.fail("profile at %q answers with a host name, but the apex cannot be a CNAME (RFC 1034 §3.6.2)", name)
		return
	}
	if n.cut != nil {
		b.fail("profile at %q: the name is delegated", name)
	}
	for _, s := range n.sets {
		if isName || slices.Contains([]uint16{dns.TypeA, dns.TypeAAAA, dns.TypeCNAME, dns.TypeHTTPS}, s.rrtype) {
			b.fail("%s record at %q: conflicts with the profile at the same name", dnswire.TypeName(s.rrtype), name)
		}
	}
}

package dnsserver

import (
	"errors"
	"fmt"
	"slices"

	"github.com/miekg/dns"

	"meridian/internal/network/dnswire"
)

// Text is a temporary TXT record, such as an ACME challenge, that is served in addition
// to the zones' static records.
type Text struct {
	Name dnswire.Name
	Text string // arbitrary bytes; split into several strings if longer than 255
	TTL  uint32 // seconds
}

// ErrNotInZone is returned for names that are outside all zones or are delegated.
var ErrNotInZone = errors.New("the name must be in a zone that this service is authoritative for")

// WithTexts returns a copy of v with its temporary TXT records replaced by texts. The
// cost depends on the number of texts, not on the size of the zones.
func (v *View) WithTexts(texts []Text) *View {
	next := *v
	next.content.Texts = texts
	next.overlay = next.overlayOf(texts)
	return &next
}

// CheckText returns an error if a TXT record at the name could not be served.
func (v *View) CheckText(name dnswire.Name) error {
	_, err := v.zoneOfText(name, name.AppendWire(nil))
	return err
}

// zoneOfText returns the zone that would serve a TXT record at name, or an error if
// the name cannot have one.
func (v *View) zoneOfText(name dnswire.Name, wire []byte) (*zone, error) {
	n, exact := v.tree.find(wire)
	switch {
	case n == nil:
		return nil, fmt.Errorf("TXT record at %q: %w", name, ErrNotInZone)
	case n.cut != nil:
		return nil, fmt.Errorf("TXT record at %q: the name is delegated to other name servers: %w", name, ErrNotInZone)
	case exact && n.alias != nil:
		return nil, fmt.Errorf("TXT record at %q: the name has a CNAME record, which cannot coexist with other records (RFC 2181 §10.1); set the TXT record at the CNAME's target", name)
	case exact && n.dynamic && v.content.Snapshot.Answers(n.profile).CNAME:
		return nil, fmt.Errorf("TXT record at %q: the profile at this name answers with a CNAME record, which cannot coexist with other records (RFC 2181 §10.1)", name)
	}
	return n.zone, nil
}

// overlayOf builds the nodes that the texts add or change, or returns nil if there are
// none. It skips texts that CheckText rejects, because the plan may have changed since
// they were set.
func (v *View) overlayOf(texts []Text) *tree {
	var over *tree
	for i := range texts {
		t := &texts[i]
		name := t.Name.AppendWire(nil)
		z, err := v.zoneOfText(t.Name, name)
		if err != nil {
			continue
		}
		if over == nil {
			over = &tree{names: make(map[string]*node)}
		}
		over.overlay(v.tree, z, name).addText(t)
	}
	return over
}

// overlay returns t's node for a name in zone z, creating it if necessary. The node
// takes precedence over base's node for the same name. overlay also creates any
// ancestors that base does not have.
func (t *tree) overlay(base *tree, z *zone, name []byte) *node {
	if n, ok := t.names[string(name)]; ok {
		return n
	}
	n := &node{zone: z, name: name}
	old, exists := base.names[string(name)]
	if exists {
		*n = *old
		n.sets = slices.Clip(old.sets) // force append to copy, because the other node shares the slice
	} else if encloser, _ := base.find(name); encloser.wildcard != nil {
		n.inherit(encloser.wildcard)
	}
	t.names[string(name)] = n
	t.depth = max(t.depth, countLabels(name))
	wildcard := name[0] == 1 && name[1] == '*'
	if len(name) == len(z.origin) || exists && !wildcard {
		return n
	}
	up := t.overlay(base, z, parentName(name))
	up.parent = true
	if wildcard {
		up.wildcard = n
	}
	return n
}

// inherit keeps a wildcard in effect at and below a name that the overlay creates.
// A wildcard does not match a name that exists or anything below it (RFC 4592 §2.2.2),
// so a record at _acme-challenge.www would otherwise take away the address of www.
//
// A name with an underscore label is not a host (RFC 8552) and gets none of the
// wildcard's data, because an inherited CNAME would lead resolvers away from the
// challenge.
func (n *node) inherit(wildcard *node) {
	n.wildcard = wildcard
	for name := n.name; len(name) > len(n.zone.origin); name = parentName(name) {
		if name[1] == '_' {
			return
		}
	}
	n.literal = &node{zone: n.zone, name: n.name}
	n.sets, n.alias = slices.Clip(wildcard.sets), wildcard.alias
	n.dynamic, n.profile = wildcard.dynamic, wildcard.profile
}

// addText adds a text to a node of an overlay. All records of a set have one TTL
// (RFC 2181 §5.2): the shortest.
func (n *node) addText(t *Text) {
	if n.literal != nil {
		n.literal.addText(t)
	}
	data := textData(t.Text)
	set := rrset{rrtype: dns.TypeTXT, ttl: t.TTL}
	at := slices.IndexFunc(n.sets, func(s *rrset) bool { return s.rrtype == dns.TypeTXT })
	if at >= 0 {
		old := n.sets[at]
		set.ttl, set.count, set.bodies = min(t.TTL, old.ttl), old.count, slices.Clip(old.bodies)
	}
	if !set.holds(data) {
		set.add(data, -1, nil)
	}
	if at < 0 {
		n.sets = append(n.sets, &set)
		return
	}
	n.sets = slices.Clone(n.sets)
	n.sets[at] = &set
}

// maxString is the length of the longest character string (RFC 1035 §3.3).
const maxString = 255

// textData returns the data of a TXT record.
func textData(text string) []byte {
	data := make([]byte, 0, len(text)+len(text)/maxString+1)
	for {
		part := text[:min(len(text), maxString)]
		data = append(append(data, byte(len(part))), part...)
		if text = text[len(part):]; text == "" {
			return data
		}
	}
}

// find returns the node of a name, or else of its closest encloser, which is nil
// outside the zones.
func (v *View) find(name []byte) (n *node, exact bool) {
	n, exact = v.tree.find(name)
	if v.overlay == nil || n == nil {
		return n, exact
	}
	if exact {
		if over, ok := v.overlay.names[string(name)]; ok {
			return over, true
		}
		return n, true
	}
	if over, same := v.overlay.find(name); over != nil && len(over.name) >= len(n.name) {
		return over, same
	}
	return n, false
}

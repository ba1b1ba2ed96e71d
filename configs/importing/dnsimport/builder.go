package dnsimport

import (
	"fmt"
	"slices"
	"strings"

	"meridian/configs/importing"
	"meridian/internal/network/dnswire"
)

// MaxInput is the size limit of an input file, in bytes. Signatures and JSON make the input much
// larger than the document.
const MaxInput = 128 << 20

// Options configures an import.
type Options struct {
	Name  string // service name; defaults to "imported"
	Zone  string // name of the zone; taken from the input if empty
	Check importing.Check
}

// Group is all records with the same name and type, and their translation.
type Group struct {
	importing.Group

	TTL  uint32   // of the static records
	Data []string // data of each static record in zone file syntax; names are absolute

	Profiles  []importing.Table
	Locations []importing.Table // groups may share a location; the first with each name is used
	Needs     []*Group          // if one of these is unsupported, so is this group

	records []dnswire.Record // parsed from Data
}

func (g *Group) owner() dnswire.Name { return dnswire.Name(g.Name) }

func (g *Group) unsupported() bool { return g.Status == importing.Unsupported }

// Builder builds the service document of one zone.
type Builder struct {
	Zone dnswire.Name

	// Notes that are not about a single group.
	Changed, Ignored, Refused []importing.Note

	options Options
	input   importing.Zone
	groups  []*Group
	soa     importing.Table
}

// NewBuilder returns a builder for a zone.
func NewBuilder(zone dnswire.Name, o Options) *Builder {
	return &Builder{Zone: zone, options: o, input: importing.Zone{Origin: string(zone)}}
}

// Add adds an empty, exact group, which the caller fills in before calling Finish. The SOA and NS
// records of the apex are added like any others.
func (b *Builder) Add(name dnswire.Name, rrtype, file, path string) *Group {
	g := &Group{Name: string(name), Type: rrtype, Status: importing.Exact, File: file, Path: path}
	b.groups = append(b.groups, g)
	return g
}

// Relative returns a name in the zone as profiles and static records spell it.
func (b *Builder) Relative(name dnswire.Name) string {
	if name == b.Zone {
		return "@"
	}
	return strings.TrimSuffix(string(name), "."+string(b.Zone))
}

// Finish validates the groups and returns the document of those that can be served.
func (b *Builder) Finish() *importing.Result {
	for _, g := range b.supported() {
		b.parse(g)
		if g.owner() == b.Zone && !g.unsupported() {
			b.apex(g)
		}
	}
	b.refuseDelegatedProfiles()
	b.resolveAliasedTargets()
	b.chooseName()
	out := &importing.Result{Input: new(b.input)}
	if d := b.validate(); d != nil {
		out.Document, out.Records, out.Profiles, out.Locations = d.json, len(d.lines), len(d.profiles), len(d.locations)
		b.Changed = append(b.Changed, importing.Note{File: documentName, Message: "nameServers contains placeholders; meridian init --from replaces them"})
	}
	out.Changed, out.Ignored, out.Refused = b.Changed, b.Ignored, b.Refused
	for _, g := range b.groups {
		out.Groups = append(out.Groups, g.Group)
	}
	return out
}

// supported returns the groups that have not been refused.
func (b *Builder) supported() []*Group {
	return slices.DeleteFunc(slices.Clone(b.groups), (*Group).unsupported)
}

// parse parses the static records of a group, and drops duplicates (RFC 2181 §5).
func (b *Builder) parse(g *Group) {
	if !g.owner().IsSubdomainOf(b.Zone) {
		g.Refuse("the name is outside the zone %s", b.Zone)
		return
	}
	g.records = nil
	seen := map[string]bool{}
	for _, data := range g.Data {
		rrtype, err := dnswire.ParseType(g.Type)
		var r dnswire.Record
		if err == nil {
			r, err = dnswire.ParseRecord(dnswire.Record{Name: g.owner(), Type: rrtype}, data, dnswire.Root)
		}
		if err != nil {
			g.Refuse("%s: %v", importing.Printable(data), err)
			return
		}
		key := r.Data()
		if slices.Contains([]string{"CNAME", "MX", "NS", "PTR", "SOA", "SRV"}, g.Type) { // only names and numbers
			key = strings.ToLower(key)
		}
		if !seen[key] {
			seen[key], r.TTL = true, g.TTL
			g.records = append(g.records, r)
		}
	}
}

// apex handles the records at the apex that Meridian generates.
func (b *Builder) apex(g *Group) {
	switch {
	case g.Type == "NS":
		g.Approximate("replaced by nameServers")
		g.records = nil
	case g.Type == "SOA" && len(g.records) == 1:
		b.keepSOA(g)
		g.records = nil
	}
}

// keepSOA converts the SOA record to the soa key of the document.
// The negative caching TTL is the lower of the record's TTL and its last field, up to one day.
func (b *Builder) keepSOA(g *Group) {
	const minute, hour, day = 60, 3600, 86400
	g.Approximate("Meridian sets the primary name server and the serial number")
	soa, _ := g.records[0].SOA()
	b.soa = nil
	contact := strings.Replace(strings.TrimSuffix(string(soa.Contact), "."), `\@`, "@", 1)
	if _, err := dnswire.ParseContact(contact); err == nil {
		b.soa.Set("contact", contact)
		g.Approximate("the contact %s becomes soa.contact unless you use --merge; change it if it is the old provider's", contact)
	} else {
		g.Approximate("the contact %s is not an email address, so the default is used", soa.Contact)
	}
	timer := func(key string, seconds, least, most uint32) uint32 {
		kept := min(max(seconds, least), most)
		if kept != seconds {
			g.Approximate("%s is changed from %d to %d seconds, the nearest allowed value", key, seconds, kept)
		}
		b.soa.Set(key, kept)
		return kept
	}
	refresh := timer("refresh", soa.Refresh, minute, 30*day)
	timer("retry", soa.Retry, minute, 30*day)
	timer("expire", soa.Expire, max(hour, refresh+1), 366*day)
	timer("minimum", min(soa.Minimum, g.TTL), 1, day) // the negative caching TTL (RFC 2308 §5)
}

// refuseDelegatedProfiles refuses the profiles at or below a delegation. Validation would blame the
// NS records instead, and the child zone would be lost.
func (b *Builder) refuseDelegatedProfiles() {
	groups, delegated := b.supported(), map[dnswire.Name]bool{}
	for _, g := range groups {
		if g.Type == "NS" && !g.owner().IsWildcard() {
			delegated[g.owner()] = true
		}
	}
	for _, g := range groups {
		for name := g.owner(); len(g.Profiles) > 0 && name != b.Zone; name = name.Parent() {
			if delegated[name] {
				g.Refuse("it is hidden by the delegation of %s; move it to that zone if it is still needed", name)
			}
		}
	}
}

// resolveAliasedTargets replaces MX, SRV and NS targets that are CNAMEs in the zone with the end of
// the chain. Other servers tolerate such targets, and refusing them would stop the zone's mail.
func (b *Builder) resolveAliasedTargets() {
	groups, aliases := b.supported(), map[dnswire.Name]dnswire.Name{}
	for _, g := range groups {
		if g.Type == "CNAME" && len(g.records) == 1 && g.owner() != b.Zone {
			aliases[g.owner()], _ = g.records[0].Target()
		}
	}
	for _, g := range groups {
		if g.Type != "CNAME" {
			delete(aliases, g.owner()) // a CNAME beside other records will be refused
		}
	}
	for _, g := range groups {
		if slices.Contains([]string{"MX", "SRV", "NS"}, g.Type) && len(g.records) <= dnswire.MaxSetRecords {
			g.resolveTargets(aliases)
			b.parse(g)
		}
	}
}

// resolveTargets rewrites Data so that no target is one of the aliases.
func (g *Group) resolveTargets(aliases map[dnswire.Name]dnswire.Name) {
	g.Data = nil
	for _, r := range g.records {
		target, _ := r.Target()
		end, data := target, r.Data()
		for i := 0; i < dnswire.MaxAliases && aliases[end] != ""; i++ {
			end = aliases[end]
		}
		if numbers, ok := strings.CutSuffix(strings.ToLower(data), string(target)); ok && end != target && aliases[end] == "" {
			g.Approximate("the target %s is replaced by %s because it must not be a CNAME (RFC 2181 §10.3)", target, end)
			data = numbers + string(end)
		}
		g.Data = append(g.Data, data)
	}
}

// chooseName picks a default service name that is not a name in the zone, because the profile of
// that name is the gateway profile.
func (b *Builder) chooseName() {
	if b.options.Name != "" {
		return
	}
	taken := map[string]bool{}
	for _, g := range b.groups {
		taken[b.Relative(g.owner())] = true
	}
	b.options.Name = "imported"
	for i := 2; taken[b.options.Name]; i++ {
		b.options.Name = fmt.Sprintf("imported-%d", i)
	}
}

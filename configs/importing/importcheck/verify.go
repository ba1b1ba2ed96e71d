package importcheck

import (
	"fmt"
	"slices"
	"strings"

	"meridian/configs"
	"meridian/configs/importing"
	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
)

// verifier compares one served zone with its input.
type verifier struct {
	*server
	input  *input
	zone   *dnsserver.Zone
	result *importing.Result
	nested nameSet // the names of the profiles that imported groups use

	aliasRisks map[string][]string // the reusable results of simulateFailures
}

// Verify compares the answers of a compiled document with the input of the import r. It adds the
// differences to r.Groups and r.Changed, and risks to r.Warnings. That never changes r.Complete.
//
// The document may have other zones and names too. Verify does nothing unless r is a DNS import with
// a document. An error means that the comparison could not be made.
func Verify(s *configs.Service, r *importing.Result) error {
	if r.Input == nil || r.Document == nil {
		return nil
	}
	if err := verify(s, r); err != nil {
		return fmt.Errorf("verifying the import of %s: %w", r.Input.Origin, err)
	}
	return nil
}

func verify(s *configs.Service, r *importing.Result) (err error) {
	v := &verifier{input: newInput(r), result: r, nested: nameSet{}, aliasRisks: map[string][]string{}}
	for i := range s.Zones {
		z := &s.Zones[i]
		if v.input.origin.IsSubdomainOf(z.Origin) && (v.zone == nil || z.Origin.IsSubdomainOf(v.zone.Origin)) {
			v.zone = z
		}
	}
	if v.zone == nil {
		return fmt.Errorf("service %s does not serve this zone", s.Name)
	}
	if v.server, err = newServer(s); err != nil {
		return err
	}
	for _, g := range v.input.groups {
		v.compareGroup(g)
	}
	v.compareNames()
	return v.err
}

func (v *verifier) compareGroup(g *group) {
	cut := v.input.delegation(g.name())
	profile, hasProfile := v.zone.Profiles[g.name()]
	switch {
	case !g.imported():
	case g.name() == v.input.origin && (g.Type == "SOA" || g.Type == "NS"): // reported as replaced
	case cut != nil && g.Type != "DS":
		v.compareReferral(g, cut)
	case hasProfile && g.hasAddresses():
		v.compareRouted(g, profile)
	case g.Type == "CNAME":
		v.compareRecords(g, v.ask(v.queryName(g), g.Type).Answers)
	default:
		v.compareRecords(g, v.ask(v.queryName(g), g.queryTypes()[0]).Answers)
	}
}

// compareReferral looks for NS records or glue in the reply for a name below a delegation.
func (v *verifier) compareReferral(g, cut *group) {
	if g != cut && !slices.Contains(dataOf(v.input.values(cut, "NS", nil), nil), g.Name) {
		return // the delegation hides it at the old provider too
	}
	referral := v.ask(v.unusedName(cut.name(), cut.name()), "A").Referral
	v.compareRecords(g, slices.DeleteFunc(referral, func(r dnsserver.ReplyRecord) bool {
		return r.Name != g.name() || r.Type != g.Type
	}))
}

// compareRecords compares a group with the records that all clients get.
func (v *verifier) compareRecords(g *group, records []dnsserver.ReplyRecord) {
	values := v.input.values(g, g.Type, nil)
	got, want := v.data(records), dataOf(values, nil)
	g.reportExtra(without(got, want))
	g.reportMissing(without(want, got))
	g.compareHeaders(records, values)
	if g.Status == importing.Exact && len(dataOf(values, func(v value) bool { return v.routed })) > 1 {
		g.Approximate("Meridian answers with all values instead of choosing among them")
	}
}

// compareHeaders compares types and TTLs, unless the group already has a difference to explain them.
func (g *group) compareHeaders(records []dnsserver.ReplyRecord, values []value) {
	if g.Status != importing.Exact || len(records) == 0 {
		return
	}
	r := records[0]
	if r.Type != g.Type {
		g.Approximate("Meridian answers with %s records", r.Type)
	}
	if i := slices.IndexFunc(values, func(v value) bool { return v.ttl != r.TTL }); i >= 0 {
		g.Approximate("the TTL is %d instead of %d seconds", r.TTL, values[i].ttl)
	}
}

func (g *group) reportExtra(data []string) {
	if len(data) > 0 {
		g.Approximate("Meridian can answer with %s, which the input does not have for this name and type", listed(data))
	}
}

func (g *group) reportMissing(data []string) {
	if len(data) > 0 {
		g.Approximate("Meridian never answers with %s", listed(data))
	}
}

// queryName returns the name of a group, or a name that its wildcard matches.
func (v *verifier) queryName(g *group) dnswire.Name {
	if g.name().IsWildcard() {
		return v.unusedName(g.name().Parent(), g.name())
	}
	return g.name()
}

// unusedName returns a child of parent that is not in the input, or fallback if that is too long.
func (v *verifier) unusedName(parent, fallback dnswire.Name) dnswire.Name {
	for i := 0; ; i++ {
		name, err := dnswire.ParseName(fmt.Sprintf("import-check-%d.%s", i, parent))
		if err != nil {
			return fallback
		}
		if !v.input.existing[name] {
			return name
		}
	}
}

// listed joins the first entries of a list for a message.
func listed(entries []string) string {
	const most = 10
	var shown []string
	for _, entry := range entries[:min(len(entries), most)] {
		shown = append(shown, importing.Printable(strings.TrimSuffix(entry, ".")))
	}
	if len(entries) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(shown, ", "), len(entries)-most)
	}
	return strings.Join(shown, ", ")
}

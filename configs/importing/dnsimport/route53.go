package dnsimport

import (
	"fmt"

	"meridian/configs/importing"
	"meridian/configs/importing/route53"
	"meridian/internal/network/dnswire"
)

// Route53 imports the AWS CLI's listings of one hosted zone. It imports nothing if a file is
// truncated or unreadable.
func Route53(sources []importing.Source, o Options) *importing.Result {
	var listing route53.Listing
	var refused []importing.Note
	for _, source := range sources {
		if err := listing.Read(source); err != nil {
			refused = append(refused, importing.Note{File: source.Name, Message: err.Error()})
		}
	}
	if refused != nil {
		return &importing.Result{Refused: refused}
	}
	zone, guessed, err := listing.Zone(o.Zone)
	if err != nil {
		return &importing.Result{Refused: []importing.Note{{File: documentName, Message: err.Error()}}}
	}
	b := NewBuilder(zone, o)
	note := func(message string) {
		b.Changed = append(b.Changed, importing.Note{File: listing.Sets[0].File, Message: message})
	}
	if guessed {
		note(fmt.Sprintf("the listing has no SOA record, so it may be incomplete; the zone is assumed to be %s (set it with --zone)", zone))
	}
	note("the listing does not say whether this is a private hosted zone; if it is, set allowedSources before you publish it")
	b.addRoute53(&listing)
	return b.Finish()
}

// addRoute53 adds the groups of a listing.
func (b *Builder) addRoute53(l *route53.Listing) {
	t := route53.Translate(b.Zone, l)
	b.Ignored, b.Refused = append(b.Ignored, t.Ignored...), append(b.Refused, t.Refused...)
	b.input.Sets = l.Describe()
	added := map[*route53.Group]*Group{}
	for _, from := range t.Groups {
		g := b.Add(dnswire.Name(from.Name), from.Type, from.File, from.Path)
		g.Group, g.TTL, g.Data, g.Profiles, g.Locations = from.Group, from.TTL, from.Data, from.Profiles, from.Locations
		added[from] = g
	}
	for from, g := range added {
		for _, needed := range from.Needs {
			g.Needs = append(g.Needs, added[needed])
		}
	}
}

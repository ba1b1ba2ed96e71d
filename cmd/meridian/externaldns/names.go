package externaldns

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// staticWildcards holds the names of the static records that match other names.
type staticWildcards struct {
	plan  string // hash of the plan that they were read from
	names map[string]bool
}

// readWildcards updates p.wildcards. A zone can have 100,000 records, so they are read only for a new name.
// A team's token cannot read them, but an administrator has chosen its names.
func (p *Provider) readWildcards(ctx context.Context, s *snapshot, created []record) error {
	hasNewName := slices.ContainsFunc(created, func(r record) bool { return s.profiles[canonical(r.Name)].Value == nil })
	if !hasNewName || len(s.limitedTo) > 0 || p.wildcards.plan == s.plan {
		return nil
	}
	sets, err := p.options.Client.Resources(ctx, "recordSet", "")
	if err != nil {
		return err
	}
	p.wildcards = staticWildcards{s.plan, map[string]bool{}}
	for _, r := range sets.Resources {
		if name := text(r.Value, "name"); strings.HasPrefix(name, "*") && hasTargets(text(r.Value, "type")) {
			p.wildcards.names[s.hostOf(name)] = true
		}
	}
	return nil
}

// checkName returns an error if this cluster may not use a host name.
// It may not take a name that hostnames assigns to a profile, unless that is a zone with staticApex. Nor may it
// take a name below an unmanaged wildcard profile. A name below a wildcard A, AAAA or CNAME record needs a
// team's token that includes it.
func (s *snapshot) checkName(host string, static staticWildcards) error {
	if len(s.limitedTo) > 0 && !slices.ContainsFunc(s.limitedTo, func(p string) bool { return s.hostOf(p) == host }) {
		return fmt.Errorf("the token does not include the profile %s", s.profileName(host))
	}
	for name := host; name != "" && s.profiles[name].Value == nil; {
		_, name, _ = strings.Cut(name, ".")
		switch wildcard, exists := s.profiles["*."+name]; {
		case s.assigned[host] || s.assigned["*."+name]:
			return errors.New("an entry in hostnames assigns this name to another profile")
		case exists && !isManaged(wildcard.Value):
			return fmt.Errorf("it would take clients from the profile %s, which is not managed by ExternalDNS", wildcard.Name)
		case static.names["*."+name]:
			return fmt.Errorf("it would take clients from the static record *.%s", name)
		}
	}
	return nil
}

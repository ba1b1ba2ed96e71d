package configs

import (
	"slices"
	"strings"

	"meridian/configs/yamldoc"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// apexProfile is the name of the profile at the apex of the main zone.
const apexProfile = "@"

// CanonicalProfileName returns the name that the plan uses for a profile of a document. It is
// relative for a profile in the main zone, and has a trailing dot for any other.
// Command output and metrics use this form too.
func CanonicalProfileName(zone, name string) routing.ProfileName {
	zone, name = lower(strings.TrimSuffix(zone, "."))+".", lower(name)
	if name == zone {
		return apexProfile
	}
	return routing.ProfileName(strings.TrimSuffix(name, "."+zone))
}

func (c *compiler) profileName(text string) routing.ProfileName {
	return CanonicalProfileName(c.doc.Zone, text)
}

// ProfileName returns the name of the profile that a user means, or text if there is none. It
// accepts a host name without the trailing dot, unless that is another profile's relative name.
func (s *Service) ProfileName(text string) routing.ProfileName {
	if id, found := s.FindProfile(text); found {
		return s.Plan.Profiles[id].Name
	}
	return routing.ProfileName(text)
}

// FindProfile is like ProfileName, but returns the profile's ID.
func (s *Service) FindProfile(text string) (routing.ProfileID, bool) {
	at, found := s.profileAt[routing.ProfileName(lower(text))]
	if !found && len(s.Zones) > 0 {
		at, found = s.profileAt[CanonicalProfileName(string(s.Zones[0].Origin), strings.TrimSuffix(text, ".")+".")]
	}
	return routing.ProfileID(at), found
}

// HostOf returns the host name of a profile, without a trailing dot. It may be a wildcard.
func (s *Service) HostOf(profile routing.ProfileName) string {
	if len(s.Zones) == 0 { // the document is invalid
		return ""
	}
	name, _ := qualify(s.Zones[0].Origin, profile) // the compiler reports invalid names
	return hostText(name)
}

// qualify returns the DNS name of a profile, given the main zone.
func qualify(zone dnswire.Name, profile routing.ProfileName) (dnswire.Name, error) {
	if strings.HasSuffix(string(profile), ".") {
		return dnswire.ParseName(string(profile))
	}
	return zone.Child(string(profile))
}

func hostText(name dnswire.Name) string { return strings.TrimSuffix(string(name), ".") }

// parseHostPattern parses a host name that may start with "*.".
func parseHostPattern(text string) (dnswire.Name, error) {
	if _, err := dnswire.ParseHostName(strings.TrimPrefix(text, "*.")); err != nil {
		return "", err
	}
	return dnswire.ParseName(text)
}

// checkProfileName checks that a profile's name is a valid, unique DNS name.
func (c *profileCompiler) checkProfileName(text string, p *yamldoc.Path) {
	name := c.profileName(text)
	if _, err := parseHostPattern(strings.TrimSuffix(text, ".") + ".x"); text != apexProfile && err != nil {
		c.r.Fail(p, "%s must be a DNS name relative to the zone (shop, *.shop, or @ for the apex), or a full name with a trailing dot; use only letters, digits, hyphens and dots", yamldoc.Quote(text))
	} else if at, taken := c.byName[name]; taken {
		c.r.Fail(p, "%s is already the name of %s; names must be unique", yamldoc.Quote(text), c.origins[at].at)
	} else if c.zone != "" {
		_, err := qualify(c.zone, name)
		c.r.Check(p, err)
	}
}

// IsGenerated reports whether Meridian or the Route 53 importer has named a profile.
func (s *Service) IsGenerated(id routing.ProfileID) bool {
	name := s.Plan.Profiles[id].Name
	return s.Derived[name] || s.DefaultGatewayProfile && string(name) == s.Name ||
		strings.HasPrefix(string(name), "nested-") && !slices.Contains(s.Services, id)
}

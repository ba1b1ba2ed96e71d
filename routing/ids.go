package routing

import (
	"cmp"
	"regexp"
	"strings"
	"unicode"

	"golang.org/x/net/idna"
	"golang.org/x/text/unicode/norm"
)

// ProfileName is a profile's name relative to the zone, in lower case, without
// a trailing dot: "contoso" or "contoso-westus2-01.regional". It is unique in
// a plan.
type ProfileName string

// EndpointName is an endpoint's name, unique in its profile.
type EndpointName string

// LocationName is the ID of a location, such as "westus2". It consists of the letters a to z and
// digits. Unless the service document sets it, ParseLocationName derives it from the display name.
type LocationName string

// ProfileID is a profile's position in Plan.Profiles.
type ProfileID uint32

// EndpointID is an endpoint's index when the endpoints of all profiles are concatenated in plan
// order.
type EndpointID uint32

// LocationID is a location's position in Plan.Locations.
type LocationID uint16

// ParseLocationName derives a location's ID from its name. The ID is safe to use in DNS names. It
// is empty if s has no letter or digit.
//
// If the name contains ASCII letters or digits, the ID consists of only those, in lower case. For
// example, "West US 2" becomes "westus2".
//
// Other names are normalized by fold. If the result is still not ASCII, it is encoded like an
// internationalized domain name (RFC 3492) without the hyphens. For example, "東京" becomes
// "xn1lqs71d".
func ParseLocationName(s string) LocationName {
	if id := asciiAlphanumerics(s); id != "" {
		return LocationName(id)
	}
	folded := fold(s)
	if asciiAlphanumerics(folded) == folded {
		return LocationName(folded)
	}
	// Punycode separates ASCII characters from the rest with a hyphen, but an ID cannot contain
	// hyphens. Convert ASCII to full-width characters so that no separator is needed. This causes
	// no collisions, because fold never returns full-width letters or digits.
	wide := strings.Map(func(r rune) rune {
		if r < unicode.MaxASCII {
			return r + '０' - '0'
		}
		return r
	}, folded)
	encoded, _ := idna.Punycode.ToASCII(wide) // it also encodes what is no valid label, such as a leading mark
	return LocationName(asciiAlphanumerics(encoded))
}

// Valid reports whether n is not empty and contains only the letters a to z and digits.
func (n LocationName) Valid() bool { return n != "" && asciiAlphanumerics(string(n)) == string(n) }

// Label returns the readable form of n. It decodes a Punycode ID to the normalized name, such as
// "東京", and returns other IDs unchanged. The result is accepted wherever a location name is.
func (n LocationName) Label() string {
	encoded, found := strings.CutPrefix(string(n), "xn")
	if !found {
		return string(n)
	}
	name, _ := idna.Punycode.ToUnicode("xn--" + encoded) // unchanged if it cannot be decoded
	if strings.HasPrefix(name, "xn--") || fold(name) == "" || ParseLocationName(name) != n {
		return string(n)
	}
	return name
}

// asciiAlphanumerics returns the letters a to z and digits of s, in lower case.
func asciiAlphanumerics(s string) string {
	out := make([]byte, 0, len(s))
	for i := range len(s) {
		switch c := s[i]; {
		case c >= 'a' && c <= 'z', c >= '0' && c <= '9':
			out = append(out, c)
		case c >= 'A' && c <= 'Z':
			out = append(out, c+'a'-'A')
		}
	}
	return string(out)
}

// fold normalizes a name so that different spellings compare equal. It applies Unicode NFKC,
// converts to lower case, and keeps only letters, digits and combining marks. The result is empty
// if s has no letter or digit.
func fold(s string) string {
	if strings.IndexFunc(s, func(r rune) bool { return r > unicode.MaxASCII }) < 0 {
		return asciiAlphanumerics(s)
	}
	s = norm.NFKC.String(strings.ToLower(strings.ToUpper(norm.NFKC.String(s)))) // ToUpper unifies variants such as σ and ς
	found := false
	s = strings.Map(func(r rune) rune {
		switch {
		case unicode.In(r, unicode.L, unicode.N):
			found = true
			return r
		case unicode.Is(unicode.M, r) && !unicode.Is(unicode.Variation_Selector, r):
			return r
		}
		return -1
	}, s)
	if !found {
		return ""
	}
	return s
}

// LocationNames looks up locations by ID or name, ignoring case, spaces and punctuation. A nil map
// is valid for lookups.
type LocationNames map[string]LocationName

// Add registers a location. If one location's ID equals another's name, the ID takes precedence.
func (n LocationNames) Add(id LocationName, name string) {
	if _, taken := n[nameKey(name)]; !taken {
		n[nameKey(name)] = id
	}
	n[string(id)] = id
}

// Find returns the ID of the location that text refers to. If there is none, it returns
// ParseLocationName(text) and false. That ID may belong to a different location, because names such
// as "大阪 1" and "東京 1" both have the ID "1".
func (n LocationNames) Find(text string) (id LocationName, named bool) {
	if id, named := n[nameKey(text)]; named {
		return id, true
	}
	return ParseLocationName(text), false
}

// nameKey returns the map key for a name. Symbols are kept only if the name has no letters or
// digits.
func nameKey(name string) string {
	return cmp.Or(fold(name), strings.TrimSpace(norm.NFKC.String(name)))
}

// IsProfileName reports whether a token or an access rule may use a text as the name of a profile.
func IsProfileName(text string) bool {
	return len(text) <= 253 && regexp.MustCompile(`^[A-Za-z0-9_@*][A-Za-z0-9_.-]*$`).MatchString(text)
}

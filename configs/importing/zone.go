package importing

// Zone describes the answers of the old DNS provider. Importers fill it from their input and not from
// their translation, so that the document can be verified against it. Names are absolute and in
// lower case.
type Zone struct {
	Origin string
	Sets   []RecordSet

	// WildcardsCoverParents is set if a wildcard also answers for a name that exists only as the parent
	// of other names. Cloudflare does that, contrary to RFC 4592.
	WildcardsCoverParents bool
}

// RecordSet is a part of the Group with the same name and type.
type RecordSet struct {
	Name, Type string
	TTL        uint32
	Values     []string // in zone file syntax
	Alias      string   // the name whose records are answered instead of Values

	Routed          bool   // a routing policy chooses among the sets of the group
	Standby         bool   // answered only if the other sets are unhealthy
	Checked         bool   // has a health check
	EvaluatesTarget bool   // is unhealthy if the target of its alias is
	Area            string // the country or state whose clients get this set, such as DE or US-WA
	Region          string // the cloud region of its servers, if known
}

// Sinkhole returns the unroutable address that replaces 0.0.0.0 or :: in a profile, and "" for any
// other value. Zones use these two to block clients, but an endpoint must have a unicast address.
func Sinkhole(value string) string {
	switch value {
	case "0.0.0.0":
		return "192.0.2.0" // RFC 5737
	case "::":
		return "100::" // RFC 6666
	}
	return ""
}

package route53

import (
	"fmt"
	"strconv"
	"strings"

	"meridian/internal/network/dnswire"
)

// RecordSet is one entry of list-resource-record-sets. Names are absolute, and escapes in names
// and values are octal.
type RecordSet struct {
	Name, Type      string
	TTL             *int
	ResourceRecords []ResourceRecord
	AliasTarget     *AliasTarget

	SetIdentifier        string
	Failover             string
	Region               string
	Weight               *int
	MultiValueAnswer     bool
	GeoLocation          *GeoLocation
	GeoProximityLocation *GeoProximityLocation
	CidrRoutingConfig    *CidrRoutingConfig

	HealthCheckID           string
	TrafficPolicyInstanceID string

	// File and Path say where the record set was read.
	File, Path string `json:"-"`
	// Err is set if a field is unknown or invalid, which makes the group unsupported.
	Err error `json:"-"`
}

// ResourceRecord is one value of a record set.
type ResourceRecord struct{ Value string }

// AliasTarget names the records with which an alias answers.
type AliasTarget struct {
	HostedZoneID, DNSName string
	EvaluateTargetHealth  bool
}

// GeoLocation selects the clients of a geolocation record. The country code * is the default.
type GeoLocation struct{ ContinentCode, CountryCode, SubdivisionCode string }

// GeoProximityLocation is the position of a geoproximity record.
type GeoProximityLocation struct {
	AWSRegion, LocalZoneGroup string
	Coordinates               *struct{ Latitude, Longitude string }
	Bias                      int
}

// CidrRoutingConfig selects the clients of an IP-based record. The location * is the default.
type CidrRoutingConfig struct{ CollectionID, LocationName string }

func parseName(text string) (dnswire.Name, error) {
	return dnswire.ParseName(decimalEscapes(strings.TrimSpace(text)))
}

// decimalEscapes converts the octal escapes of Route 53 to the decimal ones of zone files.
func decimalEscapes(text string) string {
	var out strings.Builder
	for i := 0; i < len(text); i++ {
		out.WriteByte(text[i])
		if text[i] != '\\' || i+1 == len(text) {
			continue
		}
		digits := text[i+1 : min(i+4, len(text))]
		if n, err := strconv.ParseUint(digits, 8, 8); err == nil && len(digits) == 3 {
			fmt.Fprintf(&out, "%03d", n)
			i += 3
		} else {
			i++
			out.WriteByte(text[i])
		}
	}
	return out.String()
}

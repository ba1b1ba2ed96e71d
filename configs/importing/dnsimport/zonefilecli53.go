package dnsimport

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"meridian/configs/importing/route53"
	"meridian/internal/network/dnswire"
)

// routing returns the attributes of cli53's comment, such as `; AWS routing="WEIGHTED" weight=1`.
func (r *fileRecord) routing() string {
	_, attributes, _ := strings.Cut(r.comment, "AWS")
	if !strings.Contains(attributes, "routing=") && !strings.Contains(attributes, "healthCheckId=") {
		return ""
	}
	return strings.TrimSpace(attributes)
}

// usesRoute53 reports whether the record has one of cli53's extensions.
func (r *fileRecord) usesRoute53() bool { return r.class == "AWS" || r.routing() != "" }

// addCLI53 translates the records of a cli53 export like a Route 53 listing.
// Such an export has only the IDs of health checks, and cannot express geoproximity or IP-based routing.
func (b *Builder) addCLI53(records []*fileRecord) {
	p := cli53Parser{attribute: regexp.MustCompile(`^(\w+)=("(?:\\.|[^"\\])*"|[^\s"]+)\s*`), escape: regexp.MustCompile(`\\(\d{3}|.)`)}
	var sets []route53.RecordSet
	index := map[[3]string]int{}
	differences := map[[2]string]string{} // by name and type
	for _, r := range records {
		if r.difference != "" {
			differences[[2]string{string(r.owner), r.rrtype}] = r.difference
		}
		set := p.recordSet(r)
		key := [3]string{set.Name, set.Type, r.routing()}
		i, known := index[key]
		if !known || set.AliasTarget != nil || sets[i].AliasTarget != nil {
			index[key], sets = len(sets), append(sets, set)
			continue
		}
		sets[i].ResourceRecords = append(sets[i].ResourceRecords, set.ResourceRecords...)
		sets[i].Err = cmp.Or(sets[i].Err, set.Err)
		if *set.TTL != *sets[i].TTL {
			b.Changed = append(b.Changed, r.note(fmt.Sprintf("the record gets the TTL of the first in its set, %d seconds", *sets[i].TTL)))
		}
	}
	b.addRoute53(&route53.Listing{Sets: sets})
	for _, g := range b.groups {
		if difference := differences[[2]string{g.Name, g.Type}]; difference != "" && !g.unsupported() {
			g.Approximate("%s", difference)
		}
	}
}

// cli53Parser converts records to Route 53 record sets.
type cli53Parser struct{ attribute, escape *regexp.Regexp }

func (p cli53Parser) recordSet(r *fileRecord) route53.RecordSet {
	set := route53.RecordSet{Name: p.octal(string(r.owner)), Type: r.rrtype, File: r.file, Path: r.path, TTL: new(int(r.ttl))}
	if r.class == "AWS" {
		set.Err = p.readAlias(&set, r)
	} else {
		data, err := r.data()
		set.ResourceRecords, set.Err = []route53.ResourceRecord{{Value: p.octal(data)}}, err
	}
	set.Err = cmp.Or(set.Err, p.readRouting(&set, r.routing()))
	return set
}

// octal converts the decimal escapes of a zone file to the octal ones of Route 53.
func (p cli53Parser) octal(text string) string {
	return p.escape.ReplaceAllStringFunc(text, func(escape string) string {
		if value, err := strconv.Atoi(escape[1:]); err == nil {
			return fmt.Sprintf(`\%03o`, value)
		}
		return escape
	})
}

func (p cli53Parser) readAlias(set *route53.RecordSet, r *fileRecord) error {
	if len(r.fields) > 0 {
		rrtype, err := dnswire.ParseType(strings.ToUpper(r.fields[0]))
		if err != nil {
			return errors.New("the syntax of older cli53 versions is not supported; use `meridian import route53`")
		}
		set.Type = dnswire.TypeName(rrtype)
	}
	if r.rrtype != "ALIAS" || len(r.fields) != 4 || r.fields[3] != "true" && r.fields[3] != "false" {
		return errors.New("expected AWS ALIAS, followed by a type, a target, a hosted zone ID, and true or false")
	}
	target, err := r.origin.Resolve(dialect{aws: true}.unescape(r.fields[1]))
	set.TTL, set.AliasTarget = nil, &route53.AliasTarget{DNSName: p.octal(string(target)), HostedZoneID: r.fields[2], EvaluateTargetHealth: r.fields[3] == "true"}
	return err
}

// readRouting sets the routing policy and the health check from the attributes of a comment.
func (p cli53Parser) readRouting(set *route53.RecordSet, text string) error {
	var policy, weight string
	var geo route53.GeoLocation
	attributes := map[string]*string{
		"routing": &policy, "identifier": &set.SetIdentifier, "healthCheckId": &set.HealthCheckID,
		"failover": &set.Failover, "region": &set.Region, "weight": &weight,
		"continentCode": &geo.ContinentCode, "countryCode": &geo.CountryCode, "subdivisionCode": &geo.SubdivisionCode,
	}
	for text != "" {
		m := p.attribute.FindStringSubmatch(text)
		if m == nil || attributes[m[1]] == nil {
			return fmt.Errorf("unknown or incomplete routing attribute %.60q", text)
		}
		*attributes[m[1]] = p.escape.ReplaceAllString(strings.TrimSuffix(strings.TrimPrefix(m[2], `"`), `"`), "$1")
		text = text[len(m[0]):]
	}
	if n, err := strconv.Atoi(weight); err == nil {
		set.Weight = &n
	}
	if geo != (route53.GeoLocation{}) {
		set.GeoLocation = &geo
	}
	set.MultiValueAnswer = policy == "MULTIVALUE"
	complete := map[string]bool{
		"": true, "MULTIVALUE": true, "FAILOVER": set.Failover != "", "LATENCY": set.Region != "",
		"WEIGHTED": set.Weight != nil, "GEOLOCATION": set.GeoLocation != nil,
	}
	if !complete[policy] {
		return fmt.Errorf("the routing policy %.60q is unknown, or its attributes are missing", policy)
	}
	return nil
}

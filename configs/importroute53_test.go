package configs_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"meridian/configs"
	"meridian/configs/importing"
	"meridian/configs/importing/dnsimport"
)

const route53SOA = `{"Name":"gtm.test.","Type":"SOA","TTL":900,"ResourceRecords":[{"Value":"ns.example.net. admin.example.net. 1 7200 900 1209600 86400"}]}`

func importRoute53(files ...string) *importing.Result {
	var sources []importing.Source
	for _, text := range files {
		sources = append(sources, importing.Source{Name: "in.json", Data: []byte(text)})
	}
	return dnsimport.Route53(sources, dnsimport.Options{Check: configs.JudgeImport(configs.Options{})})
}

func route53Record(name, rrtype, value, more string) string {
	return fmt.Sprintf(`{"Name":"%s.gtm.test.","Type":%q,"TTL":60,"ResourceRecords":[{"Value":%q}]%s}`, name, rrtype, value, more)
}

func route53Alias(name, target, more string) string {
	return fmt.Sprintf(`{"Name":"%s.gtm.test.","Type":"A","AliasTarget":{"DNSName":%q,"EvaluateTargetHealth":true}%s}`, name, target, more)
}

func TestRoute53Report(t *testing.T) {
	const primary, secondary = `,"SetIdentifier":"p","Failover":"PRIMARY"`, `,"SetIdentifier":"s","Failover":"SECONDARY"`
	const exact, approximated, unsupported = importing.Exact, importing.Approximated, importing.Unsupported
	a := func(more string) string { return route53Record("a", "A", "192.0.2.1", more) }
	pair := a(primary+`,"HealthCheckId":"c"`) + a(secondary)
	checked := func(config string) string {
		return pair + `{"Id":"c","HealthCheckConfig":{"IPAddress":"192.0.2.9",` + config + `}}`
	}
	cidr := func(name, collection string) string {
		return route53Record(name, "A", "192.0.2.1", `,"SetIdentifier":"x","CidrRoutingConfig":{"LocationName":"x","CollectionId":"`+collection+`"}`)
	}
	const blocks = `"CidrBlocks":[{"CidrBlock":"255.0.0.0/8","LocationName":"x"}]}`
	for _, tc := range []struct {
		input    string
		status   importing.Status // of the first group
		complete bool
		want     string // in its reasons or in the document
	}{
		{route53Record(`\\052`, "TXT", `"\101\351\\101"`, ""), exact, true, `* 60 TXT \"A\\233\\\\101\"`},
		{a("") + a(""), exact, true, "a 60 A 192.0.2.1"},
		{a("") + route53Record("a", "A", "192.0.2.2", ""), unsupported, false, "different contents"},
		{checked(`"Type":"HTTPS"`), exact, true, `"intervalInSeconds":30,"timeoutInSeconds":6,"toleratedNumberOfFailures":2,"rise":3`},
		{checked(`"Type":"TCP","Port":25`), exact, true, `"protocol":"TCP","host":"192.0.2.9","port":25`},
		{checked(`"Type":"HTTP","Disabled":true,"Inverted":true`), approximated, true, `"endpointStatus":"Disabled"`},
		{checked(`"Type":"HTTP","Inverted":true`), approximated, false, "inverted"},
		{checked(`"Type":"HTTP","Future":1`), approximated, false, "Future"},
		{checked(`"Type":"CLOUDWATCH_METRIC"`), approximated, false, "CLOUDWATCH_METRIC"},
		{checked(`"Type":"RECOVERY_CONTROL"`), approximated, false, "RECOVERY_CONTROL"},
		{checked(`"Type":"CALCULATED","HealthThreshold":1,"ChildHealthChecks":["c","c"]`), approximated, false, "CALCULATED"},
		{pair, approximated, false, "list-health-checks"},
		{route53Record("a", "TXT", `"x"`, `,"HealthCheckId":"c"`), approximated, false, `health check "c"`},
		{route53Record("a", "TXT", `"x"`, primary) + route53Record("a", "TXT", `"y"`, secondary), unsupported, false, "failover"},
		{a(`,"AZAffinity":{}`), unsupported, false, "AZAffinity"},
		{a(`,"GeoLocation":{"CountryCode":"DE","City":"Bonn"}`), unsupported, false, "City"},
		{a(`,"SetIdentifier":"x"`), unsupported, false, "no known routing policy"},
		{a(`,"TrafficPolicyInstanceId":"x"`), unsupported, false, "traffic policy"},
		{a(`,"Region":"xx-west-9"`), unsupported, false, "xx-west-9"},
		{a(primary) + a(`,"Weight":1`), unsupported, false, "more than one"},
		{cidr("a", "1"), unsupported, false, "list-cidr-blocks"},
		{cidr("a", "1") + cidr("b", "2") + "{" + blocks, unsupported, false, "CollectionId"},
		{cidr("a", "1") + cidr("b", "2") + `{"CollectionId":"1",` + blocks, exact, false, "255.255.255.255"},
		{route53Record("w", "CNAME", "A.gtm.test.", primary) + checked(`"Type":"HTTP"`), approximated, true, `"all-unhealthy"`},
		{route53Record("w", "CNAME", "b.gtm.test", primary) + route53Record("w", "CNAME", "x.test", secondary) + route53Alias("b", "lb.test", ""), approximated, true, `"profile":"b"`},
		{route53Record("w", "CNAME", "w.gtm.test", primary), unsupported, false, "w.gtm.test"},
		{route53Alias("a", "a.gtm.test.", ""), unsupported, false, "loop"},
		{route53Alias("a", "b.gtm.test.", ""), unsupported, false, "no A record"},
		{route53Alias("b", "A.gtm.test ", "") + a(""), exact, true, "b 60 A 192.0.2.1"},
		{route53Alias("a", "x.us-east-1.elb.amazonaws.com.", primary) + a(secondary), approximated, false, "EvaluateTargetHealth"},
		{route53Alias("a", "b.gtm.test", primary) + a(secondary) + route53Alias("b", "x.elb.eu-west-1.amazonaws.com", ""), approximated, false, `"profile":"b","location":"eu-west-1"`},
	} {
		r := importRoute53(tc.input, route53SOA)
		if r.Document == nil {
			t.Fatalf("%s: %v", tc.input, r.Refused)
		}
		g := r.Groups[0]
		if got := fmt.Sprint(g.Reasons, string(r.Document)); g.Status != tc.status || r.Complete() != tc.complete || !strings.Contains(got, tc.want) {
			t.Errorf("%s:\ngot %s, complete %v, %s\nwant %s, %v, %s", tc.input, g.Status, r.Complete(), got, tc.status, tc.complete, tc.want)
		}
	}
}

func TestRoute53Files(t *testing.T) {
	array := "[\n" + route53SOA + ",\n" + route53Record("a", "A", "192.0.2.1", "") + "\n]"
	whole := `{"IsTruncated":false,"NextToken":null,"ResourceRecordSets":` + array + "}"
	want, windows := importRoute53(whole), strings.ReplaceAll(whole, "\n", "\r\n")
	for _, text := range []string{array, windows} {
		if got := importRoute53("[]", text); !got.Complete() || !cmp.Equal(got.Document, want.Document) {
			t.Errorf("%q: got %s %v, want %s", text, got.Document, got.Refused, want.Document)
		}
	}
	refused := []string{
		strings.Replace(whole, "false", "true", 1), strings.Replace(whole, "null", `"x"`, 1), `{"HealthChecks":[],"NextMarker":"x"}`,
		strings.ReplaceAll(whole, "gtm", "other"), `["a.gtm.test."]`, "null", `{"HostedZones":[]}`,
	}
	for i := range whole {
		refused = append(refused, whole[:i])
	}
	for _, text := range refused {
		if got := importRoute53(whole, text); got.Document != nil || len(got.Refused) != 1 {
			t.Errorf("%q: got %s %v, want only a refusal", text, got.Document, got.Refused)
		}
	}
}

func FuzzRoute53(f *testing.F) {
	f.Add(route53Record("a", "A", "192.0.2.1", `,"GeoLocation":{"ContinentCode":"AS"},"HealthCheckId":"c"`) +
		route53Alias("b", "a.gtm.test.", `,"Weight":0`) + `{"Id":"c","HealthCheckConfig":{"Type":"HTTP","IPAddress":"192.0.2.9"}}`)
	f.Fuzz(func(t *testing.T, text string) {
		if r := importRoute53(text); r.Document == nil && len(r.Refused) == 0 {
			t.Error("got neither a document nor a reason")
		}
	})
}

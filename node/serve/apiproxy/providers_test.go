package apiproxy

import (
	"slices"
	"testing"

	"meridian/gateway/policy/jwt"
)

func TestReportedOutages(t *testing.T) {
	planned := slices.Repeat([]jwt.Outage{{Planned: true, HasKeys: true}}, 2*maxProviderProblems)
	computed := slices.Repeat([]jwt.Outage{{HasKeys: true}}, 2*maxProviderProblems)
	got, omitted := reportedOutages(slices.Concat(planned, computed, []jwt.Outage{{URL: "without keys"}}))
	if len(got) != 3*maxProviderProblems || omitted != maxProviderProblems+1 || got[len(planned)].URL != "without keys" {
		t.Errorf("got %+v and %d omitted, want all planned providers and then the one without keys", got, omitted)
	}
}

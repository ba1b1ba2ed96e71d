package configs_test

import (
	"strings"
	"testing"
)

func backendWith(keys string) string {
	return head + "backends: [{name: a, url: 'http://10.0.0.5', " + keys + "}]\n"
}

// Older nodes reject unknown keys, so both spellings must give the same plan.
func TestRegionIsStoredAsAzureRegion(t *testing.T) {
	want := mustCompile(t, backendWith("azureRegion: West US 2"))
	for _, keys := range []string{"region: West US 2", "region: West US 2, azureRegion: westus2"} {
		if got := mustCompile(t, backendWith(keys)); got.Hash != want.Hash || got.Backends[0].Region != "westus2" {
			t.Errorf("%s: got hash %s and region %q, want %s and westus2", keys, got.Hash, got.Backends[0].Region, want.Hash)
		}
	}
	_, err := compileText(t, backendWith("region: West US 2, azureRegion: West Europe"))
	if got := problemAt(t, err, "backends[0].azureRegion"); !strings.Contains(got, "conflicts with region") {
		t.Errorf("got %q, want a conflict", got)
	}
}

func TestRegionsOfOtherClouds(t *testing.T) {
	for _, c := range []struct{ region, locations, warning string }{
		{region: "eu-west-1"},
		{region: "europe-west4"},
		{region: "aws us-east-1"},
		{region: "us-east-1", locations: "locations: [{name: us-east-1, sku: {capacity: 1}}]"},
		{region: "us-east-1", warning: "put aws or gcp in front"},
		{region: "Atlantis", warning: "neither a location"},
	} {
		got := mustCompile(t, backendWith("region: "+c.region)+c.locations).Warnings
		if c.warning == "" && len(got) > 0 || c.warning != "" && (len(got) != 1 || got[0].Path != "backends[0].region" || !strings.Contains(got[0].Message, c.warning)) {
			t.Errorf("%s: got warnings %v, want %q", c.region, got, c.warning)
		}
	}
}

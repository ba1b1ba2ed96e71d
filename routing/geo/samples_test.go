package geo

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"meridian/routing"
)

func samplePlaces() routing.LocationNames {
	names := routing.LocationNames{}
	for _, name := range []string{"West Europe", "West US 2", "東京"} {
		names.Add(routing.ParseLocationName(name), name)
	}
	return names
}

func readSamples(data string) (samples, warnings []string, err error) {
	warnings, err = ParseSamples("s.csv", []byte(data), samplePlaces(), func(s Sample) {
		samples = append(samples, fmt.Sprint(s.Client.Client(), " ", s.Location, " ", s.Ms))
	})
	return samples, warnings, err
}

func TestParseSamples(t *testing.T) {
	want := []string{"198.51.100.0/24 westeurope 12.5", "198.51.100.0/24 westeurope 14", "DE westus2 150"}
	for name, data := range map[string]string{
		"addresses":     "198.51.100.7,westeurope,12.5\n198.51.100.200,westeurope,14\nDE,westus2,150",
		"repeated rows": "client,location,ms\n198.51.100.0/24,West Europe,12.5\n198.51.100.0/24,West Europe,14\nde,west-us-2,150 ms\n",
		"a spreadsheet": "Samples;;\r\nms;client;location\r\n12,5;198.51.100.7;West Europe\r\n# a comment\r\n14;::ffff:198.51.100.8;westeurope\r\n150;DE;westus2\r\n",
	} {
		got, _, err := readSamples(data)
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %q, %v, want %q", name, got, err, want)
		}
	}
	if _, warnings, err := readSamples("DE,westus2,150\n#N/A,westus2,3\n"); err != nil || len(warnings) != 1 || !strings.HasPrefix(warnings[0], "s.csv:2:1: ") {
		t.Errorf("ignored row: got %q, %v, want one warning with its position", warnings, err)
	}
}

func TestParseSamplesErrors(t *testing.T) {
	for data, want := range map[string]string{
		"DE,westus2,1\n198.51.100,westus2,5":         `s.csv:2:1: client "198.51.100": must be an address`,
		"UK,westus2,5":                               `s.csv:1:1: geographic code "UK": the code of the United Kingdom is GB`,
		"DE,Atlantis,5":                              `s.csv:1:4: location "Atlantis": must be one of westeurope, westus2, `,
		"DE,westus2,0":                               `s.csv:1:12: round-trip time "0"`,
		"DE,westus2,6001":                            `at most 6000`,
		"198.51.100.7,westus2,5\nclient,location,ms": `s.csv:2:`, // the first row is not skipped as a title
		"DE,westus2,NaN":                             `s.csv:1:12: round-trip time "NaN"`,
		"DE,westus2,5\nDE,westus2":                   `s.csv:2:`,
		"client,location,ms\n# nothing\n":            `s.csv: no samples found`,
		strings.Repeat("x", 10_000) + ",westus2,5":   `s.csv:1:1: client "xxx`,
		strings.Repeat("DE,Atlantis,5\n", 1000):      `the rest of the file was not read`,
	} {
		if _, _, err := readSamples(data); err == nil || !strings.Contains(err.Error(), want) || len(err.Error()) > 8000 {
			t.Errorf("%.40q: got %.300v, want a short error with %s", data, err, want)
		}
	}
}

func TestParseClient(t *testing.T) {
	for text, want := range map[string]string{
		"198.51.100.7": "198.51.100.0/24", "198.51.100.7/24": "198.51.100.0/24", "198.51.100.128/25": "198.51.100.0/24",
		"198.51.0.0/16": "198.51.0.0/16", "::ffff:198.51.0.0/112": "198.51.0.0/16",
		"2001:db8:1:2::1": "2001:db8:1::/48", "2001:db8:1:200::/56": "2001:db8:1::/48", "2001:db8::/32": "2001:db8::/32",
		"us-wa": "US-WA", "GEO-EU": "GEO-EU",
		"": "", "Germany": "", "198.51.100.0/33": "", "::ffff:0:0/90": "",
	} {
		if got, err := ParseClient(text); got.Client() != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v, want %q", text, got.Client(), err, want)
		}
	}
}

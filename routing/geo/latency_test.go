package geo

import (
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"meridian/routing"
)

func mustParseLatency(t testing.TB, data string) *LatencyTable {
	t.Helper()
	table, err := ParseLatency("latency.csv", []byte(data), nil)
	if err != nil {
		t.Fatal(err)
	}
	return table
}

func TestParseLatency(t *testing.T) {
	got := mustParseLatency(t, `client,location,ms
# measured in November
DE, West Europe ,12.5
US-WA,westus2,8   # near
198.51.100.0/24,West US 2,30

2001:db8::/32,westeurope,60000
`)
	want := &LatencyTable{
		codes:    map[routing.GeoCode]times{"DE": {"westeurope": 12.5}, "US-WA": {"westus2": 8}},
		networks: map[netip.Prefix]times{prefix("198.51.100.0/24"): {"westus2": 30}, prefix("2001:db8::/32"): {"westeurope": 60000}},
	}
	if diff := cmp.Diff(want.codes, got.codes); diff != "" {
		t.Errorf("codes (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(want.networks, got.networks, cmpopts.EquateComparable(netip.Prefix{})); diff != "" {
		t.Errorf("networks (-want +got):\n%s", diff)
	}
	mentions := []Mention{{"westeurope", "West Europe", 3, 5}, {"westus2", "westus2", 4, 7}}
	if diff := cmp.Diff(mentions, got.Mentions()); diff != "" {
		t.Errorf("locations (-want +got):\n%s", diff)
	}
}

// TestParseLatencySpreadsheets parses one table in each format that spreadsheets export.
func TestParseLatencySpreadsheets(t *testing.T) {
	want := mustParseLatency(t, "DE,West Europe,12.5\nUS,westus2,8")
	for name, data := range map[string]string{
		"quotes":                     "\"client\",\"location\",\"ms\"\r\n\"DE\",\"West Europe\",\"12.5\"\r\n\"US\", \"westus2\",8\r\n",
		"semicolons":                 "client;location;ms\nDE;West Europe;12,5\nUS;westus2;8\n",
		"tabs":                       "client\tlocation\tms\nDE\tWest Europe\t12.5\nUS\twestus2\t8\n",
		"a line for the mark":        "sep=;\nclient;location;ms\nDE;West Europe;12,5\nUS;westus2;8\n",
		"another order":              "ms,note,location,client\n12.5,\"near, by\",West Europe,DE\n8,,westus2,US\n",
		"a header in a comment":      "# ms,location,client\n12.5,West Europe,DE\n8,westus2,US\n",
		"header in capitals":         "CLIENT, Location ,MS\nDE,West Europe,12.5\nUS,westus2,8\n",
		"empty last rows":            "DE,West Europe,12.5\nUS,westus2,8\n,,\n  \n",
		"empty columns":              "DE,West Europe,12.5,,\nUS,westus2,8,,\n",
		"codes in lower case":        "de,West Europe,12.5\nus,westus2,8\n",
		"line ends of old Macs":      "client,location,ms\rDE,West Europe,12.5\rUS,westus2,8\r",
		"more columns in a comment":  "Title\n# client,note,location,ms\nDE,x,West Europe,12.5\nUS,,westus2,8\n",
		"a moved comment mark":       "ms,location,# client\n12.5,West Europe,DE\n8,westus2,US\n",
		"a comment is not a header":  "# client,location,ms,in November\nDE,West Europe,12.5\n# ms,location,client\nUS,westus2,8\n",
		"a title":                    "Latency in December,,\nLocation,all,\n\nclient,location,ms\nDE,West Europe,12.5\nUS,westus2,8\n",
		"a title and semicolons":     "Latency, by country, in ms\nclient;location;ms (avg)\nDE;West Europe;12,5 ms\nUS;westus2;8\n",
		"full-width characters":      "client,location,ms\nＤＥ,West\u00a0Europe,１２．５\nUS,ｗｅｓｔｕｓ２,\u00a08\n",
		"an error in another column": "client,p95,location,ms\nDE,#N/A,West Europe,12.5\nUS,9,westus2,8\n",
		"comments":                   "# client;location\nDE,West Europe,12.5 # \"by hand\", once\nUS,westus2,8#\n",
	} {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(want.codes, mustParseLatency(t, data).codes); diff != "" {
				t.Errorf("codes (-want +got):\n%s", diff)
			}
		})
	}
}

func TestParseLatencyErrors(t *testing.T) {
	tests := []struct{ name, data, want string }{
		{"two columns", "DE,westeurope", "f:1:1: 2 columns: must be 3"},
		{"four columns", "DE,westeurope,1,2", "f:1:1: 4 columns: must be 3"},
		{"no location", "DE, - ,1", `f:1:5: location "-": must contain a letter`},
		{"time is text", "\nDE,westeurope,fast", `f:2:15: round-trip time "fast": must be a number of milliseconds, above 0 and at most 60000`},
		{"time is zero", "DE,westeurope,0", `"0": must be a number of milliseconds, above 0`},
		{"time is negative", "DE,westeurope,-1", `"-1": must be a number of milliseconds, above 0`},
		{"time is too long", "DE,westeurope,60001", `at most 60000`},
		{"time is not a number", "DE,westeurope,NaN", `"NaN": must be a number of milliseconds`},
		{"time is infinite", "DE,westeurope,Inf", `"Inf": must be a number of milliseconds`},
		{"an unknown code", "dx,westeurope,1", `geographic code "DX"`},
		{"a comma that may mean thousands", "DE;westeurope;1,234", `f:1:15: round-trip time "1,234": a comma before three digits`},
		{"a header without a column", "client,place,ms\nDE,westeurope,1", `f:1:1: columns "client, place, ms": the header must have client, location and ms`},
		{"a quote without end", "DE,\"West Europe,1\n", `f:1:`},
		{"an error value", "DE,westeurope,#DIV/0!", `f:1:15: "#DIV/0!" is a spreadsheet error value`},
		{"a narrow column", "DE,westeurope,####", "too narrow"},
		{"two candidates", "client,location,ms (min),ms (avg)\nDE,westeurope,1,2", `"ms (min)" (column 3), "ms (avg)" (column 4)`},
		{"a title without a header", "December,,\nDE,westeurope,1", "a title must be followed by a header"},
		{"a typographic hyphen", "US\u2011WA,westeurope,1", `"US\u2011WA"`},
		{"full-width commas", "DE,westeurope,1\nFR，westeurope，1", `the row is "FR\uff0cwesteurope\uff0c1"`},
		{"a code page", "DE,M\xfcnchen,1", "f:1:4: not UTF-8"},
		{"code of the United Kingdom", "  UK,westeurope,1", "f:1:3: client: must be a network (198.51.100.0/24) or a geographic code"},
		{"address without length", "198.51.100.1,westeurope,1", "must be a network (198.51.100.0/24) or a geographic code"},
		{"prefix is not masked", "198.51.100.1/24,westeurope,1", "has host bits set; use 198.51.100.0/24"},
		{"prefix is too long", "198.51.100.0/33,westeurope,1", `client "198.51.100.0/33"`},
		{"prefix is IPv4-mapped", "::ffff:198.51.100.0/120,westeurope,1", "must be written as an IPv4 prefix"},
		{"twice", "DE,westeurope,1\nDE,West Europe,2", `f:2:1: client "DE" already has a round-trip time to westeurope`},
		{"network twice", "10.0.0.0/8,westeurope,1\n10.0.0.0/8,westeurope,1", "f:2:1: client"},
		{"column names further down", "DE,westeurope,1\nclient,location,ms", "f:2:"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			_, err := ParseLatency("f", []byte(tt.data), nil)
			if err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("got %v, want an error with %q", err, tt.want)
			}
		})
	}
	_, err := ParseLatency("f", []byte("xx,x,1\nDE,x,0\n"), nil)
	if err == nil || !strings.Contains(err.Error(), "f:1:") || !strings.Contains(err.Error(), "f:2:") {
		t.Errorf("got %v, want both faults at once", err)
	}
	_, err = ParseLatency("f", []byte(strings.Repeat("?\n", 1000)), nil)
	if got := strings.Count(err.Error(), "\n") + 1; got != maxLatencyErrors+1 {
		t.Errorf("got %d lines of errors, want %d", got, maxLatencyErrors+1)
	}
}

// TestParseLatencyWarnings checks tables that stored plans may contain: they are
// accepted, but not silently.
func TestParseLatencyWarnings(t *testing.T) {
	for data, want := range map[string]string{
		"": "has no rows", "client,location,ms\n": "has no rows",
		"client,location,ms,ms\nDE,westeurope,1,2": `using "ms" (column 3) and ignoring "ms" (column 4)`,
		"DE,westeurope,1\n#N/A,westeurope,2":       `line 2, column 1: "#N/A" is a spreadsheet error value`,
		"DE;westeurope;1.234":                      "is read as 1.234 ms",
	} {
		if got := mustParseLatency(t, data).Warnings(); len(got) != 1 || !strings.Contains(got[0].Error(), want) {
			t.Errorf("%q: got %v, want one warning with %q", data, got, want)
		}
	}
}

func TestParseLatencyLimits(t *testing.T) {
	if _, err := ParseLatency("f", make([]byte, maxLatencyBytes+1), nil); err == nil || !strings.Contains(err.Error(), "may have at most") {
		t.Errorf("size: got %v", err)
	}
}

// worldPlaces returns three distant places and one without coordinates.
func worldPlaces() []Place {
	var places []Place
	for _, name := range []string{"West US 2", "West Europe", "Japan East"} {
		at, _ := RegionOf(name)
		places = append(places, Place{routing.ParseLocationName(name), &at})
	}
	return append(places, Place{Name: "nowhere"})
}

func TestRankOfCountries(t *testing.T) {
	overrides, err := overrideLayer([]Override{
		{Prefix: prefix("10.0.0.0/16"), Geo: "DE"},
		{Prefix: prefix("10.1.0.0/16"), Geo: "US-CA"},
		{Prefix: prefix("10.2.0.0/16"), Geo: "KR"},
		{Prefix: prefix("10.3.0.0/16"), Geo: "GEO-EU"},
	}, 0)
	if err != nil {
		t.Fatal(err)
	}
	f := fold([]string{""}, nil, overrides)
	const us, eu, jp, nowhere = 0, 1, 2, 3
	tests := []struct {
		name, latency, address string
		want                   []routing.LocationID
	}{
		{"by distance, Germany", "", "10.0.0.1", []routing.LocationID{eu, us, jp}},
		{"by distance, California", "", "10.1.0.1", []routing.LocationID{us, jp, eu}},
		{"by distance, Korea", "", "10.2.0.1", []routing.LocationID{jp, us, eu}},
		{"a grouping has no point", "", "10.3.0.1", nil},
		{"private address", "", "192.168.0.1", nil},
		{"a measured time beats the distance", "DE,japaneast,5\nDE,westeurope,20", "10.0.0.1", []routing.LocationID{jp, eu, us}},
		{"a time for a network beats that of its country", "DE,westeurope,20\nDE,japaneast,5\n10.0.0.0/16,japaneast,300", "10.0.0.1", []routing.LocationID{eu, us, jp}},
		{"the longest network wins", "10.0.0.0/16,japaneast,1\n10.0.0.0/24,japaneast,900\n10.0.0.0/24,westeurope,1", "10.0.0.1", []routing.LocationID{eu, us, jp}},
		{"a shorter network fills in", "10.0.0.0/16,japaneast,1\n10.0.0.0/24,westeurope,2", "10.0.0.1", []routing.LocationID{jp, eu, us}},
		{"a state's time beats its country's", "US,japaneast,1\nUS-CA,japaneast,500\nUS-CA,westus2,40", "10.1.0.1", []routing.LocationID{us, eu, jp}},
		{"times of a grouping reach its countries", "GEO-AS,westeurope,1\nGEO-AS,japaneast,50", "10.2.0.1", []routing.LocationID{eu, jp, us}},
		{"a place without coordinates counts once measured", "DE,nowhere,1\nDE,westeurope,12", "10.0.0.1", []routing.LocationID{nowhere, eu, us, jp}},
		{"a grouping with times only ranks what was measured", "GEO-EU,westeurope,9\nGEO-EU,nowhere,8", "10.3.0.1", []routing.LocationID{nowhere, eu}},
		{"times to the world rank unknown clients", "WORLD,japaneast,9", "192.168.0.1", []routing.LocationID{jp}},
		{"times for a private network", "192.168.0.0/16,japaneast,9", "192.168.0.1", []routing.LocationID{jp}},
		{"one time alone says how slow the client is, not how far Europe", "DE,westeurope,250", "10.0.0.1", []routing.LocationID{eu, us, jp}},
		{"two times tell", "DE,westeurope,250\nDE,japaneast,150", "10.0.0.1", []routing.LocationID{jp, eu, us}},
		{"unknown locations are left out", "DE,elsewhere,1", "10.0.0.1", []routing.LocationID{eu, us, jp}},
		{"6to4 of a measured network", "10.0.0.0/16,japaneast,1\n10.0.0.0/16,westeurope,9", "2002:a00:1::1", []routing.LocationID{jp, eu, us}},
		{"a network inside of 6to4", "10.0.0.0/16,japaneast,1\n2002:a00:1::/48,japaneast,999\n2002:a00:1::/48,westeurope,9", "2002:a00:1::1", []routing.LocationID{eu, us, jp}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			latency := indexLatency(mustParseLatency(t, tt.latency), worldPlaces())
			blocks, group, err := f.table(worldPlaces(), latency, nil, limits{maxPoints, routing.MaxClasses})
			if err != nil {
				t.Fatal(err)
			}
			got := group.info[blockClass(slices.Collect(blocks), addr(tt.address))].Rank
			if !slices.Equal(got, tt.want) {
				t.Errorf("got %v, want %v", got, tt.want)
			}
		})
	}
}

// TestDistanceModel checks the offset and slope of the model.
func TestDistanceModel(t *testing.T) {
	a, b := Coordinates{0, 0}, Coordinates{0, 0.5659} // 62.93 km apart
	r := newRanker([]Place{{"near", &b}, {"measured", nil}})
	for ms, want := range map[float64]routing.LocationID{9.4: 1, 9.6: 0} {
		if got, _ := r.rank(a, true, []measurement{{1, ms}}); got[0] != want {
			t.Errorf("near has 9.5 ms, the other %v: got %d first, want %d (km %.2f)", ms, got[0], want, a.distanceKm(b))
		}
	}
	if km := a.distanceKm(b); math.Abs(km-modelKmPerMs) > 0.1 {
		t.Errorf("got %v km", km)
	}
}

// TestRankTies checks that places with the same expected time are tied.
func TestRankTies(t *testing.T) {
	region := func(name string) *Coordinates {
		at, ok := RegionOf(name)
		if !ok {
			t.Fatalf("no region %q", name)
		}
		return &at
	}
	tokyo, aws, paris, sydney := region("japaneast"), region("ap-northeast-1"), region("eu-west-3"), region("australiaeast")
	tests := []struct {
		name     string
		places   []*Coordinates
		measured []measurement
		want     string // ranking and ties
	}{
		{"one point", []*Coordinates{tokyo, tokyo, tokyo}, nil, "[0 1 2] [1 2]"},
		{"two providers in one city", []*Coordinates{paris, aws, sydney, tokyo}, nil, "[1 3 2 0] [1]"},
		{"other cities", []*Coordinates{paris, sydney, tokyo}, nil, "[2 1 0] []"},
		{"the same measured time", []*Coordinates{paris, sydney, nil}, []measurement{{0, 20}, {1, 20}, {2, 30}}, "[0 1 2] [1]"},
		{"one city, measured times that differ", []*Coordinates{tokyo, aws}, []measurement{{0, 21}, {1, 20}}, "[1 0] []"},
		{"one city, one of the two measured", []*Coordinates{tokyo, aws, paris}, []measurement{{1, 31.7}}, "[0 1 2] [1]"},
	}
	for _, tt := range tests {
		var places []Place
		for _, at := range tt.places {
			places = append(places, Place{Coordinates: at})
		}
		ranking, ties := newRanker(places).rank(Coordinates{37.5, 127}, true, tt.measured) // from Seoul
		if got := fmt.Sprint(ranking, ties); got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
}

// FuzzParseLatency checks that parsing never panics, that errors have a line number, and that
// accepted input builds a client table.
func FuzzParseLatency(f *testing.F) {
	f.Add("client,location,ms\nDE,westeurope,12\n10.0.0.0/8,westus2,3\n2001:db8::/32,japaneast,9 # x\n")
	f.Add("0.0.0.0/0,westeurope,1\n::/0,westeurope,1\n2002::/16,westeurope,2\nWORLD,westeurope,4")
	f.Add("DE,westeurope,1e999\n,,\n\x00,\xff,9")
	places := worldPlaces()
	f.Fuzz(func(t *testing.T, data string) {
		table, err := ParseLatency("f", []byte(data), nil)
		if err != nil {
			for line := range strings.SplitSeq(err.Error(), "\n") {
				if !strings.HasPrefix(line, "f:") {
					t.Fatalf("got %q, want f:line", line)
				}
			}
			return
		}
		empty := &mergedLayers{facts: []fact{{}}}
		blocks, group, err := empty.table(places, indexLatency(table, places), nil, limits{maxPoints, routing.MaxClasses})
		if err != nil {
			t.Fatal(err)
		}
		checkBlocks(t, slices.Collect(blocks))
		if _, err := routing.NewClientTable(blocks, group.info); err != nil {
			t.Fatal(err)
		}
	})
}

func ExampleParseLatency() {
	_, err := ParseLatency("latency.csv", []byte("DE,West Europe,12\nUK,West Europe,0\n"), nil)
	fmt.Println(err)
	// Output:
	// latency.csv:2:16: round-trip time "0": must be a number of milliseconds, above 0 and at most 60000
	// latency.csv:2:1: client: must be a network (198.51.100.0/24) or a geographic code: geographic code "UK": the code of the United Kingdom is GB
}

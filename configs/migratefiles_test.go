package configs

import (
	"testing"

	"meridian/routing/geo"
)

func TestMigrateLatencyFile(t *testing.T) {
	const plain = "client,location,ms\nUS-WA,West Europe,12.5\n"
	for name, c := range map[string]struct{ stored, want string }{
		"curly quotes":         {"“client”,location,ms\nUS-WA,„West Europe“,12.5\n", plain},
		"a dash":               {"client,location,ms\r\nUS\u2011WA,West Europe,12.5\r\n", plain},
		"invisible characters": {"\ufeffclient\u200b,location,ms\nUS-WA\u200b,West Europe,12.5\n", plain},
		"full-width commas":    {"client，location，ms\nUS-WA，West Europe，12.5\n", plain},
		"blanks after a quote": {"client,location,ms\n\"US-WA\" ,\u00a0\"West Europe\",12.5\n", plain},
		"a stray CR":           {"client,location,ms\nUS-WA\r,West Europe,12.5\n", plain},
		"a decimal comma":      {"DE,east,“12,5” # “near”, \"\n", "DE,east,\"12,5\"# near,\"\"\"\"\n"},
		"only CR":              {"client,location,ms\rUS\u2011WA,West Europe,12.5\r", plain},
		"a header in a comment": {
			"# “client”,note,location,ms\nDE,#N/A,“east”,1\n", "# client,note,location,ms\nDE,#N/A,east,1\n",
		},
		"tabs": {"DE\t \"east\" \t1\n", "DE\teast\t1\n"},
		"stray quotes": {
			"client;location;ms;note\nDE;east;1;19\" rack\nFR;east;2;\"a \"b\" c\"",
			"client;location;ms;note\nDE;east;1;\"19\"\" rack\"\nFR;east;2;\"a \"\"b\"\" c\"",
		},
	} {
		if _, err := geo.ParseLatency("f", []byte(c.stored), nil); err == nil {
			t.Errorf("%s: the table is valid without the migration", name)
		}
		if got := migrateLatencyFile([]byte(c.stored)); string(got) != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
	for _, table := range []string{plain, "\"DE\",東京，日本,1\r\n", "“not a table”"} {
		if got := migrateLatencyFile([]byte(table)); string(got) != table {
			t.Errorf("got %q, want %q unchanged", got, table)
		}
	}
}

func TestStoredLatencyFileKeepsItsHash(t *testing.T) {
	const document = "name: contoso\nzone: gtm.example.com\ngeo: {latency: ms.csv}\nnameServers: [{name: ns1.example.com}]\n"
	old, err := NewBundle("f", []byte(document), func(string) ([]byte, error) { return []byte("“DE”,east,1\n"), nil })
	if err != nil {
		t.Fatal(err)
	}
	stored, err := old.Encode()
	if err != nil {
		t.Fatal(err)
	}
	b, err := DecodeBundle("f", stored)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := string(b.File("ms.csv").Data), "DE,east,1\n"; got != want || b.Hash != old.Hash {
		t.Errorf("got %q with hash %s, want %q with hash %s", got, b.Hash, want, old.Hash)
	}
	if again, err := b.Encode(); err != nil || string(again) != string(stored) {
		t.Errorf("encoded again: got %s, %v; want %s", again, err, stored)
	}
}

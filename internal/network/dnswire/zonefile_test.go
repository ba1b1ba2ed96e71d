package dnswire

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

func TestReusedRecordsEqualParsedOnes(t *testing.T) {
	lines := rapid.SliceOfN(rapid.SampledFrom([]string{
		"$TTL 70", "$TTL 80", "$ORIGIN sub.a.test.", "$ORIGIN a.test.", "@ SOA ns mail 1 2 3 4 55", "; comment", "x A bad",
		"x A 192.0.2.1", "x 60 A 192.0.2.2", "y IN 90 CNAME x", " A 192.0.2.3", " 30 MX 1 x", "z TXT ( \"a;\"\n b )",
		"w.a.test. 60 IN CNAME x ; comment", `t.a.test. 60 IN TXT a\`,
	}), 0, 40)
	zones := []Name{"a.test."}
	texts := func(f *ZoneFile) (out []string) {
		for _, r := range f.Records {
			out = append(out, r.RR.String())
		}
		return out
	}
	rapid.Check(t, func(t *rapid.T) {
		prev := ParseZoneFile(strings.Join(lines.Draw(t, "before"), "\n"), zones, 3600, nil)
		text := strings.Join(lines.Draw(t, "after"), "\n")
		got, want := ParseZoneFile(text, zones, 3600, prev), ParseZoneFile(text, zones, 3600, nil)
		if diff := cmp.Diff(want, got, cmp.AllowUnexported(ZoneFile{}, recordSource{})); diff != "" {
			t.Fatalf("(-parsed +reused):\n%s", diff)
		}
		var written []byte
		for i := range got.Records {
			written = append(got.Records[i].AppendHeader(written), got.Records[i].Data()+"\n"...)
		}
		if again := ParseZoneFile(string(written), zones, 1, got); !slices.Equal(texts(again), texts(want)) {
			t.Fatalf("got %q from\n%s\nwant %q", texts(again), written, texts(want))
		}
	})
}

package main

import (
	"os"
	"strings"
	"testing"

	"meridian/internal/testing/longtest"
)

// importOneFile saves text in the current directory, imports it, and checks the document if there is one.
func importOneFile(t *testing.T, kind, file, text string, flags ...string) (code int, said, document string) {
	t.Helper()
	os.RemoveAll("imported")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	code, said, errs := lineOf(append([]string{"import", kind, file}, flags...)...)
	data, err := os.ReadFile("imported/service.yaml")
	if (err != nil) != (code == exitRefused) {
		t.Fatalf("got exit %d and %v: %s%s", code, err, said, errs)
	}
	if checked, out, problems := lineOf("check", "imported/service.yaml"); err == nil && checked != exitOK {
		t.Errorf("check: got exit %d, %s%s", checked, out, problems)
	}
	return code, said + errs, string(data)
}

func TestImportZone(t *testing.T) {
	longtest.SkipUnderRace(t)
	t.Chdir(t.TempDir())
	const zone = "$TTL 60\n@ SOA ns me (\n1 2h 1h 1w 30 )\nwww A 192.0.2.1\n"
	code, said, document := importOneFile(t, "zone", "db.example.com", zone)
	if code != exitOK || !strings.Contains(said, "1 exact, 1 approximated, 0 unsupported") || !strings.Contains(document, "records: |\n  www 60 A 192.0.2.1\n") {
		t.Fatalf("got exit %d, %s%s", code, said, document)
	}
	crlf := strings.ReplaceAll(zone, "\n", "\r\n")
	for _, text := range []string{"\ufeff" + crlf, "\xff\xfe" + strings.Join(strings.Split(crlf, ""), "\x00") + "\x00"} {
		if _, out, got := importOneFile(t, "zone", "db.example.com", text); out != said || got != document {
			t.Errorf("%q: got %s%s; want %s%s", text, out, got, said, document)
		}
	}
	code, said, _ = importOneFile(t, "zone", "z", zone+"old DNAME new\n", "--zone", "example.net", "-o", "json")
	if code != exitIncomplete || !strings.Contains(said, `"www.example.net."`) || !strings.Contains(said, `"line 5"`) {
		t.Errorf("with a DNAME: got exit %d, %s", code, said)
	}
}

func TestImportZoneIncludesStayInside(t *testing.T) {
	longtest.SkipUnderRace(t)
	dir := t.TempDir()
	t.Chdir(dir)
	os.Mkdir("zones", 0o700)
	os.WriteFile("outside", []byte("a TXT private"), 0o600)
	os.WriteFile("zones/inside", []byte("a TXT public"), 0o600)
	os.Symlink("../outside", "zones/link")
	for name, want := range map[string]int{"inside": exitOK, dir + "/zones/inside": exitOK, "../outside": exitRefused, dir + "/outside": exitRefused, "link": exitRefused} {
		if code, said, _ := importOneFile(t, "zone", "zones/example.com.zone", `$INCLUDE "`+name+`"`); code != want {
			t.Errorf("%s: got exit %d, %s; want %d", name, code, said, want)
		}
	}
}

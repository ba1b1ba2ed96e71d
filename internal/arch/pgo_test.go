package arch

import (
	"bytes"
	"compress/gzip"
	"io"
	"regexp"
	"strings"
	"testing"
)

// TestReleaseProfile checks the profile of release builds, because no test compiles with it.
func TestReleaseProfile(t *testing.T) {
	const path = "packaging/meridian.pgo"
	for _, name := range []string{"Makefile", "Dockerfile"} {
		if !regexp.MustCompile(`PGO[ ?]*= ?` + path).MatchString(moduleFile(t, name)) {
			t.Errorf("%s does not use %s", name, path)
		}
	}
	r, err := gzip.NewReader(strings.NewReader(moduleFile(t, path)))
	if err != nil {
		t.Fatal(err)
	}
	profile, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	for _, code := range []string{"meridian/dnsserver.", "meridian/gateway/wire/h1.", "http2", "crypto/tls."} {
		if !bytes.Contains(profile, []byte(code)) {
			t.Errorf("the profile has no samples in %s", code)
		}
	}
	if local := regexp.MustCompile(`/(home|root|tmp|usr|work)/[\w/.-]*`).Find(profile); local != nil {
		t.Errorf("the profile contains the local path %s", local)
	}
}

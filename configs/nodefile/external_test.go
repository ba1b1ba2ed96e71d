package nodefile

import (
	"fmt"
	"strings"
	"testing"
)

func TestInvalidIdentitiesAndLoggers(t *testing.T) {
	for section, want := range map[string]string{
		`identities: [{clientId: a}]`:                                     "exactly one of tokenUrl and endpoint",
		`identities: [{clientId: a, tokenUrl: "https://a.test"}]`:         "exactly one of clientSecretFile",
		`identities: [{tokenUrl: "https://a.test", clientSecretFile: s}]`: "clientId is required",
		`identities: [{endpoint: "a.test"}]`:                              "must be an http or https URL",
		`identities: [{endpoint: "http://a.test", clientSecretFile: s}]`:  "can only be used with tokenUrl",
		`identities: [{endpoint: "http://a.test", resources: []}]`:        "resources must list",
		`identities: [{endpoint: "http://a.test"}]`:                       "resources must list",
		`loggers: [{name: a}]`:                                            "exactly one of file and url",
		`loggers: [{name: a, file: f, keyFile: k}]`:                       "can only be used with url",
		`loggers: [{name: a, file: f}, {name: A, file: g}]`:               "already the name",
	} {
		text := "node: {name: a, location: West US, roles: [gateway]}\nservice: s.yaml\ngateway:\n  listen: [{address: \"127.0.0.1:0\"}]\n  " + section
		if _, err := Parse("node.yaml", []byte(text), func(string) (string, bool) { return "", false }); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v; want %q", section, err, want)
		}
	}
}

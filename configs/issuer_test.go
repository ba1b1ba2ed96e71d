package configs_test

import (
	"fmt"
	"strings"
	"testing"

	"meridian/configs"
)

func TestInternalIssuerWarning(t *testing.T) {
	for settings, want := range map[string]bool{
		`issuer: "https://login.example.com/realms/shop"`:                       false,
		`issuer: "https://203.0.113.7"`:                                         false,
		`issuer: "https://idp.internal", jwksUrl: "https://idp.internal/keys"`:  false,
		`issuer: "https://login.example.com", jwksUrl: "https://10.0.0.5/keys"`: false,
		`issuer: "https://10.0.0.5:8443/realms/shop"`:                           true,
		`issuer: "https://[fd00::5]"`:                                           true,
		`issuer: "http://127.0.0.1:9100"`:                                       true,
		`issuer: "https://keycloak:8443"`:                                       true,
		`issuer: "https://keycloak.auth.svc"`:                                   true,
		`issuer: "https://keycloak.auth.svc.cluster.local."`:                    true,
		`issuer: "https://IDP.Internal"`:                                        true,
	} {
		text := head + "apis:\n  - {name: a, jwt: {audience: a, " + settings + "}}\n"
		b, err := configs.NewBundle("service.yaml", []byte(text), nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(compileBundle(t, b).Warnings); strings.Contains(got, "internal address") != want {
			t.Errorf("%s: got warnings %s, want one about the issuer: %t", settings, got, want)
		}
	}
}

package configs_test

import (
	"strings"
	"testing"

	"meridian/configs"
	"meridian/gateway/gatewayconfig"
)

func TestRedirectSettings(t *testing.T) {
	const file = "node: {name: a, location: westus2}\nservice: s.yaml\ngateway:\n  listen: [{address: '192.0.2.1:80'}]\n"
	n, err := configs.ParseNode("node.yaml", []byte(file+"  redirectToHttps: true\n  redirectPort: 8443\n  trustedProxies: [10.0.0.0/8]"), noEnv)
	if want := (gatewayconfig.Redirect{Enabled: true, Port: 8443}); err != nil || n.Gateway.Redirect != want {
		t.Fatalf("got %+v, %v; want %+v", n, err, want)
	}
	for setting, want := range map[string]string{"redirectToHttps: true": "never receives HTTPS", "redirectPort: 8443": "together with redirectToHttps"} {
		if _, err := configs.ParseNode("node.yaml", []byte(file+"  "+setting), noEnv); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", setting, err, want)
		}
	}
}

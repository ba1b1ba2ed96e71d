package configs_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"meridian/configs"
)

func TestRedisSection(t *testing.T) {
	parse := func(keys string) (*configs.Node, error) {
		return configs.ParseNode("conf/node.yaml", []byte(`node: {name: a, location: West US 2, roles: [gateway]}
service: service.yaml
gateway: {listen: [{address: "192.0.2.1:80"}], cache: {sizeMiB: 2, redis: {`+keys+`}}}`), noEnv)
	}
	n, err := parse(`address: "r:1", tls: true, caFile: ca.pem, passwordFile: pw`)
	if err != nil {
		t.Fatal(err)
	}
	want := configs.RedisSection{
		Address: "r:1", TLS: true, CAFile: "conf/ca.pem", PasswordFile: "conf/pw", KeyPrefix: "meridian", Timeout: configs.Duration(250 * time.Millisecond),
	}
	if g := n.Gateway; *g.Redis != want || g.CacheSize != 2<<20 {
		t.Errorf("got %+v and size %d; want %+v and 2 MiB", g.Redis, g.CacheSize, want)
	}
	for keys, want := range map[string]string{
		`address: "redis://r:1"`:                             "must be host:port",
		`address: "r:1", keyPrefix: "a*"`:                    "may contain only",
		`address: "r:1", timeout: 1m`:                        "between 10ms and 3s",
		`address: "r:1", caFile: ca.pem`:                     "requires tls",
		`address: "r:1", username: u`:                        "requires passwordFile",
		`address: "r:1", passwordSecret: s`:                  "requires node.secretsKeyFile",
		`address: "r:1", passwordSecret: s, passwordFile: f`: "cannot be combined",
	} {
		if _, err := parse(keys); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v; want %s", keys, err, want)
		}
	}
}

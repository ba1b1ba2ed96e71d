package configs_test

import (
	"io/fs"
	"testing"

	"meridian/configs"
	"meridian/internal/network/dnswire"
)

func TestUpdateKeyDefaultsToChallenges(t *testing.T) {
	const text = `
name: a
zone: gtm.test
nameServers: [{name: a.example.net}, {name: b.example.net}]
profiles: [{name: a, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.1}]}]
updates: [{key: acme, secret: s}, {key: all, secret: s, names: ["*"]}]
`
	b, err := configs.NewBundle("service.yaml", []byte(text), func(string) ([]byte, error) { return nil, fs.ErrNotExist })
	if err != nil {
		t.Fatal(err)
	}
	s, err := b.Compile(configs.Options{})
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[dnswire.Name]bool{"_acme-challenge.a.gtm.test.": true, "_dmarc.gtm.test.": false} {
		if got := dnswire.MatchesAny(s.UpdateKeys[0].Names, name); got != want {
			t.Errorf("%s by default: got %t, want %t", name, got, want)
		}
		if !dnswire.MatchesAny(s.UpdateKeys[1].Names, name) {
			t.Errorf("%s: got no match for *", name)
		}
	}
}

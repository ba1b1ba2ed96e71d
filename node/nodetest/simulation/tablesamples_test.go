package simulation

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/gateway/policy/subscription"
	"meridian/internal/storage/secret"
	"meridian/node/base/planhead"
	"meridian/node/base/replica"
	"meridian/node/declare/challenges"
	"meridian/node/declare/secretstore"
	"meridian/node/report/notify"
)

// sampleRecord returns a valid record by a node for TestTables. Every kind needs one.
func sampleRecord(t *testing.T, kind cluster.Kind, author *replica.Set) cluster.Draft {
	id, body := string(author.ID()), must[[]byte](t)
	sealed := secret.Delete("name", secret.Origin{Version: 1, At: time.Now(), Author: id})
	d := cluster.Draft{Key: id, Version: cluster.Version{Major: 1}, Body: []byte("{}")}
	switch kind {
	case "report", "row", "purge", "access", "playbook":
	case "former":
		d.Key = strings.Repeat("0", len(id))
	case "jwtkeys":
		d.Body = []byte(`{"document":{"keys":[]}}`)
	case "signin":
		d.Body = fmt.Appendf(nil, `{"lifetime":%d}`, configs.MaxSessionLifetime)
	case "notice":
		d.Key = notify.NoticeKey
	case "registry":
		d.Body = body(intent.Node{
			ID: intent.NodeID(id), Key: author.PublicKey(), Name: "a", Location: "westus2", Registered: 1, Roles: []string{intent.RoleDNS}, State: intent.Active,
		}.Encode())
	case "plan":
		d.Key, d.Body = planhead.Key, body(json.Marshal(planhead.Head{Term: 1, Seq: 1, Hash: strings.Repeat("a", 64), Writer: author.ID()}))
	case "intent":
		key := intent.Key{Object: intent.LocationObject("westus2"), Property: intent.DisableGateway}
		d.Key, d.Body = key.String(), body(intent.Value{Key: key, ID: intent.ID{Time: 1, Node: intent.NodeID(id)}, Text: "true"}.Encode())
	case "secret":
		d.Key, d.Body = secretstore.SecretPrefix+"name", body(sealed.Encode())
	case "certificate":
		d.Key, d.Body = "name", body(sealed.Encode())
	case "dnssec":
		d.Key, d.Body = "gtm.test.", body(json.Marshal(map[string]any{"sealed": sealed}))
	case "ds":
		d.Key, d.Body = "gtm.test.", body(json.Marshal(map[string]any{"writes": map[string]int{id: 1}}))
	case "challenge":
		c := challenges.Challenge{Name: "a.gtm.test.", Text: "text", LifeMs: time.Hour.Milliseconds()}
		d.Key, d.Body = challenges.ChallengeKey(c.Name, c.Text), body(c.Encode())
	case "subscription":
		d.Key, d.Body = "name", body(json.Marshal(subscription.Subscription{Name: "name", Deleted: true}))
	default:
		t.Fatalf("add a sample of the kind %q", kind)
	}
	return d
}

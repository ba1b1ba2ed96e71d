package configs

import (
	"crypto/ed25519"
	"encoding/hex"

	"meridian/internal/text/textfile"
)

// NodeKey is a node that is trusted if trust is pinned: by key or by id.
type NodeKey struct {
	Name string
	Key  []byte // ed25519 public key of 32 octets; nil where ID is given
	ID   string // 32 hexadecimal digits in lower case; empty where Key is given
}

// writers converts which node writes the plan and which nodes are trusted.
func (c *compiler) writers() {
	c.out.PrimaryNode = lower(c.doc.PrimaryNode)
	if c.doc.PrimaryNode != "" {
		c.r.check(top("primaryNode"), checkLabel(c.out.PrimaryNode))
	}
	names, keys := map[string]int{}, map[string]int{}
	for i, d := range c.doc.NodeKeys {
		p := top("nodeKeys").item(i)
		key := NodeKey{Name: lower(d.Name)}
		c.r.check(p.key("name"), checkLabel(key.Name))
		if id, err := hex.DecodeString(d.Key); err == nil && len(id) == 16 {
			key.ID = hex.EncodeToString(id)
		} else if key.Key = textfile.ParseKey(d.Key, ed25519.PublicKeySize); key.Key == nil {
			c.r.fail(p.key("key"), "%s must be a 32-byte public key in base64 or hexadecimal, or a node id of 32 hexadecimal digits", quote(d.Key))
		}
		const already = "is the same as in nodeKeys[%d]; list each node once"
		c.r.once(names, key.Name, i, p.key("name"), already)
		c.r.once(keys, string(key.Key)+key.ID, i, p.key("key"), already)
		c.out.NodeKeys = append(c.out.NodeKeys, key)
	}
}

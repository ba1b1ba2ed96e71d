package configs

import (
	"crypto/ed25519"
	"encoding/hex"

	"meridian/internal/text/textfile"
)

// NodeKey identifies a trusted node by its public key or its ID.
type NodeKey struct {
	Name string
	Key  []byte // Ed25519 public key; nil if ID is set
	ID   string // 32 lowercase hexadecimal digits; empty if Key is set
}

// primaryAndTrustedNodes compiles primaryNode and nodeKeys.
func (c *compiler) primaryAndTrustedNodes() {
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
		c.r.unique(names, key.Name, i, p.key("name"), already)
		c.r.unique(keys, string(key.Key)+key.ID, i, p.key("key"), already)
		c.out.NodeKeys = append(c.out.NodeKeys, key)
	}
}

package configs

import (
	"encoding/base64"

	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
)

// leastKey is the least number of octets of a key: fewer can be guessed.
const leastKey = 16

// updates converts the keys of DNS updates.
func (c *compiler) updates() {
	taken := map[string]int{}
	for i := range c.doc.Updates {
		d, p := &c.doc.Updates[i], top("updates").item(i)
		key := dnsserver.Key{Name: parsed(c.r, d.Key, p.key("key"), dnswire.ParseHostName)}
		c.r.once(taken, string(key.Name), i, p.key("key"), "%s is the key of updates[%d] already: want each key once", quote(d.Key))
		value := c.secret(d.Secret, p.key("secret"))
		if c.options.Secret != nil && (c.options.Missing == nil || !c.options.Missing(d.Secret)) {
			if octets, err := base64.StdEncoding.DecodeString(value); err != nil || len(octets) < leastKey {
				c.r.fail(p.key("secret"), "%s is no key: want %d octets or more in base64, as tsig-keygen writes them", quote(d.Secret), leastKey)
			}
			key.Secret = value
		}
		key.Names = parseEach(c.r, d.Names, p.key("names"), dnswire.ParsePattern)
		c.out.UpdateKeys = append(c.out.UpdateKeys, key)
	}
}

package configs

import (
	"cmp"
	"net"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// redis validates gateway.cache.redis, and returns it with defaults and resolved paths.
func (c *nodeCompiler) redis(d *RedisSection, p *path) *RedisSection {
	if d == nil {
		return nil
	}
	out := *d
	out.KeyPrefix, out.Timeout = cmp.Or(d.KeyPrefix, "meridian"), cmp.Or(d.Timeout, Duration(250*time.Millisecond))
	host, port, _ := net.SplitHostPort(d.Address) // both are empty after an error
	if n, err := strconv.ParseUint(port, 10, 16); (err != nil || n == 0 || host == "" || strings.ContainsAny(host, "/@ ")) && !c.r.hasError(p.key("address")) {
		// The value is not quoted, because a URL or connection string may contain the password.
		c.r.fail(p.key("address"), "must be host:port, such as redis.internal:6379")
	}
	if !regexp.MustCompile(`^[\w.-]+$`).MatchString(out.KeyPrefix) {
		c.r.fail(p.key("keyPrefix"), "%s may contain only letters, digits, dots, hyphens and underscores", quote(d.KeyPrefix))
	}
	if t := time.Duration(out.Timeout); t < 10*time.Millisecond || t > 3*time.Second {
		c.r.fail(p.key("timeout"), "%v must be between 10ms and 3s", t)
	}
	c.redisCredentials(&out, p)
	return &out
}

func (c *nodeCompiler) redisCredentials(d *RedisSection, p *path) {
	switch {
	case d.PasswordFile != "" && d.PasswordSecret != "":
		c.r.fail(p.key("passwordSecret"), "cannot be combined with passwordFile; remove one of them")
	case d.PasswordFile != "":
		d.PasswordFile = c.file(d.PasswordFile)
	case d.PasswordSecret != "" && c.doc.Node.SecretsKeyFile == "":
		c.r.fail(p.key("passwordSecret"), "requires node.secretsKeyFile, so that the node can decrypt the secret")
	case d.PasswordSecret == "" && d.Username != "":
		c.r.fail(p.key("username"), "requires passwordFile or passwordSecret")
	}
	if d.CAFile != "" {
		if d.CAFile = c.file(d.CAFile); !d.TLS {
			c.r.fail(p.key("caFile"), "requires tls: true")
		}
	}
}

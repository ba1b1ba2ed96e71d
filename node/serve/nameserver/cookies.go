package nameserver

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"strings"

	"meridian/configs/nodefile"
	"meridian/dnsserver"
	"meridian/internal/storage/secret"
	"meridian/internal/text/textfile"
	"meridian/node/base/statefile"
)

// cookieFile is the state file with the cookie secret of a standalone node.
const cookieFile = "cookie"

// cookiePurpose is the label from which a cluster's cookie secrets are derived. All
// nodes must use the same one.
const cookiePurpose = "dns cookies"

// cookieSecrets returns the secrets for DNS cookies. They come from
// dns.cookieSecretFile if it is set. Otherwise the nodes of a cluster derive shared
// secrets from the gossip keys, and a standalone node generates a secret and stores it.
func cookieSecrets(o *Options) (dnsserver.CookieSecrets, error) {
	if path := o.Config.CookieSecretFile; path != "" {
		text, err := textfile.ReadPrivate(path)
		if err != nil {
			return dnsserver.CookieSecrets{}, fmt.Errorf("reading cookie secrets: %w", err)
		}
		return parseCookies(path, string(text))
	}
	if o.GossipKeyFile != "" {
		return sharedCookies(o.GossipKeyFile)
	}
	var out dnsserver.CookieSecrets
	if o.State.Restore(cookieFile, "clients are issued new DNS cookies", statefile.Bytes(out.Current[:])) {
		return out, nil
	}
	_, _ = rand.Read(out.Current[:]) // rand.Read never returns an error
	if err := o.State.Disk().Save(cookieFile, out.Current[:]); err != nil {
		o.Logger.Warn("dns cookie secret not saved", "error", err)
	}
	return out, nil
}

// sharedCookies derives cookie secrets from the gossip keys. The first one signs new
// cookies and the others are still accepted, so that rotating keys does not invalidate
// any client's cookie.
func sharedCookies(keyFile string) (out dnsserver.CookieSecrets, err error) {
	keys, err := nodefile.ReadGossipKeys(keyFile)
	if err != nil {
		return out, err
	}
	var all []dnsserver.CookieSecret
	for _, k := range keys {
		derived := secret.Derive(k, cookiePurpose, 0)
		all = append(all, dnsserver.CookieSecret(derived[:len(out.Current)]))
	}
	return dnsserver.CookieSecrets{Current: all[0], Others: all[1:]}, nil
}

// parseCookies parses a file with one secret of 32 hexadecimal digits per line. The
// first one signs new cookies and the others are still accepted.
func parseCookies(path, text string) (out dnsserver.CookieSecrets, err error) {
	var all []dnsserver.CookieSecret
	for i, line := range strings.Fields(text) {
		raw, err := hex.DecodeString(line)
		if err != nil || len(raw) != len(out.Current) {
			return out, fmt.Errorf("%s: cookie secret %d must be %d hexadecimal digits", path, i+1, 2*len(out.Current))
		}
		all = append(all, dnsserver.CookieSecret(raw))
	}
	if len(all) == 0 || all[0] == (dnsserver.CookieSecret{}) {
		return out, fmt.Errorf("%s has no usable cookie secret; the first line must be %d hexadecimal digits and not all zeros", path, 2*len(out.Current))
	}
	return dnsserver.CookieSecrets{Current: all[0], Others: all[1:]}, nil
}

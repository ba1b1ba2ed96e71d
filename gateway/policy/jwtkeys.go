package policy

import (
	"fmt"
	"slices"
	"strings"

	"meridian/gateway/mtls"
	"meridian/gateway/policy/jwt"
)

// keyList is an <issuer-signing-keys> or a <decryption-keys>.
type keyList struct {
	fixed   []jwt.Key
	dynamic []keySource // evaluated for each request
}

// keySource is a <key>. Either secret, certificate, or modulus and exponent are set.
// The certificate of a decryption key must have a private key.
type keySource struct {
	id                                     string
	secret, certificate, modulus, exponent *term
	decrypts                               bool
}

func (l *keyList) empty() bool { return len(l.fixed)+len(l.dynamic) == 0 }

func (l *keyList) compile(c *compiler, e *element, decrypts bool) bool {
	if !c.only(e, "key") {
		return false
	}
	ok := true
	for _, child := range e.children {
		s, valid := compileKeySource(c, child, decrypts)
		ok = valid && c.room(child) && l.add(c, child, s) && ok
	}
	return ok
}

func compileKeySource(c *compiler, e *element, decrypts bool) (keySource, bool) {
	table, forms := []attr{{name: "id"}, {name: "certificate-id", code: true, want: wantName, refers: RefCertificate}}, "a Base64 value or certificate-id"
	if !decrypts {
		table = append(table, attr{name: "n", code: true, want: wantName}, attr{name: "e", code: true, want: wantName})
		forms = "a Base64 value, certificate-id, or both n and e"
	}
	t, ok := c.terms(e, table)
	s := keySource{
		id: t["id"].constant(), certificate: t["certificate-id"], modulus: t["n"], exponent: t["e"],
		secret: c.value(e, attr{name: "key", code: true}), decrypts: decrypts,
	}
	if !ok || s.secret == nil {
		return s, false
	}
	if s.secret.program == nil && s.secret.literal == "" {
		s.secret = nil
	}
	given := slices.DeleteFunc([]*term{s.secret, s.certificate, s.modulus}, func(t *term) bool { return t == nil })
	if len(given) != 1 || (s.modulus == nil) != (s.exponent == nil) {
		c.refuse(e.src, e.at, "<key> must have either %s", forms)
		return s, false
	}
	return s, true
}

// add parses a key now if its value is known, and otherwise leaves that to each request.
func (l *keyList) add(c *compiler, e *element, s keySource) bool {
	cert := c.namedCertificate(s.certificate)
	if s.certificate == nil || cert != nil && cert.Leaf != nil {
		key, err := s.parse(cert, (*term).constant)
		if err == nil {
			l.fixed = append(l.fixed, key)
			return true
		}
		if s.secret.checkable() && s.modulus.checkable() && s.exponent.checkable() {
			c.refuse(e.src, e.at, "<key> cannot be used: %v", err)
			return false
		}
	}
	l.dynamic = append(l.dynamic, s)
	return true
}

// checkable reports whether a value can be checked at compile time. That excludes expressions,
// and secrets, which may be only placeholders.
func (t *term) checkable() bool {
	return t == nil || t.program == nil && !slices.ContainsFunc(t.src.secrets, func(s string) bool { return strings.Contains(t.literal, strings.TrimSpace(s)) })
}

func (s *keySource) parse(cert *mtls.Certificate, value func(*term) string) (key jwt.Key, err error) {
	switch {
	case s.secret != nil:
		key, err = jwt.SymmetricKey(value(s.secret))
	case s.modulus != nil:
		key, err = jwt.RSAKey(value(s.modulus), value(s.exponent))
	case !s.decrypts:
		key, err = jwt.PublicKey(cert.Leaf.PublicKey)
	case cert.TLS == nil:
		err = fmt.Errorf("certificate %q has no private key", cert.Name)
	default:
		key, err = jwt.PrivateKey(cert.TLS.PrivateKey)
	}
	key.ID = s.id
	return key, err
}

// keys returns the keys for a request. The caller must not modify them.
func (l *keyList) keys(r *run) []jwt.Key {
	out := slices.Clip(l.fixed)
	for i := range l.dynamic {
		s := &l.dynamic[i]
		var cert *mtls.Certificate
		if s.certificate != nil {
			var err error
			cert, err = r.namedCertificate(s.certificate)
			must(err)
		}
		key, err := s.parse(cert, func(t *term) string { return t.unseen(r) })
		if err != nil {
			must(&valueError{"<key> cannot be used: " + err.Error()})
		}
		out = append(out, key)
	}
	return out
}

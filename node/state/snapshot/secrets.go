package snapshot

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"meridian/configs"
	"meridian/configs/yamldoc"
)

// values returns the function that looks up secrets. It returns nil if their values do
// not matter, which is so outside a node, and on a node that has neither a gateway nor
// a secrets key.
func (c *Compiler) values() func(name string) (value string, ok bool) {
	if c.Secret == nil || c.Node == nil || c.Node.Gateway == nil && c.Node.SecretsKeyFile == "" {
		return nil
	}
	return c.Secret
}

// NotSet is the reason given for a secret that has not been set or that this node
// cannot decrypt.
const NotSet = "it is not set"

// secretLookup supplies secrets to one compilation and records which were used. It
// replaces a missing secret with random text, and the gateway rejects requests that
// need it.
type secretLookup struct {
	values   func(name string) (value string, ok bool) // nil if the values do not matter
	sums     map[string][sha256.Size]byte
	unusable map[string]string
	barred   map[string]string // for each secret whose value must not be used, the reason

	// A secret may be missing in the first plan, or if it was unusable in the previous one. The compiled plan keeps
	// this lookup, so a reference to the previous plan would keep all earlier ones in memory.
	isFirst        bool
	unusableBefore map[string]string
}

// value implements configs.Options.Secret.
func (h *secretLookup) value(name string) (string, bool) {
	value, ok := h.values(name)
	h.sums[name] = checksum(value, ok)
	why, barred := h.barred[name]
	switch {
	case ok && !barred:
		return value, true
	case !ok && !h.isFirst && h.unusableBefore[name] == "":
		return "", false
	case !ok:
		why = NotSet
	}
	h.unusable[name] = why
	return rand.Text(), true
}

// read compiles a document with the current secrets. If a stored value prevents the
// first plan from compiling, that secret is treated as missing.
func (c *Compiler) read(b *configs.Bundle, registered []configs.Gateway, prev *Generation) (*configs.Service, *secretLookup, error) {
	if c.past {
		s, err := compileWithoutSecrets(b, registered)
		return s, &secretLookup{}, err
	}
	try := func(barred map[string]string) (*configs.Service, *secretLookup, error) {
		h := &secretLookup{values: c.values(), sums: map[string][sha256.Size]byte{}, unusable: map[string]string{}, barred: barred}
		h.isFirst = prev == nil
		if !h.isFirst {
			h.unusableBefore = prev.UnusableSecrets
		}
		s, err := c.convert(b, registered, h)
		return s, h, err
	}
	s, h, err := try(c.stillBarred(prev))
	if err == nil || prev != nil || len(h.sums) == len(h.unusable) {
		return s, h, err
	}
	barred := map[string]string{}
	for name := range h.sums {
		barred[name] = "its value cannot be used"
	}
	if _, _, without := try(barred); without != nil {
		return s, h, err // the secrets are not the cause
	}
	for _, name := range slices.Sorted(maps.Keys(barred)) { // find the secrets that cause the error
		why := barred[name]
		delete(barred, name)
		if _, _, err := try(barred); err != nil {
			barred[name] = why + ": " + RedactedError(err)
		}
	}
	return try(barred)
}

// stillBarred returns the secrets that prev could not use and whose values have not
// changed since.
func (c *Compiler) stillBarred(prev *Generation) map[string]string {
	out := map[string]string{}
	if prev == nil {
		return out
	}
	for name, why := range prev.UnusableSecrets {
		if value, ok := c.valueOf(name); ok && prev.secrets[name] == sha256.Sum256([]byte(value)) {
			out[name] = why
		}
	}
	return out
}

// convert compiles a document with the given secrets, and checks that this node can
// build a request pipeline from it.
func (c *Compiler) convert(b *configs.Bundle, registered []configs.Gateway, h *secretLookup) (*configs.Service, error) {
	o := configs.Options{Gateways: registered}
	if h.values != nil {
		o.Secret, o.Missing = h.value, func(name string) bool { return h.unusable[name] != "" }
	}
	s, err := b.Compile(o)
	if err != nil {
		return nil, err
	}
	return s, c.checkRequests(s)
}

func (c *Compiler) valueOf(name string) (value string, ok bool) {
	if values := c.values(); values != nil {
		return values(name)
	}
	return "", false
}

// checksum returns the checksum of a secret's value, or zero if the secret is missing.
func checksum(value string, ok bool) [sha256.Size]byte {
	if !ok {
		return [sha256.Size]byte{}
	}
	return sha256.Sum256([]byte(value))
}

// CheckSecret returns an error if setting a secret to value would make a valid document
// fail to compile.
func (c *Compiler) CheckSecret(b *configs.Bundle, name, value string) error {
	try := func(there bool) error {
		h := &secretLookup{sums: map[string][sha256.Size]byte{}, unusable: map[string]string{}, isFirst: true}
		h.values = func(other string) (string, bool) {
			if other == name {
				return value, there
			}
			return c.valueOf(other)
		}
		_, err := c.convert(b, c.Gateways(), h)
		return err
	}
	if err := try(true); err != nil && try(false) == nil {
		return err
	}
	return nil
}

// RedactedError describes a compile error that a secret caused. It leaves out any text that
// could quote the secret's value, such as the source of a policy.
func RedactedError(err error) string {
	problems, ok := errors.AsType[yamldoc.Problems](err)
	if !ok {
		return "the gateway cannot be configured with this value"
	}
	for _, p := range problems {
		switch {
		case p.Warning:
		case strings.Contains(p.Path, "credentials") || strings.HasSuffix(p.Path, ".secret"):
			return p.String()
		default:
			return fmt.Sprintf("%s:%d:%d: the value is not valid at this position", p.File, p.Line, p.Column)
		}
	}
	return "the service document is not valid with this value"
}

// BackendsMissingSecrets returns the names of the backends whose credentials are missing.
func (g *Generation) BackendsMissingSecrets() []string {
	var out []string
	for i := range g.Service.Backends {
		b := &g.Service.Backends[i]
		if slices.ContainsFunc(g.Service.BackendSecrets[b.Name], func(name string) bool { return g.UnusableSecrets[name] != "" }) {
			out = append(out, b.Name)
		}
	}
	return out
}

// SecretsUpToDate reports whether g was compiled with the current values of its secrets.
func (c *Compiler) SecretsUpToDate(g *Generation) bool {
	if c.values() == nil {
		return true
	}
	for name, sum := range g.secrets {
		if checksum(c.valueOf(name)) != sum {
			return false
		}
	}
	return true
}

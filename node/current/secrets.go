package current

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"meridian/configs"
)

// values returns the lookup of secret values. It is nil where the values do not
// matter: outside a node, and at a node that serves no requests and keeps no
// secrets.
func (c *Compiler) values() func(name string) (value string, ok bool) {
	if c.Secret == nil || c.Node == nil || c.Node.Gateway == nil && c.Node.SecretsKeyFile == "" {
		return nil
	}
	return c.Secret
}

// NotSet is the reason why a secret is not used: nobody has set it, or this
// node cannot decrypt it.
const NotSet = "it is not set"

// held are the secrets that a document is compiled with. A missing one is
// replaced by random text, and requests that need it are refused.
type held struct {
	values func(name string) (value string, ok bool) // nil: they do not matter
	sums   map[string][sha256.Size]byte
	lacks  map[string]string
	may    func(name string) bool // it may be missing
	barred map[string]string      // why existing values must not be used, by name
}

// value implements configs.Options.Secret.
func (h *held) value(name string) (string, bool) {
	value, ok := h.values(name)
	if ok {
		h.sums[name] = sha256.Sum256([]byte(value))
	} else {
		h.sums[name] = [sha256.Size]byte{}
	}
	why, barred := h.barred[name]
	switch {
	case ok && !barred:
		return value, true
	case !ok && !h.may(name):
		return "", false
	case !ok:
		why = NotSet
	}
	h.lacks[name] = why
	return rand.Text(), true
}

// read converts a document with the present secrets. A stored value that keeps
// a first plan from compiling is treated as missing.
func (c *Compiler) read(b *configs.Bundle, registered []configs.Gateway, prev *Generation) (*configs.Service, *held, error) {
	try := func(barred map[string]string) (*configs.Service, *held, error) {
		h := &held{values: c.values(), sums: map[string][sha256.Size]byte{}, lacks: map[string]string{}, barred: barred}
		h.may = func(name string) bool { return prev == nil || prev.Lacks[name] != "" }
		s, err := c.convert(b, registered, h)
		return s, h, err
	}
	s, h, err := try(c.stillBarred(prev))
	if err == nil || prev != nil || len(h.sums) == len(h.lacks) {
		return s, h, err
	}
	barred := map[string]string{}
	for name := range h.sums {
		barred[name] = "its value cannot be used"
	}
	if _, _, without := try(barred); without != nil {
		return s, h, err // the secrets are not the cause
	}
	for _, name := range slices.Sorted(maps.Keys(barred)) { // find which of them it is
		why := barred[name]
		delete(barred, name)
		if _, _, err := try(barred); err != nil {
			barred[name] = why + ": " + Misfit(err)
		}
	}
	return try(barred)
}

// stillBarred are the secrets that still have the value which prev could not
// use.
func (c *Compiler) stillBarred(prev *Generation) map[string]string {
	out := map[string]string{}
	if prev == nil {
		return out
	}
	for name, why := range prev.Lacks {
		if value, ok := c.valueOf(name); ok && prev.secrets[name] == sha256.Sum256([]byte(value)) {
			out[name] = why
		}
	}
	return out
}

// convert compiles a document with some secrets, and refuses one whose requests
// this node could not serve.
func (c *Compiler) convert(b *configs.Bundle, registered []configs.Gateway, h *held) (*configs.Service, error) {
	o := configs.Options{Gateways: registered}
	if h.values != nil {
		o.Secret, o.Missing = h.value, func(name string) bool { return h.lacks[name] != "" }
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

// sumOf returns the checksum of a secret's present value; all zero if it is missing.
func (c *Compiler) sumOf(name string) [sha256.Size]byte {
	if value, ok := c.valueOf(name); ok {
		return sha256.Sum256([]byte(value))
	}
	return [sha256.Size]byte{}
}

// Rejects returns why a document that compiles with another value of a secret
// does not compile with this one; nil: it compiles.
func (c *Compiler) Rejects(b *configs.Bundle, name, value string) error {
	try := func(there bool) error {
		h := &held{sums: map[string][sha256.Size]byte{}, lacks: map[string]string{}, may: func(string) bool { return true }}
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

// Misfit is the reason without text that could quote a secret: policies contain
// its value.
func Misfit(err error) string {
	problems, ok := errors.AsType[configs.Problems](err)
	if !ok {
		return "no requests could be served with it"
	}
	for _, p := range problems {
		switch {
		case p.Warning:
		case strings.Contains(p.Path, "credentials") || strings.HasSuffix(p.Path, ".secret"):
			return p.String()
		default:
			return fmt.Sprintf("%s:%d:%d: the document cannot be read with it in this place", p.File, p.Line, p.Column)
		}
	}
	return "the document cannot be used with it"
}

// WithoutSecrets are the backends that lack a credential, by name.
func (g *Generation) WithoutSecrets() []string {
	var out []string
	for i := range g.Service.Backends {
		b := &g.Service.Backends[i]
		if slices.ContainsFunc(g.Service.BackendSecrets[b.Name], func(name string) bool { return g.Lacks[name] != "" }) {
			out = append(out, b.Name)
		}
	}
	return out
}

// Knows reports whether a generation was compiled with the present secrets.
func (c *Compiler) Knows(g *Generation) bool {
	if c.values() == nil {
		return true
	}
	for name, sum := range g.secrets {
		if c.sumOf(name) != sum {
			return false
		}
	}
	return true
}

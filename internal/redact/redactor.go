package redact

import (
	"slices"
	"sync"
)

// keptValues is the number of values of one secret that are masked. Earlier values can remain in
// recorded errors, and may still be valid.
const keptValues = 4

// Redactor masks named secrets. It is safe for concurrent use, and a nil Redactor masks nothing.
type Redactor struct {
	public func(text string) bool

	mu     sync.RWMutex
	values map[string][]string // by the name of the secret, oldest first
	set    Set
}

// New returns a Redactor without secrets. It does not mask text for which public returns true, so that
// a secret with a value such as "orders" does not hide the API of that name. public must not log or
// call the Redactor.
func New(public func(text string) bool) *Redactor {
	return &Redactor{public: public, values: map[string][]string{}}
}

// Learn adds the current value of a secret.
func (r *Redactor) Learn(name, value string) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	known := r.values[name]
	if i := slices.Index(known, value); i >= 0 {
		r.values[name] = append(slices.Delete(known, i, i+1), value)
		return
	}
	if r.values[name] = append(known, value); len(known) < keptValues {
		r.set.AddWithParts(value)
		return
	}
	r.values[name], r.set = slices.Delete(r.values[name], 0, 1), Set{}
	for _, values := range r.values {
		for _, v := range values {
			r.set.AddWithParts(v)
		}
	}
}

// Text returns text with the secrets masked.
func (r *Redactor) Text(text string) string {
	if r == nil {
		return text
	}
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.set.replace(text, r.public)
}

// Error returns an error that wraps err and has the secrets in its text masked. It returns nil for nil.
func (r *Redactor) Error(err error) error { return maskError(err, r.Text) }

// Error is like Redactor.Error.
func (s *Set) Error(err error) error { return maskError(err, s.Replace) }

func maskError(err error, mask func(string) string) error {
	if err == nil {
		return nil
	}
	if text := mask(err.Error()); text != err.Error() {
		return &maskedError{text, err}
	}
	return err
}

type maskedError struct {
	text string
	err  error
}

func (e *maskedError) Error() string { return e.text }

func (e *maskedError) Unwrap() error { return e.err }

func (r *Redactor) isEmpty() bool {
	if r == nil {
		return true
	}
	r.mu.RLock()
	defer r.mu.RUnlock()
	return len(r.set.patterns) == 0
}

package problems

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"meridian/admin/api"
)

// List stores at most one problem per subject. The zero value is an empty list. It
// is safe for concurrent use.
type List struct {
	mu       sync.Mutex
	problems []api.Problem
}

// Put adds a problem, replacing any earlier problem with the same subject.
func (l *List) Put(p api.Problem) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.remove(p.Subject)
	l.problems = append(l.problems, p)
}

// Drop removes the problem with the given subject, if there is one.
func (l *List) Drop(subject string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.remove(subject)
}

func (l *List) remove(subject string) {
	l.problems = slices.DeleteFunc(l.problems, func(p api.Problem) bool { return p.Subject == subject })
}

// All returns a copy of the problems, oldest first.
func (l *List) All() []api.Problem {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.problems)
}

// Add reports one problem. The text is formatted as by fmt.Sprintf.
type Add func(severity, code, subject, format string, args ...any)

// Collect returns an Add that appends to out.
func Collect(out *[]api.Problem) Add {
	return func(severity, code, subject, format string, args ...any) {
		*out = append(*out, api.Problem{Severity: severity, Code: code, Subject: subject, Text: fmt.Sprintf(format, args...)})
	}
}

// ExpiresSoon is how long before a certificate or token expires the status starts
// to warn. For a short-lived one, the warning starts when a fifth of its lifetime
// is left.
const ExpiresSoon = 14 * 24 * time.Hour

package problems

import (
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

// Add reports a problem as api.NewProblem creates it. The result may be modified until the next call.
type Add func(code, subject, format string, args ...any) *api.Problem

// Collect returns an Add that appends to out.
func Collect(out *[]api.Problem) Add {
	return func(code, subject, format string, args ...any) *api.Problem {
		*out = append(*out, api.NewProblem(code, subject, format, args...))
		return &(*out)[len(*out)-1]
	}
}

// ExpiresSoon is how long before a certificate or token expires the status starts
// to warn. For a short-lived one, the warning starts when a fifth of its lifetime
// is left.
const ExpiresSoon = 14 * 24 * time.Hour

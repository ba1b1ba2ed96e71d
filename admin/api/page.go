package api

// MaxLogLimit is the highest limit of a request for changes, drills, plans, scaling operations or audit entries.
const MaxLogLimit = 1000

// Page is part of every response that lists some entries of a log. All other lists are complete, unless the
// request sets a limit.
type Page struct {
	More bool `json:"more,omitempty" doc:"Whether there are more entries than the limit"`
}

// HasMore reports whether entries were left out because of the limit.
func (p Page) HasMore() bool { return p.More }

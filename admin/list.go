package admin

import "meridian/admin/api"

// OptionalLimit is the limit of a list that is complete by default. The response has the total.
type OptionalLimit struct {
	Limit int `query:"limit" minimum:"1" doc:"Maximum number of entries to return. By default, all are returned"`
}

// limitInput is the limit of a log. The response has an api.Page.
type limitInput struct {
	Limit int `query:"limit" default:"100" minimum:"1" maximum:"1000" doc:"Maximum number of entries to return"`
}

// listed returns the first matching entries of a list and the total number of matches. If limit is 0, it
// returns all matches.
func listed[T any](all []T, limit int, wanted func(*T) bool) (first []T, total int) {
	for i := range all {
		if !wanted(&all[i]) {
			continue
		}
		if total++; total <= limit || limit == 0 {
			first = append(first, all[i])
		}
	}
	return first, total
}

// firstPage returns the first entries of a log. The caller must pass more than limit entries if there are more.
func firstPage[T any](entries []T, limit int) ([]T, api.Page) {
	return entries[:min(len(entries), limit)], api.Page{More: len(entries) > limit}
}

package configs

import (
	"fmt"
	"strconv"
	"strings"
)

// quote returns text for an error message, truncated if it is long.
func quote(text string) string {
	const longest = 80
	if runes := []rune(text); len(runes) > longest {
		return strconv.Quote(string(runes[:longest])) + "…"
	}
	return strconv.Quote(text)
}

// listed joins names for an error message, at most the first dozen.
func listed(names []string) string {
	const shown = 12
	if len(names) > shown {
		return strings.Join(names[:shown], ", ") + ", …"
	}
	return strings.Join(names, ", ")
}

// Listed writes names that are allowed, of many the first.
func Listed(names []string) string {
	const most = 30
	if len(names) > most {
		return strings.Join(names[:most], ", ") + fmt.Sprintf(" and %d more", len(names)-most)
	}
	return strings.Join(names, ", ")
}

// Meant returns `, did you mean "weight"?` if one of words is similar to word.
func Meant(word string, words []string) string {
	best, least := "", 3
	if len(word) > maxKeyLength {
		return ""
	}
	for _, w := range words {
		if n := distance(strings.ToLower(word), strings.ToLower(w)); n < least && n < len(w)/2+1 {
			best, least = w, n
		}
	}
	if best == "" {
		return ""
	}
	return " (did you mean " + strconv.Quote(best) + "?)"
}

// distance is the number of single-octet edits between a and b (Levenshtein).
func distance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			cost := diagonal
			if a[i] != b[j] {
				cost++
			}
			diagonal = row[j+1]
			row[j+1] = min(cost, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}

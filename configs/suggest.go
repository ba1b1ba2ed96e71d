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

// Listed joins names with commas for a message. It shows at most 30 and counts the
// rest.
func Listed(names []string) string {
	const most = 30
	if len(names) > most {
		return strings.Join(names[:most], ", ") + fmt.Sprintf(" and %d more", len(names)-most)
	}
	return strings.Join(names, ", ")
}

// Meant returns a hint to append to an error message, such as
// ` (did you mean "weight"?)`, or "" if none of words is similar to word.
func Meant(word string, words []string) string {
	if similar := closest(word, words); similar != "" {
		return " (did you mean " + strconv.Quote(similar) + "?)"
	}
	return ""
}

// suggest returns the advice for an unknown name: the closest known name if there
// is one, and otherwise the list of known names. plural says what they are.
func suggest(name string, known []string, plural string) string {
	if len(known) == 0 {
		return "the document defines no " + plural
	}
	if similar := closest(name, known); similar != "" {
		return fmt.Sprintf("did you mean %q?", similar)
	}
	return "known " + plural + " are " + Listed(known)
}

// closest returns the entry of words that word is most likely a misspelling of, or
// "" if none is similar enough.
func closest(word string, words []string) string {
	if len(word) > maxKeyLength {
		return ""
	}
	best, least := "", 3
	for _, w := range words {
		if n := distance(strings.ToLower(word), strings.ToLower(w)); n < least && n < len(w)/2+1 {
			best, least = w, n
		}
	}
	return best
}

// distance returns the Levenshtein distance between the bytes of a and b.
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

package yamldoc

import (
	"strconv"
	"strings"
)

// Quoted is like Quote for the argument of a message that is rarely formatted.
type Quoted string

func (q Quoted) String() string { return Quote(string(q)) }

// Quote returns text for an error message, truncated if it is long.
func Quote(text string) string {
	const longest = 80
	if runes := []rune(text); len(runes) > longest {
		return strconv.Quote(string(runes[:longest])) + "…"
	}
	return strconv.Quote(text)
}

// Closest returns the entry of words that word is most likely a misspelling of, or
// "" if none is similar enough.
func Closest(word string, words []string) string {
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

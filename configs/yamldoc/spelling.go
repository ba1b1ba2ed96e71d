package yamldoc

import (
	"strconv"
	"strings"

	"github.com/agnivade/levenshtein"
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
		n := levenshtein.ComputeDistance(strings.ToLower(word), strings.ToLower(w))
		if n < least && n < len(w)/2+1 {
			best, least = w, n
		}
	}
	return best
}

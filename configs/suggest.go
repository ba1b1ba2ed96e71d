package configs

import (
	"fmt"
	"strconv"
	"strings"

	"meridian/configs/yamldoc"
)

// Listed joins names with commas for a message. It shows at most 30 and counts the
// rest.
func Listed[S ~string](names []S) string {
	const most = 30
	var shown []string
	for _, name := range names[:min(len(names), most)] {
		shown = append(shown, string(name))
	}
	if len(names) > most {
		return strings.Join(shown, ", ") + fmt.Sprintf(" and %d more", len(names)-most)
	}
	return strings.Join(shown, ", ")
}

// Meant returns a hint to append to an error message, such as
// ` (did you mean "weight"?)`, or "" if none of words is similar to word.
func Meant(word string, words []string) string {
	if similar := yamldoc.Closest(word, words); similar != "" {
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
	if similar := yamldoc.Closest(name, known); similar != "" {
		return fmt.Sprintf("did you mean %q?", similar)
	}
	return "known " + plural + " are " + Listed(known)
}

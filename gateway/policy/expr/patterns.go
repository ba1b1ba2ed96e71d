package expr

import (
	parsed "regexp/syntax"
	"strings"
)

type patternKey struct {
	source  string
	options int64
}

// Shared is what the expressions of one plan share while they are compiled. The zero value
// shares and limits nothing.
type Shared struct {
	// Once returns the first result of compile for a key, so that expressions with the same literal
	// pattern share one.
	Once func(key any, compile func() any) any
	// Charge is called with the estimated memory of a pattern before that is compiled. If it returns
	// false, the pattern is skipped, and the caller must discard the Program.
	Charge func(bytes int) bool
}

// pattern returns a compiled pattern, or nil if Charge has refused it.
func (s Shared) pattern(source string, options int64) *pattern {
	compile := func() any {
		if s.Charge != nil && !s.Charge(patternBytes(goPattern(source, options))) {
			return (*pattern)(nil)
		}
		return compilePattern(source, options)
	}
	if s.Once == nil {
		return compile().(*pattern)
	}
	return s.Once(patternKey{source, options}, compile).(*pattern)
}

// patternBytes estimates the memory of a compiled pattern in Go's syntax.
func patternBytes(text string) int {
	const (
		baseBytes        = 1024
		instructionBytes = 96
		runeBytes        = 8
		maxOnePass       = 1000 // instructions
	)
	tree, err := parsed.Parse(text, parsed.Perl)
	if err != nil {
		return baseBytes
	}
	size := sizeOfPattern(tree)
	runes := size.runes
	// Package regexp builds a second program for an anchored pattern, which has a copy of the
	// character class in each instruction.
	begins := strings.Contains(text, "^") || strings.Contains(text, `\A`)
	ends := strings.Contains(text, "$") || strings.Contains(text, `\z`)
	if begins && ends && size.instructions < maxOnePass {
		runes += size.repeatedRunes
	}
	return baseBytes + instructionBytes*size.instructions + runeBytes*runes
}

// patternSize is the approximate size of a pattern's program.
type patternSize struct {
	instructions  int
	runes         int // in literals and in the bounds of character classes
	repeatedRunes int // the same, counted for each repetition
}

func sizeOfPattern(re *parsed.Regexp) patternSize {
	size := patternSize{instructions: 1, runes: len(re.Rune), repeatedRunes: len(re.Rune)}
	if re.Op == parsed.OpLiteral {
		size.instructions = len(re.Rune)
	}
	for _, sub := range re.Sub {
		inner, times := sizeOfPattern(sub), 1
		if re.Op == parsed.OpRepeat {
			optional := max(0, re.Max-re.Min) // each needs a branch
			times = max(1, re.Min, re.Max)
			size.instructions += optional
			size.repeatedRunes += optional * inner.repeatedRunes
		}
		size.instructions += times * inner.instructions
		size.repeatedRunes += times * inner.repeatedRunes
		size.runes += inner.runes
	}
	return size
}

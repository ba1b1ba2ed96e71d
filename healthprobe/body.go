package healthprobe

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
)

// Limits of a BodyMatch.
const (
	MaxBody = 64 << 10 // bytes of a response body that a probe reads

	maxPattern = 1024 // bytes of a substring or a regular expression
	// maxRegexSize limits the instructions of a compiled regular expression, because the
	// time to match is proportional to their number.
	maxRegexSize = 2500
)

// BodyMatch holds the conditions that the first MaxBody bytes of a response body must
// meet. An empty field is no condition.
type BodyMatch struct {
	Contains string // case-sensitive substring
	Regex    string // in the syntax of package regexp; it may match anywhere
	Excludes string // case-sensitive substring that must not occur
}

func (m BodyMatch) isSet() bool { return m != BodyMatch{} }

func (m BodyMatch) validate() error {
	if n := max(len(m.Contains), len(m.Regex)); n > maxPattern {
		return fmt.Errorf("body pattern is %d bytes long; the limit is %d", n, maxPattern)
	}
	if err := ValidateRegex(m.Regex); err != nil {
		return fmt.Errorf("body pattern %.80q: %w", m.Regex, err)
	}
	return nil
}

// ValidateRegex returns an error if pattern cannot be used as BodyMatch.Regex.
func ValidateRegex(pattern string) error {
	if pattern == "" {
		return nil
	}
	parsed, err := syntax.Parse(pattern, syntax.Perl)
	if invalid, ok := errors.AsType[*syntax.Error](err); ok {
		return fmt.Errorf("must be a regular expression in RE2 syntax (%s in %.40q)", invalid.Code, invalid.Expr)
	}
	if err != nil {
		return err
	}
	program, err := syntax.Compile(parsed.Simplify())
	if err == nil && len(program.Inst) > maxRegexSize {
		return fmt.Errorf("is too complex; it compiles to %d instructions, and the limit is %d", len(program.Inst), maxRegexSize)
	}
	return err
}

// mismatch describes the first condition that body does not meet, or returns "" if it
// meets all. The text does not quote the body, because it is written to logs.
func (m BodyMatch) mismatch(body []byte) string {
	subject := "the body"
	if len(body) >= MaxBody {
		subject = "the first 64 KiB of the body"
	}
	return m.mismatchIn(subject, body)
}

// mismatchIn is like mismatch for other data, which subject names.
func (m BodyMatch) mismatchIn(subject string, body []byte) string {
	if !bytes.Contains(body, []byte(m.Contains)) {
		return fmt.Sprintf("%s does not contain %q", subject, m.Contains)
	}
	if m.Excludes != "" && bytes.Contains(body, []byte(m.Excludes)) {
		return fmt.Sprintf("%s contains %#q", subject, m.Excludes)
	}
	if m.Regex == "" {
		return ""
	}
	if matched, _ := regexp.Match(m.Regex, body); !matched { // the pattern has been validated
		return fmt.Sprintf("%s does not match the regular expression %#q", subject, m.Regex)
	}
	return ""
}

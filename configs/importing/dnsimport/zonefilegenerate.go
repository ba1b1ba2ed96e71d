package dnsimport

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"meridian/internal/network/dnswire"
)

// generate expands BIND's $GENERATE directive. The expansion in miekg/dns is not used because it
// ignores $TTL, and supports neither quoted data nor nibbles.
func (z *zoneReader) generate(f fileScope, e dnswire.Entry) error {
	first, last, step, err := parseRange(e.Fields[1])
	if err != nil {
		return err
	}
	fields := e.Fields[2:]
	// Data with spaces is quoted as a whole.
	if data := fields[len(fields)-1]; len(data) > 1 && strings.HasPrefix(data, `"`) && strings.HasSuffix(data, `"`) {
		fields = append(slices.Clone(fields[:len(fields)-1]), strings.ReplaceAll(data[1:len(data)-1], `\"`, `"`))
	}
	template, variable := strings.Join(fields, " "), regexp.MustCompile(`\\.|\$\$|\$(\{[^}]*\}?)?`)
	if len(template) > dnswire.MaxEntryOctets {
		return fmt.Errorf("the directive is longer than %d bytes", dnswire.MaxEntryOctets)
	}
	for n := first; n <= last && err == nil; n += step {
		text := variable.ReplaceAllStringFunc(template, func(match string) string {
			value, invalid := substitute(match, n)
			err = cmp.Or(err, invalid)
			return value
		})
		if err = cmp.Or(err, z.countExpansion(len(text))); err == nil {
			err = z.generated(&f, e, text)
		}
	}
	return err
}

// generated reads one record that the directive has produced.
func (z *zoneReader) generated(f *fileScope, directive dnswire.Entry, text string) (err error) {
	for e := range dnswire.Entries(text) {
		if e.Problem != "" {
			return errors.New(e.Problem)
		}
		e.Line, e.Comment = directive.Line, directive.Comment
		err = z.record(f, e)
	}
	return err
}

// parseRange parses START-STOP or START-STOP/STEP.
func parseRange(text string) (first, last, step int64, err error) {
	bounds, stride, _ := strings.Cut(text, "/")
	from, to, _ := strings.Cut(bounds, "-")
	first, err1 := strconv.ParseInt(from, 10, 32)
	last, err2 := strconv.ParseInt(to, 10, 32)
	step, err3 := strconv.ParseInt(cmp.Or(stride, "1"), 10, 32)
	if cmp.Or(err1, err2, err3) != nil || last < first || step < 1 {
		return 0, 0, 0, errors.New("the range must be START-STOP or START-STOP/STEP, with numbers below 2147483648 in ascending order")
	}
	if count := (last-first)/step + 1; count > dnswire.MaxRecords {
		return 0, 0, 0, fmt.Errorf("the range has %d records; the limit is %d", count, dnswire.MaxRecords)
	}
	return first, last, step, nil
}

// substitute returns the text that replaces an escape, $$, $ or ${OFFSET,WIDTH,BASE} for the value n.
func substitute(match string, n int64) (string, error) {
	switch {
	case match[0] == '\\':
		return match, nil
	case match == "$$":
		return `\$`, nil
	case match == "$":
		return strconv.FormatInt(n, 10), nil
	}
	inner, closed := strings.CutSuffix(match[2:], "}")
	parts := []string{"0", "0", "d"}
	copy(parts, strings.SplitN(inner, ",", len(parts)))
	offset, err1 := strconv.ParseInt(parts[0], 10, 32)
	width, err2 := strconv.ParseUint(parts[1], 10, 7)
	verb := map[string]string{"d": "d", "o": "o", "x": "x", "X": "X", "n": "x", "N": "X"}[parts[2]]
	if !closed || cmp.Or(err1, err2) != nil || verb == "" || n+offset < 0 {
		return "", fmt.Errorf("%.40q must be ${OFFSET,WIDTH,BASE} with a base of d, o, x, X, n or N, and must not give a negative number", match)
	}
	if verb == parts[2] {
		return fmt.Sprintf("%0*"+verb, int(width), n+offset), nil
	}
	// Nibbles are labels in reverse order, and the width includes their dots.
	nibbles := strings.Split(fmt.Sprintf("%0*"+verb, int(width+1)/2, n+offset), "")
	slices.Reverse(nibbles)
	text := strings.Join(nibbles, ".")
	if len(text) < int(width) {
		text += "."
	}
	return text, nil
}

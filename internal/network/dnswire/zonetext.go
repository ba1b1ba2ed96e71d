package dnswire

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/miekg/dns"

	"meridian/internal/panics"
)

// zoneParser parses a zone file. It splits the text into entries itself, so that it can continue
// after an invalid one. miekg/dns parses each record.
type zoneParser struct {
	zones    []Name // zones that records may belong to; the first is the initial origin
	origin   Name   // origin that relative names are completed with
	ttl      uint32 // default for records without a TTL
	fixedTTL bool   // ttl was set by $TTL, so records no longer change it
	owner    Name   // owner of the previous entry, if any
	buf      []byte
	records  []Record
	sources  []recordSource // parallel to records
	earlier  recordFinder
	sets     map[setKey]uint32 // TTL of the first record of each set
	indexed  int               // the number of records that sets covers
	errs     []RecordError
}

type setKey struct {
	name   Name
	rrtype uint16
}

// ParseRecords parses a zone file with records for origin and, optionally, other zones (RFC 1035
// §5, RFC 2308 §4, RFC 3597 §5). It supports relative names, @, $ORIGIN, $TTL, parentheses, quoted
// strings and unknown types. It rejects $INCLUDE and $GENERATE.
//
// A record without a TTL inherits the TTL of its RRset (RFC 2181 §5.2). If it is the first of its
// set, it uses the latest $TTL, else the latest explicit TTL, else defaultTTL (in seconds). A SOA
// record sets its zone's contact and timers. The caller supplies the apex NS records.
//
// Records and errors are returned in file order, with at most MaxErrors errors. If there are
// errors, the records may be incomplete and must not be served.
func ParseRecords(text string, origin Name, defaultTTL uint32, others ...Name) ([]Record, []RecordError) {
	f := ParseZoneFile(text, append([]Name{origin}, others...), defaultTTL, nil)
	return f.Records, f.Check(nil)
}

// sortErrors sorts errors by position and truncates the list to MaxErrors.
func sortErrors(errs []RecordError) []RecordError {
	slices.SortStableFunc(errs, func(a, b RecordError) int {
		return cmp.Or(cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column))
	})
	if len(errs) > MaxErrors {
		errs = append(errs[:MaxErrors:MaxErrors], RecordError{
			Line: errs[MaxErrors].Line, Problem: fmt.Sprintf("more than %d errors; the rest are not shown", MaxErrors),
		})
	}
	return errs
}

// read parses all entries. It returns false if there are too many records or errors.
func (z *zoneParser) read(text string) bool {
	for line := 1; text != ""; {
		var e entry
		var problem string
		e, text, line, problem = nextEntry(text, line)
		switch {
		case problem != "":
			z.fail(e.line, 0, "%s", problem)
		case e.blank():
		case len(e.text) > MaxEntryOctets:
			z.fail(e.line, 0, "entry is %d bytes long; the limit is %d", len(e.text), MaxEntryOctets)
		default:
			z.entry(e)
		}
		if len(z.records) > MaxRecords {
			z.fail(e.line, 0, "more than %d records", MaxRecords)
			return false
		}
		if len(z.errs) > MaxErrors {
			return false
		}
	}
	return true
}

func (z *zoneParser) fail(line, column int, format string, args ...any) {
	z.errs = append(z.errs, RecordError{Line: line, Column: column, Problem: fmt.Sprintf(format, args...)})
}

// entry reads one entry that is not blank.
func (z *zoneParser) entry(e entry) {
	token, rest := e.first()
	if strings.HasPrefix(token, "$") {
		z.directive(e, token, rest)
		return
	}
	source := recordSource{e.text, z.origin}
	if r := z.earlier.find(source); r != nil && z.reuse(*r, e.line, token != "", statesTTL(rest)) {
		z.sources = append(z.sources, source)
		return
	}
	if token != "" {
		owner, err := z.origin.Resolve(token)
		z.owner = owner
		if err != nil {
			z.fail(e.line, 1, "owner: %v", err)
			return
		}
	}
	if z.owner == "" {
		z.fail(e.line, 1, "owner is missing: the entry begins with a blank or a parenthesis and no owner precedes it")
		return
	}
	if strings.TrimSpace(rest) == "" {
		z.fail(e.line, 0, "type and data are missing after the owner %q", token)
		return
	}
	z.record(e.line, len(token), rest)
	if len(z.records) > len(z.sources) {
		z.sources = append(z.sources, source)
	}
}

// reuse adds a record that was parsed from the same text, unless it now inherits another owner or TTL.
func (z *zoneParser) reuse(r Record, line int, hasOwner, hasTTL bool) bool {
	if r.Type == dns.TypeSOA || !hasOwner && r.Name != z.owner || !hasTTL && r.TTL != z.inheritedTTL(r.Name, r.Type) {
		return false
	}
	if hasTTL && !z.fixedTTL {
		z.ttl = r.TTL
	}
	z.owner, r.Line = r.Name, line
	z.records = append(z.records, r)
	return true
}

// directive reads $ORIGIN and $TTL and refuses the others.
func (z *zoneParser) directive(e entry, token, rest string) {
	arg, more := argument(rest)
	switch strings.ToUpper(token) {
	case "$INCLUDE", "$GENERATE":
		z.fail(e.line, 1, "%s is not supported; list the records explicitly", token)
	case "$ORIGIN":
		z.setOrigin(e.line, arg, more)
	case "$TTL":
		ttl, err := ParseTTL(strings.TrimSpace(arg + " " + more))
		if err != nil {
			z.fail(e.line, 0, "$TTL: %v", err)
			return
		}
		z.ttl, z.fixedTTL = ttl, true
	default:
		z.fail(e.line, 1, "directive %q: must be $ORIGIN or $TTL", token)
	}
}

func (z *zoneParser) setOrigin(line int, arg, more string) {
	origin, err := z.origin.Resolve(arg)
	switch {
	case arg == "" || more != "":
		z.fail(line, 0, "$ORIGIN %q: must be exactly one name", strings.TrimSpace(arg+" "+more))
	case err != nil:
		z.fail(line, 0, "$ORIGIN: %v", err)
	case !slices.ContainsFunc(z.zones, func(zone Name) bool { return origin.IsSubdomainOf(zone) || zone.IsSubdomainOf(origin) }):
		z.fail(line, 0, "$ORIGIN %q: must be a name at, below or above the zone %s", arg, quoteNames(z.zones))
	default:
		z.origin = origin
	}
}

// argument splits a directive's arguments into the first word and the rest, ignoring comments.
func argument(text string) (arg, more string) {
	text, _, _ = strings.Cut(text, ";")
	words := strings.Fields(text)
	if len(words) == 0 {
		return "", ""
	}
	return words[0], strings.Join(words[1:], " ")
}

// absoluteText reports whether s ends in a dot that no backslash escapes.
func absoluteText(s string) bool {
	if !strings.HasSuffix(s, ".") {
		return false
	}
	slashes := len(s) - 1 - len(strings.TrimRight(s[:len(s)-1], `\`))
	return slashes%2 == 0
}

// record parses a record of z.owner. rest holds the TTL, class, type and data. skipped is the
// number of characters before rest, for error positions.
func (z *zoneParser) record(line, skipped int, rest string) {
	if at, column, escape := badEscape(rest); escape != "" {
		if at == 0 {
			column += skipped
		}
		z.fail(line+at, column, "escape %q: a backslash must be followed by three digits from 000 to 255, or by a character other than a digit", escape)
		return
	}
	text := string(z.owner) + rest
	rr, err := parseRR(text, z.origin, z.ttl)
	if _, isLocation := rr.(*dns.LOC); isLocation {
		// The parser rounds seconds down, so that 32.001 would become 32.000 without these digits.
		rr, err = parseRR(string(z.owner)+regexp.MustCompile(`(?i)(\.\d+)(\s+[NSEW]\s)`).ReplaceAllString(rest, "${1}00001$2"), z.origin, z.ttl)
	}
	if err != nil {
		at, column, problem := locate(text, err)
		if at == 1 && column > 0 {
			column = max(column+skipped-len(z.owner), 1)
		}
		z.fail(line+at-1, column, "%s", problem)
		return
	}
	if class := rr.Header().Class; class != dns.ClassINET {
		z.fail(line, 0, "class %s: must be IN", dns.Class(class))
		return
	}
	if ttl := rr.Header().Ttl; ttl > MaxTTL {
		z.fail(line, 0, "TTL %d: must be between 0 and %d", ttl, MaxTTL)
		return
	}
	if problem := refusedType(rr.Header().Rrtype); problem != "" {
		z.fail(line, 0, "%s record of %q: %s", TypeName(rr.Header().Rrtype), z.owner, problem)
		return
	}
	z.inheritTTL(rr, statesTTL(rest))
	canonical, err := z.canonical(rr, rest)
	if err != nil {
		z.fail(line, 0, "%s record of %q: %v", TypeName(rr.Header().Rrtype), z.owner, err)
		return
	}
	wire, _ := RData(canonical) // checkRecords reports the error
	z.records = append(z.records, Record{
		Name: z.owner, Type: rr.Header().Rrtype, TTL: rr.Header().Ttl, Line: line, RR: canonical, Wire: string(wire),
	})
}

// inheritTTL fills in a missing TTL from the first record with the same name and type. It also
// updates the default TTL for later records.
//
// Old zone files have no $TTL and start with a SOA record without a TTL. Their default is the SOA's
// MINIMUM field (RFC 2308 §4).
func (z *zoneParser) inheritTTL(rr dns.RR, stated bool) {
	head := rr.Header()
	if soa, ok := rr.(*dns.SOA); ok && !stated && !z.fixedTTL && len(z.records) == 0 {
		z.ttl, z.fixedTTL = soa.Minttl, true
	}
	if !stated {
		head.Ttl = z.inheritedTTL(z.owner, head.Rrtype)
	} else if !z.fixedTTL {
		z.ttl = head.Ttl
	}
}

// inheritedTTL returns the TTL for a record that has none.
func (z *zoneParser) inheritedTTL(owner Name, rrtype uint16) uint32 {
	if z.sets == nil {
		z.sets = make(map[setKey]uint32, cap(z.records))
	}
	for ; z.indexed < len(z.records); z.indexed++ {
		r := &z.records[z.indexed]
		if _, known := z.sets[setKey{r.Name, r.Type}]; !known {
			z.sets[setKey{r.Name, r.Type}] = r.TTL
		}
	}
	if ttl, joins := z.sets[setKey{owner, rrtype}]; joins {
		return ttl
	}
	return z.ttl
}

// parseRR parses one record. It converts a panic in the parser to an error.
func parseRR(text string, origin Name, ttl uint32) (rr dns.RR, err error) {
	defer func() {
		if p := recover(); p != nil {
			rr, err = nil, panics.Error("the record parser panicked", p)
		}
	}()
	parser := dns.NewZoneParser(strings.NewReader(text+"\n"), string(origin), "")
	parser.SetDefaultTTL(ttl)
	rr, ok := parser.Next()
	if err := parser.Err(); err != nil {
		return nil, err
	}
	if !ok || rr == nil {
		return nil, errors.New("record is incomplete; it needs an owner, a type and data")
	}
	if _, more := parser.Next(); more || parser.Err() != nil {
		return nil, errors.New("unexpected text after the record")
	}
	return rr, nil
}

// canonical normalizes a record by encoding and decoding it, which preserves the case of names in
// its data. text is the entry that rr came from, without the owner.
func (z *zoneParser) canonical(rr dns.RR, text string) (dns.RR, error) {
	if relay, ok := rr.(*dns.AMTRELAY); ok && losesRelay(relay.GatewayType) {
		return opaqueAMTRelay(*relay, text)
	}
	end, err := dns.PackRR(rr, z.buf, 0, nil, false)
	if err != nil {
		return nil, fmt.Errorf("cannot be encoded in wire format: %w", err)
	}
	if end == z.owner.WireLen()+10 && !mayBeEmpty(rr, strings.Contains(text, `\#`)) {
		return nil, errors.New("data is missing")
	}
	out, _, err := dns.UnpackRR(z.buf[:end], 0)
	if err != nil {
		return nil, fmt.Errorf("cannot be decoded from wire format: %w", err)
	}
	out.Header().Name = string(z.owner)
	switch out := out.(type) { // the decoder does not escape these fields, but the encoder expects that
	case *dns.CAA:
		out.Value = strings.ReplaceAll(out.Value, `\`, `\\`)
	case *dns.URI:
		out.Target = strings.ReplaceAll(out.Target, `\`, `\\`)
	}
	return out, nil
}

// mayBeEmpty reports whether a record is valid without data.
func mayBeEmpty(rr dns.RR, generic bool) bool {
	switch rr.(type) {
	case *dns.APL: // RFC 3123 §4
		return true
	case *dns.RFC3597, *dns.NULL:
		return generic
	}
	return false
}

// messageReplacer rewrites messages of the record parser in plain words.
func messageReplacer() *strings.Replacer {
	return strings.NewReplacer(
		"not a TTL: ", "expected a TTL such as 300 or 1h30m, the class IN or a record type: ",
		"expecting RR type or TTL, not this...: ", "expected a TTL or a record type: ",
		"expecting RR type or class, not this...: ", "expected a class or a record type: ",
		"no blank before TTL", "type and data are missing",
		"garbage after rdata: ", "unexpected text after the record data: ",
		"bad A A: ", "expected an IPv4 address: ",
		"bad AAAA AAAA: ", "expected an IPv6 address: ",
	)
}

// locate extracts the position and message from a parser error. The parser points near the end of
// the offending token, so locate moves the column back to the token's start. The column is 0 if it
// is unknown.
func locate(text string, err error) (line, column int, problem string) {
	problem = messageReplacer().Replace(strings.TrimPrefix(err.Error(), "dns: "))
	place := regexp.MustCompile(`(?s)^(.*): ("(?:[^"\\]|\\.)*") at line: (\d+):(\d+)$`).FindStringSubmatch(problem)
	if place == nil {
		return 1, 0, problem
	}
	token, _ := strconv.Unquote(place[2])
	line, _ = strconv.Atoi(place[3])
	column, _ = strconv.Atoi(place[4])
	lines := strings.Split(text, "\n")
	if line < 1 || line > len(lines) {
		return 1, 0, problem
	}
	if token == "" || token == "\n" {
		return line, 0, place[1]
	}
	before := lines[line-1][:max(0, min(column, len(lines[line-1])))]
	return line, strings.LastIndex(before, token) + 1, place[1] + ": " + place[2]
}

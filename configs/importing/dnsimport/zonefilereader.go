package dnsimport

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"meridian/configs/importing"
	"meridian/internal/network/dnswire"
	"meridian/internal/text/textfile"
)

// defaultTTL is the TTL in a file that has no $TTL, no SOA record and no earlier TTL.
const defaultTTL = 3600

// ctrlZ is appended to a file by Windows' copy command.
const ctrlZ = "\x1a"

// Limits of a zone file, including what its directives add.
const (
	maxFileRecords  = 2 * dnswire.MaxRecords // leaves room for duplicates and unsupported records
	maxFileErrors   = 20
	maxIncludes     = 1000
	maxIncludeDepth = 10
)

// zoneReader reads the directives of a zone file, and the owner, TTL, class and type of each
// record. The data is parsed later, so that an error in it affects only one group.
type zoneReader struct {
	dialect
	zone    dnswire.Name
	include func(name string) ([]byte, error)

	ttl      uint32 // for records without a TTL
	fixedTTL bool   // ttl was set by $TTL, so records no longer change it

	records      []*fileRecord
	notes        []importing.Note
	skipped      map[string]int // number of records of each generated type
	soaCount     int
	automaticTTL bool // some record has Cloudflare's automatic TTL

	includes int
	expanded int // bytes added by $INCLUDE and $GENERATE
	errs     []importing.Note
	stopped  bool // a limit was exceeded
}

// fileScope is the state that an included file does not share with its parent (RFC 1035 §5.1).
type fileScope struct {
	name          string
	origin, owner dnswire.Name
	depth         int
}

func linePath(line int) string { return "line " + strconv.Itoa(line) }

// startsWithHash reports whether an entry may be meant as a comment. By the standard, it is a record.
func startsWithHash(e dnswire.Entry) bool { return len(e.Fields) > 0 && e.Fields[0][0] == '#' }

// read reads the entries of one file. Only a zone transfer has an end marker, so another file that was cut
// off may still be valid. The report therefore points out a last line without a line break.
func (z *zoneReader) read(f *fileScope, text string) {
	if last := text[strings.LastIndexByte(text, '\n')+1:]; strings.Trim(last, " \t"+ctrlZ) != "" {
		z.notes = append(z.notes, importing.Note{File: f.name, Message: "the last line has no line break, so check that the file was not cut off: " + importing.Printable(last)})
	}
	for e := range dnswire.Entries(strings.TrimSuffix(text, ctrlZ)) {
		var err error
		switch {
		case z.stopped:
			return
		case len(z.errs) >= maxFileErrors:
			err = z.stop("the rest of the file is not read because it has too many errors")
		case e.Problem != "":
			err = errors.New(e.Problem)
		case strings.HasPrefix(e.Fields[0], "$"):
			err = z.directive(f, e)
		default:
			err = z.record(f, e)
		}
		if startsWithHash(e) {
			z.notes = append(z.notes, importing.Note{File: f.name, Path: linePath(e.Line), Message: "the line is read as a record, because comments start with ; and not with #"})
		}
		if err != nil {
			message := importing.Printable(strings.Join(e.Fields, " ")) + ": " + err.Error()
			z.errs = append(z.errs, importing.Note{File: f.name, Path: linePath(e.Line), Message: message})
		}
	}
}

// stop ends the reading with an error.
func (z *zoneReader) stop(format string, args ...any) error {
	z.stopped = true
	return fmt.Errorf(format, args...)
}

// countExpansion counts the bytes that a directive adds.
func (z *zoneReader) countExpansion(size int) error {
	if z.expanded += size; z.expanded > MaxInput {
		return z.stop("$INCLUDE and $GENERATE add more than the limit of %d bytes", MaxInput)
	}
	return nil
}

func (z *zoneReader) directive(f *fileScope, e dnswire.Entry) (err error) {
	switch name, args := strings.ToUpper(e.Fields[0]), e.Fields[1:]; {
	case name == "$TTL" && len(args) == 1:
		z.ttl, err = dnswire.ParseTTL(args[0])
		z.fixedTTL = true
		return err
	case name == "$ORIGIN" && len(args) == 1:
		return z.setOrigin(f, args[0])
	case name == "$INCLUDE" && (len(args) == 1 || len(args) == 2):
		return z.readIncluded(*f, args)
	case name == "$GENERATE" && len(args) >= 4:
		return z.generate(*f, e)
	}
	return errors.New("expected $TTL SECONDS, $ORIGIN NAME, $INCLUDE FILE [ORIGIN] or $GENERATE RANGE NAME TYPE DATA")
}

func (z *zoneReader) setOrigin(f *fileScope, text string) error {
	if len(z.records) == 0 && z.isZoneWithoutDot(text) { // as the Azure portal writes it
		text += "."
	}
	origin, err := f.origin.Resolve(text)
	if err == nil {
		f.origin = origin
	}
	return err
}

func (z *zoneReader) isZoneWithoutDot(text string) bool {
	return strings.EqualFold(text+".", string(z.zone))
}

// readIncluded reads the file of an $INCLUDE directive, in a copy of its parent's scope.
func (z *zoneReader) readIncluded(f fileScope, args []string) error {
	f.name = strings.Trim(args[0], `"`)
	f.depth++
	switch z.includes++; {
	case f.depth > maxIncludeDepth:
		return z.stop("files are nested more than %d levels deep; check that none includes itself", maxIncludeDepth)
	case z.includes > maxIncludes:
		return z.stop("more than %d files are included", maxIncludes)
	case len(args) == 2:
		if err := z.setOrigin(&f, args[1]); err != nil {
			return err
		}
	}
	data, err := z.include(f.name)
	text := withLineFeeds(data)
	if err = cmp.Or(err, z.countExpansion(len(data)), checkCharacters(text)); err == nil {
		z.read(&f, text)
	}
	return err
}

// checkCharacters returns an error for the first line that has a character that would be misread.
func checkCharacters(text string) error {
	if err := textfile.CheckUTF8([]byte(text)); err != nil {
		return err
	}
	for e := range dnswire.Entries(strings.TrimSuffix(text, ctrlZ)) {
		if err := e.CheckCharacters(); err != nil {
			return fmt.Errorf("%s: %w", linePath(e.Line), err)
		}
	}
	return nil
}

// withLineFeeds converts all line endings to LF. Otherwise a comment would continue after a CR.
func withLineFeeds(data []byte) string {
	return strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(data))
}

func (z *zoneReader) record(f *fileScope, e dnswire.Entry) error {
	r := &fileRecord{file: f.name, path: linePath(e.Line), owner: f.owner, origin: f.origin, ttl: z.ttl, comment: e.Comment}
	owner, hasTTL, err := r.readHeader(e)
	if err == nil && owner != "" {
		r.owner, err = f.origin.Resolve(z.unescape(owner))
	}
	if err == nil && r.rrtype == "SOA" {
		err = z.readSOA(r, owner, hasTTL)
	}
	if err != nil {
		return err
	}
	f.owner = r.owner
	if hasTTL && !z.fixedTTL {
		z.ttl = r.ttl
	}
	// Records that the old server generates, such as signatures, are counted and ignored. They do not make
	// the import incomplete. BIND keeps its signing state in TYPE65534.
	if slices.Contains([]string{"RRSIG", "NSEC", "NSEC3", "NSEC3PARAM", "ZONEMD", "TSIG"}, r.rrtype) || r.rrtype == "TYPE65534" && r.owner == z.zone {
		z.skipped[r.rrtype]++
		return nil
	}
	z.applyDialect(r, e)
	if z.records = append(z.records, r); len(z.records) > maxFileRecords {
		return z.stop("the zone has too many records; the limit is %d", dnswire.MaxRecords)
	}
	return nil
}

// readHeader reads the fields up to the type, and leaves the rest in r.fields. The TTL and the
// class are optional, and may come in either order. owner is empty if the entry has none.
func (r *fileRecord) readHeader(e dnswire.Entry) (owner string, hasTTL bool, err error) {
	fields := e.Fields
	if !e.Indented {
		owner, fields = fields[0], fields[1:]
	}
	r.class = "IN"
	for i, field := range fields {
		switch word := strings.ToUpper(field); {
		case word[0] >= '0' && word[0] <= '9' && !hasTTL:
			if slices.ContainsFunc(fields, isGdnsdType) {
				field, _, _ = strings.Cut(field, "/") // MAX/MIN
			}
			if r.ttl, err = dnswire.ParseTTL(field); err != nil {
				return "", false, err
			}
			hasTTL = true
		case word == "CLASS1", strings.HasPrefix(word, "[AGE:"): // the timestamp of Windows DNS Server
		case slices.Contains([]string{"IN", "CH", "HS", "ANY", "AWS", "AZURE"}, word):
			r.class = word
		default:
			r.fields = fields[i+1:]
			r.rrtype, err = typeName(word, r.fields)
			return owner, hasTTL, err
		}
	}
	return "", false, errors.New("the record type is missing")
}

// typeName returns the canonical name of a record type. It accepts unknown names, which may be a
// provider's extensions, unless the data shows that the word is an indented owner.
func typeName(word string, data []string) (string, error) {
	if rrtype, err := dnswire.ParseType(word); err == nil {
		return dnswire.TypeName(rrtype), nil
	}
	if strings.Trim(word, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_") != "" || slices.Contains(data, "IN") {
		return "", fmt.Errorf("expected a TTL, class or record type, but found %q; a name must start at the beginning of its line", importing.Printable(word))
	}
	return word, nil
}

// readSOA checks that a SOA record belongs to the zone. In a file without $TTL, its last field is
// the default TTL (RFC 2308 §4).
func (z *zoneReader) readSOA(r *fileRecord, owner string, hasTTL bool) error {
	if z.isZoneWithoutDot(owner) || z.cloudflare && r.owner == dnswire.Root { // both occur in Cloudflare's exports
		r.owner = z.zone
	}
	if r.owner != z.zone {
		return fmt.Errorf("this is the SOA record of %s, but the zone being imported is %s", r.owner, z.zone)
	}
	z.soaCount++
	const soaFields = 7
	if len(r.fields) == soaFields {
		if _, err := strconv.ParseUint(r.fields[2], 10, 32); err != nil {
			r.fields[2] = "1" // the serial is not imported, and is often a placeholder for a script
		}
	}
	if !hasTTL && !z.fixedTTL && len(r.fields) > 0 {
		if minimum, err := dnswire.ParseTTL(r.fields[len(r.fields)-1]); err == nil {
			r.ttl, z.ttl, z.fixedTTL = minimum, minimum, true
		}
	}
	return nil
}

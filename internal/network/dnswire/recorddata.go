package dnswire

import (
	"errors"
	"fmt"
	"strings"

	"github.com/miekg/dns"
)

// Data returns the data of a record in zone file syntax, with full names.
func (r *Record) Data() string {
	if a, ok := r.RR.(*dns.A); ok && a.A != nil { // most records, so worth a shortcut
		return a.A.String()
	}
	if null, ok := r.RR.(*dns.NULL); ok { // NULL records have no presentation format
		return fmt.Sprintf(`\# %d %x`, len(null.Data), null.Data)
	}
	fields := strings.SplitN(r.RR.String(), "\t", 5) // the data is the fifth field, after the name, TTL, class and type
	return fields[len(fields)-1]
}

// ParseData validates the data of one record and returns it in canonical zone file syntax. head
// supplies the record's name and type. Data without quotes must not contain a semicolon, because
// the rest would be dropped as a comment.
func ParseData(head Record, data string, origin Name) (string, error) {
	r, err := ParseRecord(head, data, origin)
	if err != nil {
		return "", err
	}
	return r.Data(), nil
}

// ParseRecord is like ParseData, but returns the whole record. Its TTL is 0.
func ParseRecord(head Record, data string, origin Name) (Record, error) {
	if strings.ContainsAny(data, "\r\n") || len(data) > MaxEntryOctets {
		return Record{}, fmt.Errorf("must be one line of at most %d bytes", MaxEntryOctets)
	}
	if !strings.Contains(data, `"`) && (head.Type == dns.TypeTXT && strings.Contains(data, " ") && !strings.HasPrefix(data, `\# `) || strings.Contains(strings.ReplaceAll(data, `\;`, ""), ";")) {
		return Record{}, errors.New("text with spaces or semicolons must be in double quotes")
	}
	z := &zoneParser{origin: origin, owner: head.Name, buf: make([]byte, 2048+2*len(data))}
	if z.read(" 0 IN " + TypeName(head.Type) + " " + data); len(z.errs) > 0 {
		return Record{}, errors.New(z.errs[0].Problem)
	}
	return z.records[0], nil
}

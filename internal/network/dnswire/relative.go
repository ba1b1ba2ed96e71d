package dnswire

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/miekg/dns"
)

// A name without a trailing dot is relative in zone file syntax, whereas most other sources write
// full names that way. This file finds the names that were probably meant as full ones.

// RelativeNameWarnings returns a warning for each name in a record set that looks like a full name,
// but has no trailing dot. zones lists the served zones. Names are relative to the first.
func RelativeNameWarnings(name, rrtype string, values []string, zones []Name) (out []string) {
	warn := func(written string) {
		full := written + "." + string(zones[0])
		out = append(out, fmt.Sprintf("%q has no trailing dot, so it means %s If it is a full name, write %q. Otherwise write %q.",
			written, full, written+".", full))
	}
	if looksFull(name, zones) {
		warn(name)
	}
	t, err := ParseType(rrtype)
	if err != nil {
		return out
	}
	head := Record{Name: zones[0], Type: t}
	for _, value := range values {
		r, err := ParseRecord(head, value, zones[0])
		atRoot, rootErr := ParseRecord(head, value, Root)
		if err != nil || rootErr != nil {
			continue
		}
		meant := r.dataNames()
		for _, n := range atRoot.dataNames() {
			if n.hasSeveralLabels() && !slices.Contains(meant, n) {
				warn(strings.TrimSuffix(string(n), "."))
			}
		}
	}
	return out
}

// looksFull reports whether the relative name of a record ends like a full one. Having dots is not
// enough, because names such as _sip._tcp and *.dev are common.
func looksFull(written string, zones []Name) bool {
	n, err := ParseName(written)
	if err != nil || absoluteText(written) {
		return false
	}
	endsLike := func(other Name) bool { return n == other || n.hasSeveralLabels() && n.topLabel() == other.topLabel() }
	return slices.ContainsFunc(zones, endsLike) || n.hasSeveralLabels() && slices.Contains([]Name{"com.", "net.", "org."}, n.topLabel())
}

func (n Name) hasSeveralLabels() bool { return n != Root && n.Parent() != Root }

// topLabel returns the top-level domain of n.
func (n Name) topLabel() Name {
	for n.hasSeveralLabels() {
		n = n.Parent()
	}
	return n
}

// dataNames returns the names in a record's data, whatever its type.
func (r *Record) dataNames() (out []Name) {
	switch r.Type { // most records, so worth a shortcut
	case TypeA, TypeAAAA, dns.TypeTXT:
		return nil
	case TypeCNAME, dns.TypeMX, dns.TypePTR:
		if target, ok := r.Target(); ok {
			return []Name{target}
		}
	}
	quoted := false
	for field := range strings.FieldsSeq(r.Data()) {
		quotes := strings.Count(strings.ReplaceAll(strings.ReplaceAll(field, `\\`, ""), `\"`, ""), `"`)
		if !quoted && quotes == 0 && absoluteText(field) {
			if n, err := ParseName(field); err == nil {
				out = append(out, n)
			}
		}
		quoted = quoted != (quotes%2 == 1)
	}
	return out
}

// MissingDots finds the names in parsed records that seem to have had the origin appended by
// mistake: those that contain a zone twice, and those in record data that lead into a part of the
// zone where no name exists. existing lists the names that have no record, and zones the served zones.
func MissingDots(records []Record, existing, zones []Name) (out []RecordError) {
	populated := sync.OnceValue(func() map[Name]bool { return withAncestors(records, existing) })
	check := func(line int, n Name, isPopulated func(Name) bool) {
		if written, ok := withoutAppendedZone(n, zones, isPopulated); ok {
			out = append(out, RecordError{Line: line, Problem: fmt.Sprintf(
				"%s looks like a full name with the zone appended; if so, write it with a trailing dot, as %q", n, string(written))})
		}
	}
	for i := range records {
		r := &records[i]
		for _, n := range r.dataNames() {
			check(r.Line, n, func(above Name) bool { return populated()[above] })
		}
		check(r.Line, r.Name, func(Name) bool { return true })
	}
	return out
}

// withAncestors returns the names of the records, the other names, and all names above them.
func withAncestors(records []Record, others []Name) map[Name]bool {
	out := make(map[Name]bool, len(records)+len(others))
	add := func(n Name) {
		for ; n != Root && !out[n]; n = n.Parent() {
			out[n] = true
		}
	}
	for _, n := range others {
		add(n)
	}
	for i := range records {
		add(records[i].Name)
	}
	return out
}

func withoutAppendedZone(n Name, zones []Name, isPopulated func(Name) bool) (Name, bool) {
	for _, zone := range zones {
		if n == zone || zone == Root || !n.IsSubdomainOf(zone) {
			continue
		}
		written := n[:len(n)-len(zone)]
		if !written.hasSeveralLabels() {
			continue
		}
		top := written.topLabel()
		dangling := !strings.ContainsAny(string(top), "_0123456789") && !isPopulated(n[len(written)-len(top):])
		if dangling || slices.ContainsFunc(zones, written.IsSubdomainOf) {
			return written, true
		}
	}
	return "", false
}

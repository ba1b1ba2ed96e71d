package resource

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/network/dnswire"
)

const recordSet = "recordSet"

// setKey identifies a record set.
type setKey struct {
	name   dnswire.Name
	rrtype uint16
}

// openRecordSets groups the matching static records by name and type, and adds them to the list of
// record sets. That list holds only those that were asked for, because a zone can have 100,000.
func (d *Document) openRecordSets(matches func(dnswire.Name) bool) {
	list := api.ResourceKindOf(recordSet).List
	sets, _ := d.root[list].([]any)
	records, added := d.source.Records().Records, map[setKey]object{}
	for i := range records {
		r := &records[i]
		key := setKey{r.Name, r.Type}
		if !matches(r.Name) || d.opened[key] != nil {
			continue
		}
		if added[key] == nil {
			added[key] = object{
				"name": d.relative(string(r.Name)), "type": dnswire.TypeName(r.Type), "ttl": float64(r.TTL),
				"values": []any{},
			}
			sets = append(sets, added[key])
		}
		added[key]["values"] = append(added[key]["values"].([]any), r.Data())
	}
	for key, set := range added {
		d.opened[key] = maps.Clone(set)
	}
	d.root[list] = sets
}

// openRecordSet opens the record sets that NAME:TYPE may refer to.
func (d *Document) openRecordSet(name string) {
	owner, _, _ := strings.Cut(name, ":")
	full, _ := d.fullName(owner) // no record has an invalid name
	d.openRecordSets(func(n dnswire.Name) bool { return n == full })
}

func (d *Document) fullName(name string) (dnswire.Name, error) {
	if !strings.HasSuffix(name, ".") {
		name = strings.TrimPrefix(name+"."+text(d.root, "zone"), "@.")
	}
	return dnswire.ParseName(name)
}

// storeRecordSets writes changed record sets back as text. Each line has its full name and
// TTL, because in zone file syntax a record can inherit them from one that was removed.
func (d *Document) storeRecordSets() error {
	k := api.ResourceKindOf(recordSet)
	sets, _ := d.root[k.List].([]any)
	delete(d.root, k.List)
	changed, lines, order := len(sets) != len(d.opened), map[setKey][]byte{}, []setKey{}
	for _, set := range sets {
		head, err := d.recordHeader(asObject(set))
		key := setKey{head.Name, head.Type}
		if err == nil {
			lines[key], err = d.appendRecordSet(lines[key], head, asObject(set))
		}
		if err != nil {
			return fmt.Errorf("record set %q: %w", nameOf(k, asObject(set)), err)
		}
		changed, order = changed || !reflect.DeepEqual(set, d.opened[key]), append(order, key)
	}
	if !changed {
		return nil
	}
	return d.replaceRecords(lines, order)
}

// replaceRecords puts lines in the place of the opened record sets, and the remaining ones at the end.
func (d *Document) replaceRecords(lines map[setKey][]byte, order []setKey) error {
	file := d.source.Records()
	if len(file.Errors) > 0 { // those entries would be lost
		return fmt.Errorf("records: line %d: %s", file.Errors[0].Line, file.Errors[0].Problem)
	}
	out := make([]byte, 0, len(d.source.Document))
	place := func(key setKey) {
		out = append(out, lines[key]...)
		delete(lines, key)
	}
	for _, r := range groupedBySet(file.Records) {
		if key := (setKey{r.Name, r.Type}); d.opened[key] != nil {
			place(key)
		} else {
			out = append(append(r.AppendHeader(out), r.Data()...), '\n')
		}
	}
	for _, key := range order {
		place(key)
	}
	d.root["records"] = string(out)
	return nil
}

// groupedRecord is a record with the position of the first record in its set.
type groupedRecord struct {
	*dnswire.Record
	first int
}

func groupedBySet(records []dnswire.Record) []groupedRecord {
	out, firsts := make([]groupedRecord, len(records)), make(map[setKey]int, len(records))
	for i := range records {
		key := setKey{records[i].Name, records[i].Type}
		first, known := firsts[key]
		if !known {
			first, firsts[key] = i, i
		}
		out[i] = groupedRecord{&records[i], first}
	}
	slices.SortStableFunc(out, func(a, b groupedRecord) int { return a.first - b.first })
	return out
}

func (d *Document) appendRecordSet(out []byte, head dnswire.Record, set object) ([]byte, error) {
	var values []string
	if convert(set["values"], &values) != nil || len(values) == 0 {
		return nil, errors.New(`values: must be a list of at least one string, such as ["192.0.2.1"]`)
	}
	zone, _ := dnswire.ParseHostName(text(d.root, "zone"))
	for _, value := range values {
		data, err := dnswire.ParseData(head, value, zone)
		if err != nil {
			return nil, fmt.Errorf("values: %.80q: %w", value, err)
		}
		out = append(head.AppendHeader(out), data+"\n"...)
	}
	return out, nil
}

// recordHeader returns the name, type and TTL of a record set.
func (d *Document) recordHeader(set object) (r dnswire.Record, err error) {
	for key := range set {
		if !slices.Contains([]string{"name", "type", "ttl", "values"}, key) {
			return r, fmt.Errorf("unknown key %.80q; the allowed keys are name, type, ttl and values", key)
		}
	}
	r.TTL = configs.RecordTTL
	if convert(set["ttl"], &r.TTL) != nil || r.TTL > dnswire.MaxTTL {
		return r, fmt.Errorf("ttl: must be an integer between 0 and %d", dnswire.MaxTTL)
	}
	if r.Type, err = dnswire.ParseType(text(set, "type")); err != nil {
		return r, fmt.Errorf("the name must have the form NAME:TYPE, such as mail:MX: %w", err)
	}
	r.Name, err = d.fullName(text(set, "name"))
	return r, err
}

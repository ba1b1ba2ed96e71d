package resource

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/network/dnswire"
)

const recordSet = "recordSet"

// recordSets groups the static records by name and type.
func (d *Document) recordSets() []any {
	zone, _ := dnswire.ParseHostName(text(d.root, "zone")) // the compiler checks the zone and its records
	records, _ := dnswire.ParseRecords(text(d.root, "records"), zone, configs.RecordTTL, anyZone)
	sets, byName := []any{}, map[[2]string]object{}
	for i := range records {
		r := &records[i]
		key := [2]string{d.relative(string(r.Name)), dnswire.TypeName(r.Type)}
		if byName[key] == nil {
			byName[key] = object{"name": key[0], "type": key[1], "ttl": float64(r.TTL), "values": []any{}}
			sets = append(sets, byName[key])
		}
		byName[key]["values"] = append(byName[key]["values"].([]any), r.Data())
	}
	return sets
}

// anyZone lets the parser accept every $ORIGIN, whichever zones an edit adds or removes.
const anyZone dnswire.Name = "."

// storeRecordSets writes changed record sets back as text. Each line has its full name and
// TTL, because in zone file syntax a record can inherit them from one that was removed.
func (d *Document) storeRecordSets() error {
	k := api.ResourceKindOf(recordSet)
	sets, opened := d.root[k.List].([]any)
	delete(d.root, k.List)
	if !opened || reflect.DeepEqual(sets, d.recordSets()) {
		return nil
	}
	var out strings.Builder
	for _, set := range sets {
		if err := d.writeRecordSet(&out, asObject(set)); err != nil {
			return fmt.Errorf("record set %q: %w", nameOf(k, asObject(set)), err)
		}
	}
	d.root["records"] = out.String()
	return nil
}

func (d *Document) writeRecordSet(out *strings.Builder, set object) error {
	head, err := d.recordHeader(set)
	if err != nil {
		return err
	}
	var values []string
	if convert(set["values"], &values) != nil || len(values) == 0 {
		return errors.New(`values: must be a list of at least one string, such as ["192.0.2.1"]`)
	}
	zone, _ := dnswire.ParseHostName(text(d.root, "zone"))
	for _, value := range values {
		data, err := dnswire.ParseData(head, value, zone)
		if err != nil {
			return fmt.Errorf("values: %.80q: %w", value, err)
		}
		fmt.Fprintf(out, "%s %d IN %s %s\n", head.Name, head.TTL, dnswire.TypeName(head.Type), data)
	}
	return nil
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
	name := text(set, "name")
	if !strings.HasSuffix(name, ".") {
		name = strings.TrimPrefix(name+"."+text(d.root, "zone"), "@.")
	}
	r.Name, err = dnswire.ParseName(name)
	return r, err
}

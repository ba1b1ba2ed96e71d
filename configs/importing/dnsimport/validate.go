package dnsimport

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"meridian/configs/importing"
	"meridian/internal/network/dnswire"
)

// documentName is the file that notes about the whole document refer to.
const documentName = "service.yaml"

// maxRounds limits how often the document is validated. Each round removes the rejected groups.
const maxRounds = 100

// draft is a service document, with the group that each of its parts came from.
type draft struct {
	json      []byte
	records   []dnswire.Record // Line is the line in the records key
	lines     []*Group         // parallel to records
	profiles  []*Group
	locations [][]*Group
}

// validate refuses groups until the rest pass the check. It returns nil if no document can be made.
func (b *Builder) validate() *draft {
	for range maxRounds {
		b.refuseDependents()
		groups := b.supported()
		if len(groups) == 0 {
			return b.fail("there are no records that can be imported")
		}
		d := &draft{}
		if !d.addRecords(b.Zone, groups) {
			continue
		}
		if len(d.records) > dnswire.MaxRecords {
			return b.fail("the zone has %d records; the limit is %d", len(d.records), dnswire.MaxRecords)
		}
		if err := b.encode(d, groups); err != nil {
			return b.fail("%v", err)
		}
		problems := b.options.Check(d.json, nil)
		if len(problems) == 0 {
			return d
		}
		if !d.refuseRejected(problems) {
			for _, p := range problems {
				b.Refused = append(b.Refused, importing.Note{File: documentName, Path: p.Path, Message: p.Message})
			}
			return nil
		}
	}
	return b.fail("too many records were rejected; correct or remove those listed and import again")
}

func (b *Builder) fail(format string, args ...any) *draft {
	b.Refused = append(b.Refused, importing.Note{File: documentName, Message: fmt.Sprintf(format, args...)})
	return nil
}

// refuseDependents refuses the groups that need an unsupported group, directly or indirectly.
func (b *Builder) refuseDependents() {
	var queue []*Group
	dependents := map[*Group][]*Group{}
	for _, g := range b.groups {
		for _, needed := range g.Needs {
			dependents[needed] = append(dependents[needed], g)
		}
		if g.unsupported() {
			queue = append(queue, g)
		}
	}
	for ; len(queue) > 0; queue = queue[1:] {
		for _, g := range dependents[queue[0]] {
			if !g.unsupported() {
				g.Refuse("it depends on %s %s, which is not imported", queue[0].Name, queue[0].Type)
				queue = append(queue, g)
			}
		}
	}
}

// addRecords collects the static records and reports whether they are valid together. It refuses
// all invalid groups in one pass, whereas Options.Check lists only the first problems.
func (d *draft) addRecords(zone dnswire.Name, groups []*Group) bool {
	var dynamic []dnswire.Name
	for _, g := range groups {
		if len(g.Profiles) > 0 {
			dynamic = append(dynamic, g.owner())
		}
		for _, r := range g.records {
			r.Line = len(d.records) + 1
			d.records, d.lines = append(d.records, r), append(d.lines, g)
		}
	}
	errs := dnswire.CheckZone(zone, d.records, dynamic)
	// Invalid CNAMEs go first, because the records that point to them may be valid without them.
	if aliases := slices.DeleteFunc(slices.Clone(errs), func(e dnswire.RecordError) bool { return d.lines[e.Line-1].Type != "CNAME" }); len(aliases) > 0 {
		errs = aliases
	}
	line := regexp.MustCompile(`\bline \d+`)
	for _, e := range errs {
		d.lines[e.Line-1].Refuse("%s", line.ReplaceAllStringFunc(e.Problem, func(text string) string {
			if other := item(d.lines, strings.TrimPrefix(text, "line "), 1); other != nil {
				return other.Path
			}
			return text
		}))
	}
	return len(errs) == 0
}

// encode writes the document of the groups to d.
func (b *Builder) encode(d *draft, groups []*Group) (err error) {
	var profiles, locations []importing.Table
	locationAt := map[string]int{}
	for _, g := range groups {
		for _, p := range g.Profiles {
			profiles, d.profiles = append(profiles, p), append(d.profiles, g)
		}
		for _, l := range g.Locations {
			name := l.Text("name")
			if _, known := locationAt[name]; !known {
				locationAt[name] = len(locations)
				locations, d.locations = append(locations, l), append(d.locations, nil)
			}
			d.locations[locationAt[name]] = append(d.locations[locationAt[name]], g)
		}
	}
	// The placeholders are outside the zone, so that they cannot hide an imported name.
	doc := importing.Table{
		{"name", b.options.Name},
		{"zone", strings.TrimSuffix(string(b.Zone), ".")},
		{"nameServers", []importing.Table{{{"name", "ns1.placeholder.invalid"}}, {{"name", "ns2.placeholder.invalid"}}}},
		{"generatedNames", "used"},
	}
	optional := func(key string, size int, value any) {
		if size > 0 {
			doc.Set(key, value)
		}
	}
	optional("soa", len(b.soa), b.soa)
	optional("locations", len(locations), locations)
	optional("profiles", len(profiles), profiles)
	optional("records", len(d.records), b.recordsText(d.records))
	d.json, err = json.Marshal(doc)
	return err
}

// recordsText returns the records in zone file syntax, one on each line.
func (b *Builder) recordsText(records []dnswire.Record) string {
	var text strings.Builder
	for _, r := range records {
		if strings.HasPrefix(string(r.Name), "$") { // would start a directive
			text.WriteByte('\\')
		}
		fmt.Fprintf(&text, "%s %d %s %s\n", b.Relative(r.Name), r.TTL, dnswire.TypeName(r.Type), strings.TrimSpace(r.Data()))
	}
	return text.String()
}

// refuseRejected refuses the groups that the problems refer to, and reports whether there were any.
func (d *draft) refuseRejected(problems []importing.Problem) (found bool) {
	entry := regexp.MustCompile(`^(profiles|locations)\[(\d+)\]\.?(.*)`)
	record := regexp.MustCompile(`(?s)^(.*?)(?: \(line (\d+) of the records\).*)?$`)
	refuse := func(reason string, groups ...*Group) {
		for _, g := range groups {
			if g != nil {
				g.Refuse("%s", strings.TrimPrefix(reason, ": "))
				found = true
			}
		}
	}
	for _, p := range problems {
		switch m := entry.FindStringSubmatch(p.Path); {
		case p.Path == "records":
			m = record.FindStringSubmatch(p.Message)
			refuse(m[1], item(d.lines, cmp.Or(m[2], "1"), 1))
		case m == nil:
		case m[1] == "profiles":
			refuse(m[3]+": "+p.Message, item(d.profiles, m[2], 0))
		default:
			refuse("location: "+p.Message, item(d.locations, m[2], 0)...)
		}
	}
	return found
}

// item returns the entry of a list whose numbering starts at first, or the zero value.
func item[T any](list []T, number string, first int) (entry T) {
	if i, err := strconv.Atoi(number); err == nil && i >= first && i-first < len(list) {
		return list[i-first]
	}
	return entry
}

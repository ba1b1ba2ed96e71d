package challenges

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/internal/network/dnswire"
	"meridian/internal/text/duration"
)

// Records lists the live records, sorted by name. Together with SetRecord and
// DeleteRecord it implements admin.RecordSource.
func (c *Challenges) Records(context.Context) ([]api.TextRecord, error) {
	now := time.Now().UTC()
	out := []api.TextRecord{}
	for _, e := range c.table.Entries() {
		if r := &e.Value; isLive(e) {
			out = append(out, api.TextRecord{
				Name: displayName(r.Name), Text: r.Text, TTL: int(r.TTL), Expires: now.Add(r.Lifetime() - e.Record.Age).Truncate(time.Second), By: r.By,
			})
		}
	}
	slices.SortFunc(out, func(a, b api.TextRecord) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Text, b.Text)) })
	return out, nil
}

// displayName returns a name without its trailing dot.
func displayName(name dnswire.Name) string { return strings.TrimSuffix(string(name), ".") }

// SetRecord adds a record, or extends the lifetime of an existing one.
func (c *Challenges) SetRecord(ctx context.Context, name string, o api.RecordOrder, t api.ChangeOptions) (api.Change, error) {
	parsed, err := parsePermitted(name, t)
	if err != nil {
		return api.Change{}, err
	}
	e := Edit{Name: parsed, Text: o.Text, Life: DefaultLife, TTL: DefaultTTL}
	if o.For != "" {
		if e.Life, err = duration.Parse(o.For); err != nil {
			return api.Change{}, api.Errorf(api.Invalid, "invalid lifetime %.40q: must be a duration between 1s and 168h, such as 30m or P1D", o.For)
		}
	}
	if o.TTL != nil {
		e.TTL = time.Duration(*o.TTL) * time.Second
	}
	return c.Change(ctx, []Edit{e}, t)
}

// DeleteRecord deletes the record with the given text, or all records at the name if
// text is empty.
func (c *Challenges) DeleteRecord(ctx context.Context, name, text string, t api.ChangeOptions) (api.Change, error) {
	parsed, err := parsePermitted(name, t)
	if err != nil {
		return api.Change{}, err
	}
	edits := []Edit{{Name: parsed, Text: text, Delete: true}}
	if text == "" {
		edits = edits[:0]
		for _, there := range c.At(parsed) {
			edits = append(edits, Edit{Name: parsed, Text: there, Delete: true})
		}
	}
	if len(edits) == 0 {
		return api.Change{}, api.Errorf(api.NotFound, "there is no temporary TXT record at %q", displayName(parsed))
	}
	return c.Change(ctx, edits, t)
}

// parsePermitted parses a name and checks that the caller may change its records.
func parsePermitted(name string, t api.ChangeOptions) (dnswire.Name, error) {
	parsed, err := dnswire.ParseName(name)
	if err != nil {
		return "", api.Errorf(api.Invalid, "%v", err)
	}
	patterns, err := dnswire.ParsePatterns(strings.Fields(t.Names))
	if err != nil || !dnswire.MatchesAny(patterns, parsed) {
		return "", api.Errorf(api.NotPermitted, "record %q is not permitted: %s may change only %s", displayName(parsed), t.By, t.Names)
	}
	return parsed, nil
}

// At returns the texts of the live records at a name.
func (c *Challenges) At(name dnswire.Name) []string {
	var out []string
	for _, t := range c.Texts() {
		if t.Name == name {
			out = append(out, t.Text)
		}
	}
	return out
}

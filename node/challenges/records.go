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

// Records lists the records that are answered, by name. With SetRecord and
// DeleteRecord it implements admin.RecordSource.
func (c *Challenges) Records(context.Context) ([]api.TextRecord, error) {
	now := time.Now().UTC()
	out := []api.TextRecord{}
	for _, e := range c.members.Replicas.Challenges.Entries() {
		if r := &e.Value; lives(e) {
			out = append(out, api.TextRecord{
				Name: shown(r.Name), Text: r.Text, TTL: int(r.TTL), Expires: now.Add(r.Lifetime() - e.Record.Age).Truncate(time.Second), By: r.By,
			})
		}
	}
	slices.SortFunc(out, func(a, b api.TextRecord) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Text, b.Text)) })
	return out, nil
}

// shown is a name without its last dot.
func shown(name dnswire.Name) string { return strings.TrimSuffix(string(name), ".") }

// SetRecord sets a record.
func (c *Challenges) SetRecord(ctx context.Context, name string, o api.RecordOrder, t api.Terms) (api.Change, error) {
	parsed, err := permitted(name, t)
	if err != nil {
		return api.Change{}, err
	}
	e := Edit{Name: parsed, Text: o.Text, Life: DefaultLife, TTL: DefaultTTL}
	if o.For != "" {
		if e.Life, err = duration.Parse(o.For); err != nil {
			return api.Change{}, api.Errorf(api.Invalid, "for %.40q: want 1s to 168h, as 30m or P1D", o.For)
		}
	}
	if o.TTL != nil {
		e.TTL = time.Duration(*o.TTL) * time.Second
	}
	return c.Change(ctx, []Edit{e}, t)
}

// DeleteRecord deletes the record with a text; without one, all at the name.
func (c *Challenges) DeleteRecord(ctx context.Context, name, text string, t api.Terms) (api.Change, error) {
	parsed, err := permitted(name, t)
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
		return api.Change{}, api.Errorf(api.NotFound, "record %q: there is none that was set for a while", shown(parsed))
	}
	return c.Change(ctx, edits, t)
}

// permitted reads a name, and refuses one that the caller may not set.
func permitted(name string, t api.Terms) (dnswire.Name, error) {
	parsed, err := dnswire.ParseName(name)
	if err != nil {
		return "", api.Errorf(api.Invalid, "%v", err)
	}
	patterns, err := dnswire.ParsePatterns(strings.Fields(t.Names))
	if err != nil || !dnswire.MatchesAny(patterns, parsed) {
		return "", api.Errorf(api.NotPermitted, "record %q: %s may set only %s", shown(parsed), t.By, t.Names)
	}
	return parsed, nil
}

// At lists the texts at a name.
func (c *Challenges) At(name dnswire.Name) []string {
	var out []string
	for _, t := range c.Texts() {
		if t.Name == name {
			out = append(out, t.Text)
		}
	}
	return out
}

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v4"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/configs"
	"meridian/node"
)

// entryKind is a kind of entries of the service document that can be edited one by one.
type entryKind struct {
	noun, list, name string
	example          string
	uses             []string // LIST.KEY whose value refers to such an entry
}

func locationKind() entryKind {
	return entryKind{"location", "locations", "NAME", `"Japan East" sku.capacity=2`, []string{"endpoints.location", "drills.location", "overrides.location"}}
}

func profileKind() entryKind {
	return entryKind{"profile", "profiles", "NAME", "shop trafficRoutingMethod=Priority monitorConfig.path=/health", []string{"endpoints.profile"}}
}

func endpointKind() entryKind {
	return entryKind{"endpoint", "endpoints", "PROFILE/ENDPOINT", "shop/us target=198.51.100.20 weight=5", nil}
}

func backendKind() entryKind {
	return entryKind{"backend", "backends", "NAME", "orders url=https://orders.example.net", []string{"apis.backend", "operations.backend", "services.id"}}
}

// newEdits returns the verbs that edit entries of a kind in the plan.
func newEdits(a *adminAccess, k entryKind) []*cobra.Command {
	long := "Keys and values are those of the service document (docs/configuration.md), dots lead\n" +
		"into a key, and an empty value takes a key away. The plan is replaced only if nobody\n" +
		"has changed it meanwhile, after the checks of plan apply. Where the plan is a file,\n" +
		"it says what to change there."
	one := "a " + k.noun
	if k.noun == "endpoint" {
		one = "an " + k.noun
	}
	var out []*cobra.Command
	for _, verb := range []string{"create", "set", "delete"} {
		cmd := &cobra.Command{
			Use: verb + " " + k.name + " KEY=VALUE...", Short: map[string]string{
				"create": "Add " + one + " to the plan", "set": "Change " + one + " in the plan", "delete": "Take " + one + " out of the plan",
			}[verb], Long: long, Args: cobra.MinimumNArgs(2), Example: "  meridian " + k.noun + " " + verb + " " + k.example,
		}
		switch verb {
		case "create":
			cmd.Args = cobra.MinimumNArgs(1)
		case "delete":
			cmd.Use, cmd.Example, cmd.Args = verb+" "+k.name, "", cobra.ExactArgs(1)
		}
		out = append(out, a.orderSafe(cmd, func(ctx context.Context, c *client.Client, args []string, t api.Terms) (api.Change, error) {
			return editPlan(ctx, c, t, &edit{kind: k, verb: verb, name: args[0], values: args[1:]})
		}))
	}
	return out
}

// editPlan changes the plan in service, or explains how to change its file.
func editPlan(ctx context.Context, c *client.Client, t api.Terms, e *edit) (api.Change, error) {
	p, err := c.Plan(ctx)
	if err != nil {
		return api.Change{}, err
	}
	b, err := c.PlanDocument(ctx, p.Version.Text)
	if err != nil {
		return api.Change{}, err
	}
	if p.Source == "file" {
		return api.Change{}, inFile(&p, &b, e)
	}
	var doc yaml.Node
	if err := yaml.Unmarshal([]byte(b.Document), &doc); err != nil {
		return api.Change{}, fmt.Errorf("reading the plan: %w", err)
	}
	if err := e.apply(doc.Content[0], b.Files); err != nil {
		return api.Change{}, err
	}
	var plain any
	if err := doc.Decode(&plain); err != nil {
		return api.Change{}, err
	}
	text, err := json.Marshal(plain)
	if err != nil {
		return api.Change{}, err
	}
	b.Document, b.Version = string(text), nil
	return c.PutPlan(ctx, b, p.Version.Text, t)
}

// edit is one change of one entry.
type edit struct {
	kind       entryKind
	verb, name string
	values     []string // KEY=VALUE

	parent *yaml.Node // the node that has the list
	list   *yaml.Node // the list; nil if there is none yet
	entry  *yaml.Node // nil before it is created
	own    string     // the entry's name in its list
}

// apply changes a document.
func (e *edit) apply(doc *yaml.Node, files []api.File) error {
	if err := e.find(doc); err != nil {
		return err
	}
	switch e.verb {
	case "create":
		return e.create()
	case "set":
		return e.assign()
	}
	if users := e.users(doc, files); len(users) > 0 {
		return fmt.Errorf("%s %q is in use by %s: change that first", e.kind.noun, e.name, strings.Join(users, ", "))
	}
	e.list.Content = slices.DeleteFunc(e.list.Content, func(n *yaml.Node) bool { return n == e.entry })
	return nil
}

// find finds the entry, which must exist unless it is to be created.
func (e *edit) find(doc *yaml.Node) error {
	e.parent, e.own = doc, e.name
	if e.kind.noun == "endpoint" {
		profile, endpoint, err := splitEndpoint(e.name)
		if err != nil {
			return err
		}
		profiles := child(doc, "profiles")
		if e.parent, e.own = named(profiles, "profile", profile), endpoint; e.parent == nil {
			return fmt.Errorf("profile %q: the plan has none of that name; there are %s", profile, entryNames(profiles))
		}
	}
	e.list = child(e.parent, e.kind.list)
	e.entry = named(e.list, e.kind.noun, e.own)
	switch {
	case e.verb == "create" && e.entry != nil:
		return fmt.Errorf("%s %q: it is there already; change it with: meridian %s set", e.kind.noun, e.name, e.kind.noun)
	case e.verb != "create" && e.entry == nil:
		return fmt.Errorf("%s %q: the plan has none of that name; there are %s", e.kind.noun, e.name, entryNames(e.list))
	}
	return nil
}

// create adds the entry at the end of its list.
func (e *edit) create() error {
	e.entry = &yaml.Node{Kind: yaml.MappingNode}
	put(e.entry, "name", &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: e.own})
	if e.kind.noun == "location" && !slices.ContainsFunc(e.values, func(v string) bool { return strings.HasPrefix(v, "disableGateway=") }) {
		e.values = append(e.values, "disableGateway=true") // as location add does: it is enabled after a test
	}
	if err := e.assign(); err != nil {
		return err
	}
	if e.list == nil {
		e.list = &yaml.Node{Kind: yaml.SequenceNode}
		put(e.parent, e.kind.list, e.list)
	}
	e.list.Content = append(e.list.Content, e.entry)
	return nil
}

// assign sets the values of the entry.
func (e *edit) assign() error {
	for _, text := range e.values {
		key, value, found := strings.Cut(text, "=")
		if !found || key == "" {
			return fmt.Errorf("%q: want KEY=VALUE, such as %s", text, e.kind.example)
		}
		var read yaml.Node
		if err := yaml.Unmarshal([]byte(value), &read); err != nil {
			return fmt.Errorf("%s: %q is no value: %w", key, value, err)
		}
		into, keys := e.entry, strings.Split(key, ".")
		for _, k := range keys[:len(keys)-1] {
			next := child(into, k)
			if next == nil {
				next = &yaml.Node{Kind: yaml.MappingNode, Style: yaml.FlowStyle}
				put(into, k, next)
			}
			if next.Kind != yaml.MappingNode {
				return fmt.Errorf("%s: %s has no keys: want %s=VALUE", key, k, k)
			}
			into = next
		}
		if len(read.Content) == 0 {
			drop(into, keys[len(keys)-1])
			continue
		}
		put(into, keys[len(keys)-1], read.Content[0])
	}
	return nil
}

// child returns the value of a key; nil if there is none.
func child(n *yaml.Node, key string) *yaml.Node {
	for i := 0; n != nil && n.Kind == yaml.MappingNode && i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value == key {
			return n.Content[i+1]
		}
	}
	return nil
}

// put sets a key, at its place or as the last one.
func put(n *yaml.Node, key string, value *yaml.Node) {
	if old := child(n, key); old != nil {
		value.LineComment, value.Line, value.Column = old.LineComment, old.Line, old.Column
		*old = *value
		return
	}
	n.Content = append(n.Content, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: key}, value)
}

func drop(n *yaml.Node, key string) {
	for i := 0; i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value == key {
			n.Content = slices.Delete(n.Content, i, i+2)
			return
		}
	}
}

// named returns the entry of a list that has a name; nil for none.
func named(list *yaml.Node, noun, name string) *yaml.Node {
	for i := 0; list != nil && i < len(list.Content); i++ {
		if isNamed(noun, list.Content[i], name) {
			return list.Content[i]
		}
	}
	return nil
}

// isNamed reports whether text names an entry; for locations the id is a name
// too.
func isNamed(noun string, entry *yaml.Node, text string) bool {
	if noun != "location" {
		return strings.EqualFold(nameOf(entry), text)
	}
	id := ""
	if given := child(entry, "id"); given != nil {
		id = given.Value
	}
	return node.NamesLocation(text, nameOf(entry), id)
}

func nameOf(n *yaml.Node) string {
	if name := child(n, "name"); name != nil {
		return name.Value
	}
	return ""
}

func entryNames(list *yaml.Node) string {
	var names []string
	for i := 0; list != nil && i < len(list.Content) && i < 20; i++ {
		names = append(names, nameOf(list.Content[i]))
	}
	if len(names) == 0 {
		return "none"
	}
	return strings.Join(names, ", ")
}

// users lists what refers to the entry: other entries, and files of policies.
func (e *edit) users(doc *yaml.Node, files []api.File) []string {
	var out []string
	var walk func(n *yaml.Node, list, owner string)
	walk = func(n *yaml.Node, list, owner string) {
		for i, c := range n.Content {
			switch {
			case c == e.entry:
			case n.Kind == yaml.SequenceNode:
				walk(c, list, strings.TrimSpace(owner+" "+strings.TrimSuffix(list, "s")+" "+nameOf(c)))
			case i%2 == 0:
			case c.Kind != yaml.ScalarNode:
				walk(c, n.Content[i-1].Value, owner)
			case slices.Contains(e.kind.uses, list+"."+n.Content[i-1].Value) && isNamed(e.kind.noun, e.entry, c.Value):
				out = append(out, owner)
			}
		}
	}
	walk(doc, "", "")
	return append(out, e.policies(files)...)
}

// policies lists the files that send requests to the entry, a backend.
func (e *edit) policies(files []api.File) (out []string) {
	for _, f := range files {
		if e.kind.noun == "backend" && bytes.Contains(f.Data, []byte(`backend-id="`+e.name+`"`)) {
			out = append(out, f.Path)
		}
	}
	return out
}

// inFile explains which lines of the plan's file to change, and to what. If
// that file is on another machine, it shows the entry as it is in the plan.
func inFile(p *api.PlanState, b *api.Bundle, e *edit) error {
	text, here := []byte(b.Document), false
	if local, err := configs.LoadBundle(p.File); err == nil && local.Hash == p.Version.Hash {
		if text, err = configs.ReadDocument(p.File); err != nil {
			return fmt.Errorf("reading the plan: %w", err)
		}
		here = true
	}
	var doc yaml.Node
	if err := yaml.Unmarshal(text, &doc); err != nil {
		return fmt.Errorf("reading the plan: %w", err)
	}
	if err := e.find(doc.Content[0]); err != nil {
		return err
	}
	where, old := p.File+" of node "+p.Writer.Name, ""
	if here {
		where, old = e.place(p.File, strings.Split(string(text), "\n"))
	}
	if err := e.apply(doc.Content[0], b.Files); err != nil {
		return err
	}
	after, err := e.lines(here)
	if err != nil {
		return err
	}
	return errors.New("the plan is a file, and nothing has changed; " + map[string]string{
		"create": "add to " + e.kind.list, "set": "change the " + e.kind.noun, "delete": "take the " + e.kind.noun + " out",
	}[e.verb] + " in " + where + "\n" + old + after)
}

// place returns file and line of the entry with its lines; for a new one, those
// of the entry it follows.
func (e *edit) place(file string, lines []string) (where, old string) {
	n := e.entry
	if n == nil {
		n = e.parent
		if e.list != nil {
			n = e.list
		}
		return fmt.Sprintf("%s, behind line %d", file, lastLine(n)), ""
	}
	last := min(lastLine(n), len(lines))
	return fmt.Sprintf("%s:%d", file, n.Line), "-" + strings.Join(lines[n.Line-1:last], "\n-") + "\n"
}

func lastLine(n *yaml.Node) int {
	last := n.Line
	if n.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0 {
		last += strings.Count(n.Value, "\n")
	}
	for _, c := range n.Content {
		last = max(last, lastLine(c))
	}
	return last
}

// lines formats the changed entry, indented like its list.
func (e *edit) lines(here bool) (string, error) {
	if e.verb == "delete" {
		return "", nil
	}
	if !here {
		e.entry.Style = yaml.FlowStyle
	}
	list := &yaml.Node{Kind: yaml.SequenceNode, Content: []*yaml.Node{e.entry}}
	text, err := yaml.Dump(list, yaml.WithIndent(2), yaml.WithLineWidth(-1))
	indent := "  "
	if here && e.list.Column > 0 && e.list.Style&yaml.FlowStyle == 0 {
		indent = strings.Repeat(" ", e.list.Column-1)
	}
	return "+" + indent + strings.Join(strings.Split(strings.TrimSpace(string(text)), "\n"), "\n+"+indent), err
}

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

// entryKind describes a list in the service document whose entries can be created,
// changed and deleted from the command line.
type entryKind struct {
	noun, list, name string
	example          string
	uses             []string // keys that refer to such an entry, as LIST.KEY
}

func locationKind() entryKind {
	return entryKind{"location", "locations", "NAME", "sku.capacity=2", []string{"endpoints.location", "drills.location", "overrides.location"}}
}

func profileKind() entryKind {
	return entryKind{"profile", "profiles", "NAME", "trafficRoutingMethod=Priority", []string{"endpoints.profile"}}
}

func endpointKind() entryKind {
	return entryKind{"endpoint", "endpoints", "PROFILE/ENDPOINT", "target=198.51.100.20", nil}
}

func backendKind() entryKind {
	return entryKind{"backend", "backends", "NAME", "url=https://orders.example.net", []string{"apis.backend", "operations.backend", "services.id"}}
}

// editCommands returns the create, set and delete subcommands for a kind of entry.
func editCommands(a *globalFlags, k entryKind) []*cobra.Command {
	var out []*cobra.Command
	for _, action := range []string{"create", "set", "delete"} {
		cmd := &cobra.Command{Use: action + " " + k.name + " KEY=VALUE...", Args: cobra.MinimumNArgs(2)}
		switch action {
		case "create":
			cmd.Args = cobra.MinimumNArgs(1)
		case "delete":
			cmd.Use, cmd.Args = action+" "+k.name, cobra.ExactArgs(1)
		}
		out = append(out, a.guardedMutation(cmd, func(ctx context.Context, c *client.Client, args []string, t api.Terms) (api.Change, error) {
			return editPlan(ctx, c, t, &edit{kind: k, action: action, name: args[0], values: args[1:]})
		}))
	}
	return out
}

// editPlan applies an edit to the active plan. If the plan is read from a file, it
// returns an error that explains how to edit the file.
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
		return api.Change{}, fileEditInstructions(&p, &b, e)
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

// edit is a change to one entry of the service document.
type edit struct {
	kind         entryKind
	action, name string
	values       []string // KEY=VALUE

	parent    *yaml.Node // the mapping that contains the list
	list      *yaml.Node // nil if the list does not exist yet
	entry     *yaml.Node // nil until the entry is created
	entryName string     // the entry's name without its profile
}

// apply makes the edit in doc.
func (e *edit) apply(doc *yaml.Node, files []api.File) error {
	if err := e.find(doc); err != nil {
		return err
	}
	switch e.action {
	case "create":
		return e.create()
	case "set":
		return e.assign()
	}
	if users := e.references(doc, files); len(users) > 0 {
		return fmt.Errorf("%s %q is still used by %s; remove those references first", e.kind.noun, e.name, strings.Join(users, ", "))
	}
	e.list.Content = slices.DeleteFunc(e.list.Content, func(n *yaml.Node) bool { return n == e.entry })
	return nil
}

// find locates the entry. The entry must exist, except for create, where it must not.
func (e *edit) find(doc *yaml.Node) error {
	e.parent, e.entryName = doc, e.name
	if e.kind.noun == "endpoint" {
		profile, endpoint, err := splitEndpoint(e.name)
		if err != nil {
			return err
		}
		profiles := yamlGet(doc, "profiles")
		if e.parent, e.entryName = findEntry(profiles, "profile", profile), endpoint; e.parent == nil {
			return fmt.Errorf("profile %q is not in the plan; known profiles: %s", profile, entryNames(profiles))
		}
	}
	e.list = yamlGet(e.parent, e.kind.list)
	e.entry = findEntry(e.list, e.kind.noun, e.entryName)
	switch {
	case e.action == "create" && e.entry != nil:
		return fmt.Errorf("%s %q already exists; use \"meridian %s set\" to change it", e.kind.noun, e.name, e.kind.noun)
	case e.action != "create" && e.entry == nil:
		return fmt.Errorf("%[1]s %[2]q is not in the plan; known %[1]ss: %[3]s", e.kind.noun, e.name, entryNames(e.list))
	}
	return nil
}

// create adds the entry at the end of its list.
func (e *edit) create() error {
	e.entry = &yaml.Node{Kind: yaml.MappingNode}
	yamlSet(e.entry, "name", &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: e.entryName})
	if e.kind.noun == "location" && !slices.ContainsFunc(e.values, func(v string) bool { return strings.HasPrefix(v, "disableGateway=") }) {
		e.values = append(e.values, "disableGateway=true") // like "location add", so that it can be tested before it gets traffic
	}
	if err := e.assign(); err != nil {
		return err
	}
	if e.list == nil {
		e.list = &yaml.Node{Kind: yaml.SequenceNode}
		yamlSet(e.parent, e.kind.list, e.list)
	}
	e.list.Content = append(e.list.Content, e.entry)
	return nil
}

// assign applies the KEY=VALUE arguments to the entry.
func (e *edit) assign() error {
	for _, text := range e.values {
		key, value, found := strings.Cut(text, "=")
		if !found || key == "" {
			return fmt.Errorf("invalid argument %q: must be KEY=VALUE, such as %s", text, e.kind.example)
		}
		var read yaml.Node
		if err := yaml.Unmarshal([]byte(value), &read); err != nil {
			return fmt.Errorf("%s: %q is not a valid YAML value: %w", key, value, err)
		}
		if synonym, ok := map[string]string{"region": "azureRegion", "azureRegion": "region"}[key]; ok {
			yamlDelete(e.entry, synonym) // its old value would conflict with the new one
		}
		into, keys := e.entry, strings.Split(key, ".")
		for _, k := range keys[:len(keys)-1] {
			next := yamlGet(into, k)
			if next == nil {
				next = &yaml.Node{Kind: yaml.MappingNode, Style: yaml.FlowStyle}
				yamlSet(into, k, next)
			}
			if next.Kind != yaml.MappingNode {
				return fmt.Errorf("%s: %s has no nested keys; use %s=VALUE", key, k, k)
			}
			into = next
		}
		if len(read.Content) == 0 {
			yamlDelete(into, keys[len(keys)-1])
			continue
		}
		yamlSet(into, keys[len(keys)-1], read.Content[0])
	}
	return nil
}

// yamlGet returns the value of a key in a mapping, or nil if the key is absent.
func yamlGet(n *yaml.Node, key string) *yaml.Node {
	for i := 0; n != nil && n.Kind == yaml.MappingNode && i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value == key {
			return n.Content[i+1]
		}
	}
	return nil
}

// yamlSet replaces the value of a key in a mapping, or appends the key.
func yamlSet(n *yaml.Node, key string, value *yaml.Node) {
	if old := yamlGet(n, key); old != nil {
		value.LineComment, value.Line, value.Column = old.LineComment, old.Line, old.Column
		*old = *value
		return
	}
	n.Content = append(n.Content, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: key}, value)
}

func yamlDelete(n *yaml.Node, key string) {
	for i := 0; i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value == key {
			n.Content = slices.Delete(n.Content, i, i+2)
			return
		}
	}
}

// findEntry returns the list entry with the given name, or nil.
func findEntry(list *yaml.Node, noun, name string) *yaml.Node {
	for i := 0; list != nil && i < len(list.Content); i++ {
		if isNamed(noun, list.Content[i], name) {
			return list.Content[i]
		}
	}
	return nil
}

// isNamed reports whether text is the name of an entry. A location also matches its ID.
func isNamed(noun string, entry *yaml.Node, text string) bool {
	if noun != "location" {
		return strings.EqualFold(nameOf(entry), text)
	}
	id := ""
	if given := yamlGet(entry, "id"); given != nil {
		id = given.Value
	}
	return node.NamesLocation(text, nameOf(entry), id)
}

func nameOf(n *yaml.Node) string {
	if name := yamlGet(n, "name"); name != nil {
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

// references lists the entries and policy files that refer to the entry.
func (e *edit) references(doc *yaml.Node, files []api.File) []string {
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
	return append(out, e.policyReferences(files)...)
}

// policyReferences lists the policy files that send requests to the entry, if it is a
// backend.
func (e *edit) policyReferences(files []api.File) (out []string) {
	for _, f := range files {
		if e.kind.noun == "backend" && bytes.Contains(f.Data, []byte(`backend-id="`+e.name+`"`)) {
			out = append(out, f.Path)
		}
	}
	return out
}

// fileEditInstructions returns an error that shows the edit as a diff of the plan's
// source file. If that file is on another machine, it shows only the new entry.
func fileEditInstructions(p *api.PlanState, b *api.Bundle, e *edit) error {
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
	where, old := p.File+" on node "+p.Writer.Name, ""
	if here {
		where, old = e.position(p.File, strings.Split(string(text), "\n"))
	}
	if err := e.apply(doc.Content[0], b.Files); err != nil {
		return err
	}
	after, err := e.formatEntry(here)
	if err != nil {
		return err
	}
	return errors.New("nothing was changed, because the plan is read from a file; " + map[string]string{
		"create": "add this entry to " + e.kind.list, "set": "change the " + e.kind.noun, "delete": "remove the " + e.kind.noun,
	}[e.action] + " in " + where + "\n" + old + after)
}

// position returns the file and line of the entry, and its current text. For a new
// entry, it returns the line after which to insert it.
func (e *edit) position(file string, lines []string) (where, old string) {
	n := e.entry
	if n == nil {
		n = e.parent
		if e.list != nil {
			n = e.list
		}
		return fmt.Sprintf("%s, after line %d", file, lastLine(n)), ""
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

// formatEntry formats the changed entry as added lines of a diff, indented like its
// list.
func (e *edit) formatEntry(here bool) (string, error) {
	if e.action == "delete" {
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

package configs

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"meridian/configs/importing"
	"meridian/configs/yamldoc"
)

// importedName is the file name of an imported document while it is checked.
const importedName = "service.yaml"

// JudgeImport returns the check for importers. It compiles an
// imported service document and returns its errors. It assumes that all secrets exist.
func JudgeImport(o Options) importing.Check {
	o.Secret = func(string) (string, bool) { return placeholder, true }
	return func(document []byte, files []importing.File) []importing.Problem {
		b, err := ImportedBundle(document, files)
		if err == nil {
			_, err = b.compile(o, map[string]bool{})
		}
		return importProblems(err)
	}
}

// ImportedBundle is NewBundle for the result of an importer.
func ImportedBundle(document []byte, files []importing.File) (*Bundle, error) {
	return NewBundle(importedName, document, func(name string) ([]byte, error) {
		i := slices.IndexFunc(files, func(f importing.File) bool { return f.Name == name })
		if i < 0 {
			return nil, fs.ErrNotExist
		}
		return files[i].Data, nil
	})
}

// importProblems converts a compile error to importing.Problems, dropping the warnings.
func importProblems(err error) []importing.Problem {
	problems, ok := errors.AsType[yamldoc.Problems](err)
	if err != nil && !ok {
		return []importing.Problem{{Message: err.Error()}}
	}
	var out []importing.Problem
	for _, p := range problems {
		switch {
		case p.Warning:
		case p.File == importedName:
			out = append(out, importing.Problem{Path: p.Path, Message: p.Message})
		default:
			out = append(out, importing.Problem{File: p.File, Message: strings.TrimPrefix(p.String(), p.File+":")})
		}
	}
	return out
}

// StateSourceDefaults writes out the defaults that importers rely on, which are Azure's. into is the document that
// the import will be merged into, or nil if it becomes a new one. The resulting r.Document is YAML.
// A new document with both gateways and profiles gets geo.learn: observe, so learned latency does not change its routing.
func StateSourceDefaults(r *importing.Result, into *Bundle) error {
	b, err := ImportedBundle(r.Document, r.Files)
	if err != nil {
		return err
	}
	var file yaml.Node
	if err := yaml.Unmarshal(r.Document, &file); err != nil {
		return fmt.Errorf("reading the imported document: %w", err)
	}
	s, root := sourceDefaults{doc: &b.doc}, file.Content[0]
	if into != nil {
		s.shared = into.doc.ProfileDefaults
	} else if b.doc.usesGateways() && len(b.doc.Profiles) > 0 { // only gateways measure clients
		root.Content = append(keyAndValue("geo", map[string]any{"learn": LearnObserve}), root.Content...)
	}
	for i := range b.doc.Profiles {
		s.addToProfile(&b.doc.Profiles[i], findKey(root, "profiles").Content[i])
	}
	for i := range b.doc.Backends {
		if b.doc.Backends[i].Type != "Pool" {
			addKey(findKey(root, "backends").Content[i], "hostHeader", "backend")
		}
	}
	for i := range b.doc.APIs {
		addKey(findKey(root, "apis").Content[i], "hostHeader", "backend")
		addKey(findKey(root, "apis").Content[i], "secondAttempt", false)
	}
	inheriting := map[string]bool{}
	secret := func(string) (string, bool) { return placeholder, true }
	_, _ = b.compile(Options{Secret: secret}, inheriting) // the importer has reported any errors
	stateSkips(root, inheriting)
	r.Document, err = yaml.Marshal(root)
	return err
}

// stateSkips sets skipEnclosing wherever a document refers to one of the given policy files.
func stateSkips(n *yaml.Node, files map[string]bool) {
	if n.Kind == yaml.MappingNode {
		if policies := findKey(n, "policies"); policies != nil && files[findKey(policies, "file").Value] {
			addKey(policies, "skipEnclosing", true)
		}
	}
	for _, child := range n.Content {
		stateSkips(child, files)
	}
}

// sourceDefaults adds default values to the YAML tree of an imported document.
type sourceDefaults struct {
	doc    *ServiceDocument
	shared ProfileDefaultsDocument // of the destination
}

func (s sourceDefaults) addToProfile(d *ProfileDocument, profile *yaml.Node) {
	addKeys(profile, map[string]any{"ttl": 30, "steering": "observe"})
	if s.shared.SingleActive && d.TrafficRoutingMethod == "Priority" {
		addKey(profile, "singleActive", false)
	}
	kind := targetCheck
	if !d.probesTargets() || string(CanonicalProfileName(s.doc.Zone, d.Name)) == lower(s.doc.Name) {
		kind = serverCheck
	}
	usesShared := d.MonitorConfig != nil
	for i := range d.Endpoints {
		if e := &d.Endpoints[i]; e.MonitorConfig != nil {
			s.addToCheck(d.monitorOf(e), kind, e.Target != "", findKey(profile, "endpoints").Content[i])
		} else if e.Target != "" && e.AlwaysServe != yamldoc.Enabled {
			usesShared = true
		}
	}
	if usesShared {
		s.addToCheck(yamldoc.Or(d.MonitorConfig, MonitorDocument{}), kind, d.probesTargets(), profile)
	}
}

// addToCheck completes m, which is the monitorConfig of owner.
func (s sourceDefaults) addToCheck(m MonitorDocument, kind checkKind, ofTarget bool, owner *yaml.Node) {
	inherited := keysOf(s.shared.MonitorConfig.monitor().withTiming(builtInTiming(kind)))
	source := azureTiming()
	if kind == serverCheck {
		source = timing(5, 3, 2, 0)
	}
	keys := keysOf(completeTiming(m, kind, source).timing())
	maps.DeleteFunc(keys, func(key string, _ any) bool { return inherited[key] == nil })
	if ofTarget && m.Path == "" && protocolOf(&m).IsHTTP() {
		keys["path"] = "/"
	}
	addKeys(addKey(owner, "monitorConfig", struct{}{}), keys)
}

func findKey(mapping *yaml.Node, key string) *yaml.Node {
	for pair := range slices.Chunk(mapping.Content, 2) {
		if pair[0].Value == key {
			return pair[1]
		}
	}
	return nil
}

// addKey sets a key unless the mapping has it, and returns its value.
func addKey(mapping *yaml.Node, key string, value any) *yaml.Node {
	if findKey(mapping, key) == nil {
		mapping.Content = append(mapping.Content, keyAndValue(key, value)...)
	}
	return findKey(mapping, key)
}

func addKeys(mapping *yaml.Node, keys map[string]any) {
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		addKey(mapping, key, keys[key])
	}
}

func keyAndValue(key string, value any) []*yaml.Node {
	var mapping yaml.Node
	_ = mapping.Encode(map[string]any{key: value}) // plain values can always be encoded
	return mapping.Content
}

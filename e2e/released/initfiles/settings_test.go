//go:build linux

package initfiles

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/internal/testing/hosttest"
)

// settings maps paths such as "service.yaml Plan.Profiles[www].TTL" to their values. It omits zero values.
type settings map[string]string

// settingsOf returns the effective settings of the files that init wrote. source names them in errors.
func settingsOf(t *testing.T, source string, written files) settings {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("loading %s: %v", source, err)
		}
	}
	out := settings{}
	var gateways []configs.Gateway
	for line := range strings.Lines(written[listing]) {
		name, description, _ := strings.Cut(strings.TrimSpace(line), ": ")
		out[name] = description
		switch {
		case name == "service.yaml" || !strings.HasSuffix(name, ".yaml"):
		case strings.HasPrefix(name, "values-"):
			values, registered, err := loadValues(t, written[name], len(gateways))
			check(err)
			out.add(name+" ", reflect.ValueOf(values))
			gateways = append(gateways, registered...)
		default:
			node, err := parseNode(name, []byte(written[name]))
			check(err)
			out.add(name+" ", reflect.ValueOf(*node))
			gateways = append(gateways, node.Registration()...)
		}
	}
	noOtherFiles := func(string) ([]byte, error) { return nil, fs.ErrNotExist }
	bundle, err := configs.NewBundle("service.yaml", []byte(written["service.yaml"]), noOtherFiles)
	check(err)
	service, err := bundle.Compile(configs.Options{Gateways: gateways})
	check(err)
	service.Hash, service.Warnings, service.Notes = "", nil, nil // these depend on the text
	out.add("service.yaml ", reflect.ValueOf(*service))
	return out
}

func parseNode(name string, data []byte) (*nodefile.Node, error) {
	node, err := nodefile.Parse(name, data, func(string) (string, bool) { return "", false })
	if err != nil {
		return nil, err
	}
	node.Warnings = nil
	return node, nil
}

// podNodeFile stands in for the node files that the chart renders.
const podNodeFile = `
node: {name: pod%[1]d, location: %[2]q}
service: service.yaml
gateway: {listen: [{address: ":80"}], advertise: [192.0.2.%[1]d]}`

// loadValues returns Helm values with the chart's defaults and with each nodeConfig compiled, and the
// gateways that the release registers. index distinguishes them from those of other locations.
func loadValues(t *testing.T, text string, index int) (map[string]any, []configs.Gateway, error) {
	values := merge(parseYAML(t, hosttest.Read(t, root+"/packaging/helm/meridian/values.yaml")), parseYAML(t, text))
	var gateways []configs.Gateway
	for _, name := range []string{"core", "gateway"} {
		component := values[name].(map[string]any)
		minimal := parseYAML(t, fmt.Sprintf(podNodeFile, index+1, values["location"]))
		nodeConfig, _ := component["nodeConfig"].(map[string]any) // may be null
		data, err := yaml.Marshal(merge(minimal, nodeConfig))
		must(t, err)
		node, err := parseNode(name+".nodeConfig", data)
		if err != nil {
			return nil, nil, err
		}
		component["nodeConfig"] = node
		if name == "gateway" && component["enabled"] == true {
			gateways = node.Registration()
		}
	}
	return values, gateways, nil
}

func parseYAML(t *testing.T, text string) (out map[string]any) {
	must(t, yaml.Unmarshal([]byte(text), &out))
	return out
}

// merge writes values over base, as Helm does, and returns base.
func merge(base, values map[string]any) map[string]any {
	for key, value := range values {
		inner, isMap := value.(map[string]any)
		if innerBase, ok := base[key].(map[string]any); ok && isMap {
			value = merge(innerBase, inner)
		}
		base[key] = value
	}
	return base
}

// add stores v and everything that it contains under path.
func (s settings) add(path string, v reflect.Value) {
	member := func(name any) string { return strings.Replace(fmt.Sprint(path, ".", name), " .", " ", 1) }
	switch kind := v.Kind(); {
	case v.IsZero():
	case kind == reflect.Interface:
		s.add(path, v.Elem())
	case kind == reflect.Pointer:
		s[path] = "set" // a pointer to a zero value differs from nil
		s.add(path, v.Elem())
	case kind == reflect.Map:
		for key, value := range v.Seq2() {
			s.add(member(key), value)
		}
	case kind == reflect.Slice && !isScalar(v.Type().Elem()):
		s.addList(path, v)
	case kind == reflect.Struct && !isScalar(v.Type()):
		for field, value := range v.Fields() {
			if field.IsExported() {
				s.add(member(field.Name), value)
			}
		}
	case kind != reflect.Slice || v.Len() > 0:
		s[path] = fmt.Sprint(v)
	}
}

// addList stores elements under their names if they have distinct ones, so that a new element does not
// change the paths of the others. The order is a setting of its own.
func (s settings) addList(path string, list reflect.Value) {
	var keys []string
	for i := range list.Len() {
		key := nameOf(reflect.Indirect(list.Index(i)))
		if key == "" || slices.Contains(keys, key) {
			key = fmt.Sprint(i)
		}
		keys = append(keys, key)
		s.add(path+"["+key+"]", list.Index(i))
	}
	s.add(path, reflect.ValueOf(keys))
}

func nameOf(v reflect.Value) string {
	for _, name := range []string{"Name", "ID"} {
		if v.Kind() == reflect.Struct && v.FieldByName(name).IsValid() {
			return fmt.Sprint(v.FieldByName(name))
		}
	}
	return ""
}

// isScalar reports whether a type is printed as one value, like a number or a netip.Addr.
func isScalar(t reflect.Type) bool {
	if t.Kind() == reflect.Struct {
		hasExportedFields := slices.ContainsFunc(reflect.VisibleFields(t), reflect.StructField.IsExported)
		return !hasExportedFields && t.Implements(reflect.TypeFor[fmt.Stringer]())
	}
	return !slices.Contains([]reflect.Kind{reflect.Interface, reflect.Pointer, reflect.Map, reflect.Slice}, t.Kind())
}

// diff describes each setting that differs as "PATH: OLD -> NEW".
func diff(old, current settings) (out []string) {
	all := maps.Clone(old)
	maps.Copy(all, current)
	for _, path := range slices.Sorted(maps.Keys(all)) {
		if was, got := cmp.Or(old[path], "unset"), cmp.Or(current[path], "unset"); was != got {
			out = append(out, path+": "+was+" -> "+got)
		}
	}
	return out
}

func TestSettings(t *testing.T) {
	original := files{
		listing:     "node.yaml: -rw-r--r--\nsecrets.key: -rw-------\nservice.yaml: -rw-r--r--\n",
		"node.yaml": "node: {name: a, location: westus2}\nservice: service.yaml\n",
		"service.yaml": `
name: www
zone: gtm.example.com
nameServers: [{name: ns1.gtm.example.com, addresses: [192.0.2.1]}]
locations:
  - {name: westus2, gateways: [{name: a, addresses: [192.0.2.2]}]}
  - {name: eastus, gateways: [{name: b, addresses: [192.0.2.3]}]}
profiles: [{name: www, trafficRoutingMethod: Priority, ttl: 30}]`,
	}
	for _, c := range []struct {
		file, old, new string
		want           string // one of the changes; empty if there must be none
	}{
		{"service.yaml", "ttl: 30", `"ttl": 30, singleActive: false`, ""},
		{"node.yaml", "service:", "planSource: file # the default\nservice:", ""},
		{"service.yaml", "ttl: 30", "ttl: 10", "service.yaml Plan.Profiles[www].TTL: 30 -> 10"},
		{"service.yaml", "192.0.2.3", "192.0.2.4", "service.yaml Gateways[b].Addrs: [192.0.2.3] -> [192.0.2.4]"},
		{"node.yaml", "service:", "admin: {auth: auto}\nservice:", "node.yaml Admin.AuthRequired: true -> unset"},
		{listing, "secrets.key: -rw-------\n", "", "secrets.key: -rw------- -> unset"},
	} {
		edited := maps.Clone(original)
		edited[c.file] = strings.Replace(edited[c.file], c.old, c.new, 1)
		got := diff(settingsOf(t, "the original", original), settingsOf(t, c.new, edited))
		if c.want == "" && len(got) > 0 || c.want != "" && !slices.Contains(got, c.want) {
			t.Errorf("%q as %q: got %q, want %q", c.old, c.new, got, c.want)
		}
	}
}

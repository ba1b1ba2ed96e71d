package plandiff

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"meridian/configs"
	"meridian/configs/yamldoc"
	"meridian/healthprobe"
)

// namedSection is a top-level key of the document, with the noun for one of its entries.
type namedSection struct{ key, word string }

// GatewayChanges lists the differences in gateway configuration between b and next.
// Each line starts with "-" (removed), "+" (added) or "~" (changed, followed by the
// changed keys). Values are omitted because they may be confidential.
func GatewayChanges(b, next *configs.Bundle) []string {
	out := changesOf(b.Sections(), next.Sections(), []namedSection{
		{"apis", "API"},
		{"apiDefaults", "apiDefaults"},
		{"products", "product"},
		{"listeners", "listener"},
		{"backends", "backend"},
		{"policies", "policies"},
		{"fragments", "fragment"},
		{"namedValues", "named value"},
		{"certificates", "certificates"},
		{"clientCertificates", "client certificate"},
		{"clientAuth", "clientAuth"},
	})
	for _, f := range next.Files {
		if was := b.File(f.Name); was != nil && f.Name != next.Decoded().Geo.Latency && !bytes.Equal(was.Data, f.Data) {
			out = append(out, "~ policy file "+f.Name)
		}
	}
	return out
}

// OtherChanges is like GatewayChanges for the remaining settings, whose effect a
// comparison of DNS answers may not show.
func OtherChanges(b, next *configs.Bundle) []string {
	out := changesOf(b.Sections(), next.Sections(), []namedSection{
		{"hostnames", "hostname"},
		{"dnssec", "dnssec"},
		{"updates", "update key"},
		{"profileDefaults", "profileDefaults"},
		{"primaryNode", "primaryNode"},
		{"nodeKeys", "node key"},
		{"safety", "safety"},
		{"drills", "drill"},
		{"playbooks", "playbook"},
		{"autoscale", "autoscale setting"},
		{"notifications", "notification"},
	})
	// A missing geo section counts as an empty one, so that the keys are always named.
	if keys := changedKeys(b.Section("geo"), next.Section("geo")); len(keys) > 0 {
		out = append(out, "~ geo: "+strings.Join(keys, ", "))
	}
	return append(out, AccessChanges(b, next)...)
}

// ImpliedChanges lists the effects of a plan on entries whose own keys may be unchanged.
func ImpliedChanges(s, next *configs.Service) (out []string) {
	for i := range next.Plan.Profiles {
		p := &next.Plan.Profiles[i]
		at, known := s.FindProfile(string(p.Name))
		if known && s.Plan.Profiles[at].Name == p.Name && s.Plan.Profiles[at].SingleActive != p.SingleActive {
			out = append(out, fmt.Sprintf("~ profile %s: singleActive becomes %t", p.Name, p.SingleActive))
		}
		if manual := next.ManualFailback[p.Name]; !reflect.DeepEqual(s.PrimaryChecks[p.Name], next.PrimaryChecks[p.Name]) {
			out = append(out, fmt.Sprintf("~ profile %s: primaryCheck", p.Name))
		} else if was, known := s.ManualFailback[p.Name]; known && p.SingleActive && was != manual {
			mode := map[bool]string{true: "manual", false: "auto"}[manual]
			out = append(out, fmt.Sprintf("~ profile %s: failback becomes %s", p.Name, mode))
		}
	}
	return append(out, probeHostChanges(s, next)...)
}

func probeHostChanges(s, next *configs.Service) (out []string) {
	before := make(map[string]*healthprobe.Target, len(s.Probes))
	for i := range s.Probes {
		before[string(s.Probes[i].ID)] = &s.Probes[i]
	}
	for i := range next.Probes {
		t := &next.Probes[i]
		was := before[string(t.ID)]
		sameServer := was != nil && was.Host == t.Host && was.Check.Port == t.Check.Port
		if sameServer && t.Check.Host != "" && was.Check.Host != t.Check.Host {
			out = append(out, fmt.Sprintf("~ backend %s: probes send the Host %s", t.ID, t.Check.Host))
		}
	}
	return out
}

// AccessChanges is like GatewayChanges for the access section.
func AccessChanges(b, next *configs.Bundle) (out []string) {
	before, _ := yamldoc.SplitSections(b.Section("access"))
	after, _ := yamldoc.SplitSections(next.Section("access"))
	out = changesOf(before, after, []namedSection{{"signIn", "access.signIn"}, {"workloads", "workload"}})
	next.Decoded().Access.EachCAFile(func(name string, p *yamldoc.Path) {
		if was, is := b.File(name), next.File(name); was != nil && is != nil && !bytes.Equal(was.Data, is.Data) {
			out = append(out, "~ "+p.String())
		}
	})
	return out
}

// GrantsAccess reports whether the access section of next differs from that of b by more than
// removed rules and providers.
func GrantsAccess(b, next *configs.Bundle) bool {
	if len(AccessChanges(b, next)) == 0 {
		return false
	}
	before := providersOf(b)
	for settings, rules := range providersOf(next) {
		if !onlyRemoves(before[settings], rules) {
			return true
		}
	}
	return false
}

// onlyRemoves reports whether kept is a part of the rules before. The first matching rule decides a role, so no
// removed rule may have hidden one that gives more.
func onlyRemoves(before, kept []configs.AccessRuleDocument) bool {
	var removed []configs.AccessRuleDocument
	for _, rule := range kept {
		i := slices.IndexFunc(before, func(r configs.AccessRuleDocument) bool { return reflect.DeepEqual(r, rule) })
		if i < 0 {
			return false
		}
		removed, before = append(removed, before[:i]...), before[i+1:]
		hid := func(r configs.AccessRuleDocument) bool {
			return r.Role != rule.Role && rule.Role != "viewer" && (r.Role != "admin" || r.Profiles != nil)
		}
		if slices.ContainsFunc(removed, hid) {
			return false
		}
	}
	return true
}

// providersOf returns the rules of each identity provider, keyed by all its other settings.
func providersOf(b *configs.Bundle) map[string][]configs.AccessRuleDocument {
	out, access := map[string][]configs.AccessRuleDocument{}, b.Decoded().Access
	add := func(provider any, rules *[]configs.AccessRuleDocument, caFile string) {
		list := *rules
		*rules = nil
		settings, _ := json.Marshal(provider) // documents have only plain values
		if ca := b.File(caFile); ca != nil {
			settings = append(settings, ca.Data...)
		}
		out[string(settings)] = list
	}
	if access.SignIn != nil {
		signIn := *access.SignIn
		add(&signIn, &signIn.Rules, signIn.CAFile)
	}
	for _, w := range access.Workloads {
		add(&w, &w.Rules, w.CAFile)
	}
	return out
}

// changesOf compares some keys of two JSON objects.
func changesOf(before, after []yamldoc.Section, keys []namedSection) (out []string) {
	for _, s := range keys {
		if was, is := yamldoc.FindSection(before, s.key), yamldoc.FindSection(after, s.key); was.JSON != is.JSON {
			out = append(out, entryChanges(entriesNotIn(was, is, s.word), entriesNotIn(is, was, s.word))...)
		}
	}
	return out
}

// entriesNotIn returns the entries of a list that another version of it lacks, keyed by word and the entry's
// name. Any other value is returned as a single entry.
func entriesNotIn(s, other yamldoc.Section, word string) map[string]string {
	if s.Entries == nil && s.JSON != "" {
		return map[string]string{word: s.JSON}
	}
	out, unchanged := map[string]string{}, make(map[string]bool, len(other.Entries))
	for _, entry := range other.Entries {
		unchanged[entry] = true
	}
	for _, entry := range s.Entries {
		if !unchanged[entry] {
			out[word+" "+yamldoc.EntryName(entry)] = entry
		}
	}
	return out
}

// entryChanges describes the results of entriesNotIn, sorted by name.
func entryChanges(before, after map[string]string) (out []string) {
	names := slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		switch was, is := before[name], after[name]; {
		case is == "":
			out = append(out, "- "+name)
		case was == "":
			out = append(out, "+ "+name)
		case !strings.HasPrefix(is, "{"):
			out = append(out, "~ "+name)
		default:
			out = append(out, "~ "+name+": "+strings.Join(changedKeys(was, is), ", "))
		}
	}
	return out
}

// changedKeys returns the sorted keys in which two JSON objects differ, and names the changed operations of an API.
func changedKeys(before, after string) (keys []string) {
	was, _ := yamldoc.SplitSections(before) // a missing object has no keys
	is, _ := yamldoc.SplitSections(after)
	for _, s := range slices.Concat(was, is) {
		if yamldoc.FindSection(was, s.Key).JSON != yamldoc.FindSection(is, s.Key).JSON && !slices.Contains(keys, s.Key) {
			keys = append(keys, s.Key)
		}
	}
	slices.Sort(keys)
	if operations := changesOf(was, is, []namedSection{{"operations", "operation"}}); len(operations) > 0 {
		at := slices.Index(keys, "operations")
		keys = slices.Replace(keys, at, at+1, operations...)
	}
	return keys
}

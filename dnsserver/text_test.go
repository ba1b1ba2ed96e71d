package dnsserver

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"pgregory.net/rapid"

	"meridian/internal/network/dnswire"
)

// textNames are names of every kind that the test zone has, with some that only
// texts can make.
func textNames() []string {
	return []string{
		"gtm.test.", "www.gtm.test.", "_acme-challenge.gtm.test.", "_acme-challenge.www.gtm.test.", "_acme-challenge.off.gtm.test.",
		"a.b.off.gtm.test.", "single.gtm.test.", "offtxt.gtm.test.", "x.wild.gtm.test.", "_acme-challenge.y.wild.gtm.test.", "*.wild.gtm.test.",
		"*.new.gtm.test.", "a.new.gtm.test.", "ent.gtm.test.", "a.ent.gtm.test.", "big.gtm.test.", "nx.gtm.test.", "b.a.nx.gtm.test.",
		"alias.gtm.test.", "chain1.gtm.test.", "sub.gtm.test.", "host.sub.gtm.test.", "other.example.",
	}
}

// TestTextsAreRecords compares the answers of a view with texts to those of a
// view that has the same as static records, the slow way: for every name, also
// above and below them, and several types. The static zone repeats the wildcard's
// records wherever a text would otherwise hide them.
func TestTextsAreRecords(t *testing.T) {
	world := newWorld(t)
	rapid.Check(t, func(rt *rapid.T) {
		var texts []Text
		static := world.content
		zone := static.Zones[0]
		for range rapid.IntRange(1, 5).Draw(rt, "texts") {
			name := dnswire.Name(rapid.SampledFrom(textNames()).Draw(rt, "name"))
			if world.view.CheckText(name) != nil {
				continue
			}
			text := strings.Repeat("x", rapid.SampledFrom([]int{0, 1, 43, 255, 256, 600}).Draw(rt, "size"))
			texts = append(texts, Text{Name: name, Text: text, TTL: 300})
			parts := []string{text[:min(255, len(text))]}
			for rest := text[len(parts[0]):]; rest != ""; rest = rest[min(255, len(rest)):] {
				parts = append(parts, rest[:min(255, len(rest))])
			}
			rr := &dns.TXT{Hdr: dns.RR_Header{Name: string(name), Rrtype: dns.TypeTXT, Class: dns.ClassINET, Ttl: 300}, Txt: parts}
			zone.Records = append(slices.Clip(zone.Records), wildcardCopies(t, name)...)
			zone.Records = append(zone.Records, dnswire.Record{Name: name, Type: dns.TypeTXT, TTL: 300, RR: rr})
		}
		static.Zones = []Zone{zone}
		want, err := Build(static, nil)
		if err != nil {
			rt.Fatal(err)
		}
		slow, fast := newTestWorker(t, unlimited(), want), newTestWorker(t, unlimited(), world.view.WithTexts(texts))
		name := rapid.SampledFrom([]string{"", "x.", "*.", "_acme-challenge.", "a.b."}).Draw(rt, "below") + rapid.SampledFrom(textNames()).Draw(rt, "asked")
		for _, rrtype := range []string{"TXT", "A", "MX", "ANY", "NS", "CNAME"} {
			query := mustQuery(t, rrtype+" "+name+" +subnet=81.0.0.0/24")
			now := time.Unix(1000, 0)
			if got, want := fast.respond(nil, query, someClient(TCP), now), slow.respond(nil, query, someClient(TCP), now); string(got) != string(want) {
				rt.Fatalf("%s %s with %v:\ngot  %v\nwant %v", rrtype, name, texts, unpacked(got), unpacked(want))
			}
		}
	})
}

// wildcardCopies returns the records that keep *.wild in effect around a text at one
// of textNames.
func wildcardCopies(t *testing.T, name dnswire.Name) []dnswire.Record {
	t.Helper()
	var text string
	for _, owner := range map[dnswire.Name][]string{
		"x.wild.gtm.test.":                 {"x.wild", "*.x.wild"},
		"_acme-challenge.y.wild.gtm.test.": {"y.wild", "*.y.wild", "*._acme-challenge.y.wild"},
	}[name] {
		text += owner + " TXT \"wild\"\n" + owner + " MX 10 mail\n"
	}
	records, problems := dnswire.ParseRecords(text, testZone, 300)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	return records
}

// TestTextsKeepWildcards: with each kind of wildcard, temporary records are answered
// and change no other answer for a host.
func TestTextsKeepWildcards(t *testing.T) {
	for _, kind := range []struct{ records, profile string }{
		{records: "* A 192.0.2.7\n* MX 10 mail"}, {records: "* CNAME www.example.net."}, {profile: "single"}, {profile: "alias"},
	} {
		content := newWorld(t).content
		zone := &content.Zones[0]
		if kind.profile != "" {
			zone.Profiles["*.gtm.test."] = zone.Profiles[dnswire.Name(kind.profile)+".gtm.test."]
		}
		records, problems := dnswire.ParseRecords(kind.records, testZone, 300)
		zone.Records = append(zone.Records, records...)
		before, err := Build(content, nil)
		if err != nil || len(problems) > 0 {
			t.Fatal(err, problems)
		}
		texts := []Text{{"_acme-challenge.shop.eu.gtm.test.", "a", 5}, {"host.gtm.test.", "b", 5}, {"*.new.gtm.test.", "c", 5}}
		after := before.WithTexts(texts)
		ask := func(v *View, name dnswire.Name, rrtype uint16) string {
			reply, err := v.Ask(Question{Name: name, Type: rrtype, Resolver: someClient(TCP).Addr})
			if err != nil {
				t.Fatal(err)
			}
			return fmt.Sprint(reply.Rcode, reply.Answers)
		}
		for _, host := range []dnswire.Name{"shop.eu", "eu", "other.eu", "a.b.shop.eu", "host", "a.host", "new", "a.new"} {
			for _, rrtype := range []uint16{dns.TypeA, dns.TypeAAAA, dns.TypeMX, dns.TypeCNAME} {
				if got, want := ask(after, host+".gtm.test.", rrtype), ask(before, host+".gtm.test.", rrtype); got != want {
					t.Errorf("%v: %s %s: got %s, want %s", kind, host, dns.Type(rrtype), got, want)
				}
			}
		}
		for _, text := range texts {
			if got, want := ask(after, text.Name, dns.TypeTXT), fmt.Sprintf("NOERROR[{%s TXT 5 %q}]", text.Name, text.Text); strings.Replace(got, " [", "[", 1) != want {
				t.Errorf("%v: got %s, want %s", kind, got, want)
			}
		}
		if got := ask(after, texts[0].Name, dns.TypeCNAME); strings.Contains(got, "CNAME") {
			t.Errorf("%v: got %s, want no CNAME at the challenge", kind, got)
		}
	}
}

func unpacked(reply []byte) string {
	var m dns.Msg
	if err := m.Unpack(reply); err != nil {
		return err.Error()
	}
	return m.String()
}

// TestTextsStay: a publish keeps the texts, as does another plan; the former
// view is not changed.
func TestTextsStay(t *testing.T) {
	world := newWorld(t)
	texts := []Text{{"_acme-challenge.www.gtm.test.", "a", 5}, {"_acme-challenge.www.gtm.test.", "b", 60}, {"_acme-challenge.www.gtm.test.", "a", 60}}
	view := world.view.WithTexts(texts)
	later, err := view.With(world.snapshot, false)
	if err != nil {
		t.Fatal(err)
	}
	c := world.content
	c.Texts = texts
	built, err := Build(c, nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		view *View
		want string
	}{
		"with texts": {view, `NOERROR 5 "a" 5 "b"`}, "published": {later, `NOERROR 5 "a" 5 "b"`}, "built": {built, `NOERROR 5 "a" 5 "b"`},
		"before": {world.view, "NXDOMAIN"}, "after": {later.WithTexts(nil), "NXDOMAIN"},
	} {
		reply, err := c.view.Ask(Question{Name: "_acme-challenge.www.gtm.test.", Type: dns.TypeTXT, Resolver: someClient(TCP).Addr})
		if err != nil {
			t.Fatal(err)
		}
		got := reply.Rcode
		for _, a := range reply.Answers {
			got += fmt.Sprintf(" %d %s", a.TTL, a.Data)
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

// TestCheckText: where no text can be, and why.
func TestCheckText(t *testing.T) {
	view := newWorld(t).view
	for _, c := range []struct {
		name   dnswire.Name
		says   string
		inZone bool
	}{
		{"_acme-challenge.gtm.test.", "", true},
		{"gtm.test.", "", true},
		{"single.gtm.test.", "", true},
		{"other.example.", "in a zone", false},
		{"sub.gtm.test.", "delegated", false},
		{"x.host.sub.gtm.test.", "delegated", false},
		{"chain1.gtm.test.", "CNAME", true},
		{"alias.gtm.test.", "profile at this name answers with a CNAME", true},
	} {
		err := view.CheckText(c.name)
		if (err == nil) != (c.says == "") || err != nil && !strings.Contains(err.Error(), c.says) || errors.Is(err, ErrNotInZone) == c.inZone {
			t.Errorf("%s: got %v, want it to say %q", c.name, err, c.says)
		}
	}
}

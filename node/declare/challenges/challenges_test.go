package challenges

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
	"meridian/internal/testing/clocktest"
	"meridian/node/nodetest"
	"meridian/node/state/publisher"
)

const name = dnswire.Name("_acme-challenge.gtm.test.")

// open returns the Challenges of a standalone node, and the entries of its audit log.
func open(t *testing.T) (*Challenges, *[]api.AuditEntry) {
	t.Helper()
	f := nodetest.New(t)
	var c *Challenges
	var audit []api.AuditEntry
	p := f.Publisher(t, "", publisher.Hooks{Texts: func() []dnsserver.Text { return c.Texts() }})
	c = New(Options{
		Node: nodetest.Name, Records: f.Records, Tick: f.Overrides.Tick, Publisher: p, Logger: f.Logger, Event: f.Event,
		Audit: func(e api.AuditEntry) error {
			audit = append(audit, e)
			return nil
		},
	})
	p.Apply(nodetest.Compile(t, nodetest.Header), true, "", nil)
	return c, &audit
}

// served returns the sorted texts that the DNS server would serve.
func served(c *Challenges) (out []string) {
	for _, t := range c.opts.Publisher.Load().Texts {
		out = append(out, t.Text)
	}
	slices.Sort(out)
	return out
}

func wantError(t *testing.T, err error, kind api.Kind, text string) {
	t.Helper()
	if e, ok := errors.AsType[*api.Error](err); !ok || e.Kind != kind || !strings.Contains(e.Detail, text) {
		t.Errorf("got %v, want a %s error containing %q", err, kind, text)
	}
}

func TestRecordsExpire(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		c, _ := open(t)
		for text, lifetime := range map[string]time.Duration{"short": time.Minute, "long": time.Hour} {
			if err := c.Set(t.Context(), name, text, time.Now().Add(lifetime)); err != nil {
				t.Fatal(err)
			}
		}
		if got := served(c); !slices.Equal(got, []string{"long", "short"}) {
			t.Errorf("got %q, want both records", got)
		}
		time.Sleep(time.Minute)
		c.Expire()
		c.opts.Publisher.Flush()
		if got := served(c); !slices.Equal(got, []string{"long"}) {
			t.Errorf("after a minute: got %q, want only the longer-lived record", got)
		}
		for range 2 { // deleting a missing record is not an error
			if err := c.Delete(t.Context(), name, "long"); err != nil || served(c) != nil {
				t.Errorf("after deleting: got %q, %v, want no records", served(c), err)
			}
		}
	})
}

func TestInvalidRecordsAndLimits(t *testing.T) {
	c, _ := open(t)
	set := func(name dnswire.Name, text string, lifetime time.Duration) error {
		return c.Set(t.Context(), name, text, time.Now().Add(lifetime))
	}
	wantError(t, set("other.example.", "x", time.Hour), api.Conflict, "zone")
	wantError(t, set(name, strings.Repeat("x", 1025), time.Hour), api.Invalid, "1024")
	wantError(t, set(name, "a\nb", time.Hour), api.Invalid, "control")
	wantError(t, set(name, "x", 8*24*time.Hour), api.Invalid, "168h")
	wantError(t, set(name, "x", 0), api.Invalid, "1s")
	for i := range MaxPerName {
		if err := set(name, strings.Repeat("x", 1+i), time.Hour); err != nil {
			t.Fatal(err)
		}
	}
	wantError(t, set(name, "more", time.Hour), api.Conflict, "the limit is 20 per name")
	if err := set(name, "x", 2*time.Hour); err != nil || len(served(c)) != MaxPerName {
		t.Errorf("renewing a record at the limit: got %v and %d records", err, len(served(c)))
	}
}

func TestTokenMayChangeOnlyItsNames(t *testing.T) {
	c, _ := open(t)
	terms := api.ChangeOptions{By: "alice", Names: "_acme-challenge.* www.gtm.test", Wait: api.WaitAll, Timeout: time.Minute}
	for _, name := range []string{"_acme-challenge.gtm.test", "a.WWW.gtm.test."} {
		if _, err := c.SetRecord(t.Context(), name, api.RecordOrder{Text: "x", For: "2h", TTL: new(7)}, terms); err != nil {
			t.Fatal(err)
		}
	}
	_, err := c.SetRecord(t.Context(), "gtm.test", api.RecordOrder{Text: "x"}, terms)
	wantError(t, err, api.NotPermitted, "may change only")
	_, err = c.DeleteRecord(t.Context(), "gtm.test", "", terms)
	wantError(t, err, api.NotPermitted, "may change only")
	got, err := c.Records(t.Context())
	if err != nil || len(got) != 2 || got[0].Name != "_acme-challenge.gtm.test" || got[1].Name != "a.www.gtm.test" ||
		got[0].TTL != 7 || got[0].By != "alice" || time.Until(got[0].Expires) < time.Hour {
		t.Errorf("got %+v, %v, want both records", got, err)
	}
	if _, err := c.DeleteRecord(t.Context(), "a.www.gtm.test", "", terms); err != nil {
		t.Fatal(err)
	}
	_, err = c.DeleteRecord(t.Context(), "a.www.gtm.test", "", terms)
	wantError(t, err, api.NotFound, "there is no temporary TXT record")
}

func TestDNSUpdateIsAudited(t *testing.T) {
	c, audit := open(t)
	update := func(name dnswire.Name) error {
		return c.Update(t.Context(), "certbot.", []dnsserver.TextEdit{{Text: dnsserver.Text{Name: name, Text: "x", TTL: 300}}})
	}
	if err := update(name); err != nil {
		t.Fatal(err)
	}
	wantError(t, update("other.example."), api.Conflict, "zone")
	if got := c.Texts(); len(got) != 1 || got[0].TTL != 5 {
		t.Errorf("got %+v, want one record with its TTL capped at 5", got)
	}
	if got := *audit; len(got) != 2 || got[0].Principal != "key:certbot" || got[0].Outcome != "done" || got[1].Outcome != "refused" {
		t.Errorf("got audit entries %+v, want one done and one refused", got)
	}
}

package secretstore

import (
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/internal/storage/secret"
	"meridian/node/base/problems"
	"meridian/node/nodetest"
)

// remoteChange is a change by bob on another node. An empty value deletes the secret.
type remoteChange struct {
	value    string
	clock    time.Duration // offset from this node's clock
	released bool          // the node's release has no version vectors
}

// deliver adds the change to the table. Its author has received only the given version.
func (c remoteChange) deliver(t *testing.T, st *Store, received secret.Secret) secret.Secret {
	t.Helper()
	author := nodetest.Identity(t, 7)
	o := secret.Origin{Version: received.Version + 1, At: time.Now().Add(c.clock), By: "bob", Author: string(author.ID())}
	if !c.released {
		o.Seen = secret.SeenOf(received)
	}
	s, err := st.values.Ring().Current().Seal("key", []byte(c.value), o)
	if err != nil {
		t.Fatal(err)
	}
	if c.value == "" {
		s = secret.Delete("key", o)
	}
	body, err := s.Encode()
	if err == nil {
		_, err = nodetest.Write(st.table.Ledger, author, SecretPrefix+"key", cluster.Version{Major: s.Version}, body)
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// change makes alice set the secret on this node, or delete it if the value is empty.
func change(t *testing.T, st *Store, value string) secret.Secret {
	t.Helper()
	var err error
	if value == "" {
		_, err = st.DeleteSecret(t.Context(), "key", by("alice"))
	} else {
		_, err = st.SetSecret(t.Context(), "key", []byte(value), by("alice"))
	}
	if err != nil {
		t.Fatal(err)
	}
	return st.values.versions("key")[0]
}

// wantSecret checks the value and the list of secrets, and returns the text of the problems.
func wantSecret(t *testing.T, st *Store, value string, conflict bool) (text string) {
	t.Helper()
	if got, _ := st.values.Value("key"); got != value {
		t.Errorf("got the value %q, want %q", got, value)
	}
	if list, _ := st.Secrets(t.Context()); len(list) != min(len(value), 1) {
		t.Errorf("got the list %+v for the value %q", list, value)
	}
	l := nodetest.Live(t, "name: contoso\nzone: gtm.test\nnameServers: [{name: ns1.gtm.test, addresses: [192.0.2.1]}]\n")
	var found []api.Problem
	st.SecretProblems(l, problems.Collect(&found))
	for _, p := range found {
		text += p.Code + " " + p.Subject + " " + p.Text
	}
	if strings.HasPrefix(text, "secret_conflict secret/key ") != conflict || strings.Contains(text, "hush") {
		t.Errorf("got %q, want a conflict: %t, and no values", text, conflict)
	}
	return text
}

func TestConcurrentChangesOfASecret(t *testing.T) {
	for name, tt := range map[string]struct {
		local  []string
		remote remoteChange
		want   string
	}{
		"remote is later":          {[]string{"hush-a"}, remoteChange{"hush-b", time.Hour, false}, "hush-b"},
		"local is later":           {[]string{"hush-a"}, remoteChange{"hush-b", -time.Hour, false}, "hush-a"},
		"lower version is later":   {[]string{"hush-a", "hush-c"}, remoteChange{"hush-b", time.Hour, false}, "hush-b"},
		"earlier release is later": {[]string{"hush-a"}, remoteChange{"hush-b", time.Hour, true}, "hush-b"},
		"later remote deletion":    {[]string{"hush-a"}, remoteChange{"", time.Hour, false}, "hush-a"},
		"later local deletion":     {[]string{""}, remoteChange{"hush-b", -time.Hour, false}, "hush-b"},
		"two deletions":            {[]string{""}, remoteChange{}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			st := open(t, nodetest.New(t), "1")
			shared, local := change(t, st, "hush-0"), secret.Secret{}
			for _, value := range tt.local {
				local = change(t, st, value)
			}
			remote := tt.remote.deliver(t, st, shared)
			text := wantSecret(t, st, tt.want, tt.want != "")
			for _, s := range []secret.Secret{local, remote} {
				if want := "by " + s.By + " on some-node at " + s.Created.Format(time.RFC3339); tt.want != "" && !strings.Contains(text, want) {
					t.Errorf("got %q, want it to contain %q", text, want)
				}
			}
			change(t, st, "hush-final")
			wantSecret(t, st, "hush-final", false)
		})
	}
}

func TestSuccessiveChangesIgnoreClocks(t *testing.T) {
	for _, released := range []bool{false, true} {
		for _, clock := range []time.Duration{-5 * time.Hour, 5 * time.Hour} {
			st := open(t, nodetest.New(t), "1")
			remoteChange{"hush-b", clock, released}.deliver(t, st, change(t, st, "hush-a"))
			wantSecret(t, st, "hush-b", false)
			local := change(t, st, "hush-c")
			wantSecret(t, st, "hush-c", false)
			remoteChange{"", clock, released}.deliver(t, st, local)
			wantSecret(t, st, "", false)
		}
	}
}

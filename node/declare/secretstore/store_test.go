package secretstore

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/node/base/problems"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
)

// fakePlans rejects the value "bad", and counts the requests to recompile.
type fakePlans struct{ synced int }

func (*fakePlans) CheckSecret(_, value string) error {
	if value == "bad" {
		return api.Errorf(api.Invalid, "the plan cannot use it")
	}
	return nil
}

func (p *fakePlans) SyncSecrets(context.Context) bool {
	p.synced++
	return true
}

func (*fakePlans) FollowSecrets()         {}
func (*fakePlans) RecompileError() string { return "" }

// open returns an opened Store. key is one hexadecimal digit, which is repeated to form
// the key, or "" for a node without a key file.
func open(t *testing.T, f *nodetest.Fixture, key string) *Store {
	t.Helper()
	o := Options{
		Node: nodetest.Name, Values: NewValues(f.Records, nil),
		Plans: &fakePlans{}, Live: func() *snapshot.Live { return nil }, Startup: f.Startup, Problems: f.Problems,
		NameOf: func(cluster.NodeID) string { return "some-node" },
	}
	if key != "" {
		o.KeyFile = filepath.Join(t.TempDir(), "keys")
		if err := os.WriteFile(o.KeyFile, []byte(strings.Repeat(key, 64)+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	st := New(o)
	if err := st.Open(); err != nil {
		t.Fatal(err)
	}
	return st
}

func by(principal string) api.ChangeOptions {
	return api.ChangeOptions{By: principal, Wait: api.WaitAll, Timeout: time.Minute}
}

func wantError(t *testing.T, err error, kind api.Kind, text string) {
	t.Helper()
	if e, ok := errors.AsType[*api.Error](err); !ok || e.Kind != kind || !strings.Contains(e.Detail, text) {
		t.Errorf("got %v, want a %s error containing %q", err, kind, text)
	}
}

func TestSecretNeedsItsKeyAfterRestart(t *testing.T) {
	dir := t.TempDir()
	f := nodetest.Open(t, dir)
	st := open(t, f, "1")
	if _, err := st.SetSecret(t.Context(), "partner", []byte("hush"), by("alice")); err != nil {
		t.Fatal(err)
	}
	if got := st.plans.(*fakePlans).synced; got != 1 {
		t.Errorf("the plan was recompiled %d times, want 1", got)
	}
	f.Stop(t)
	for key, want := range map[string]string{"1": "hush", "2": "", "": ""} {
		f := nodetest.Open(t, dir)
		if got, ok := open(t, f, key).values.Value("partner"); got != want || ok != (want != "") {
			t.Errorf("with key %q: got %q, %t, want %q", key, got, ok, want)
		}
		f.Stop(t)
	}
}

func TestSetRotateAndDeleteSecret(t *testing.T) {
	st := open(t, nodetest.New(t), "1")
	set := func(value []byte) (api.Change, error) {
		return st.SetSecret(t.Context(), "partner", value, by("alice"))
	}
	_, err := set(nil)
	wantError(t, err, api.NotFound, "does not exist and is not referenced")
	_, err = set([]byte("bad"))
	wantError(t, err, api.Invalid, "cannot use it")
	if _, err := set([]byte("hush")); err != nil {
		t.Fatal(err)
	}
	rotated, err := set(nil)
	if got, _ := st.values.Value("partner"); err != nil || len(got) < 32 || got != rotated.Clear {
		t.Errorf("rotated: got %q, %v, want the generated value %q", got, err, rotated.Clear)
	}
	if _, err := st.DeleteSecret(t.Context(), "partner", by("alice")); err != nil {
		t.Fatal(err)
	}
	if got, ok := st.values.Value("partner"); ok {
		t.Errorf("after deleting: got %q", got)
	}
	_, err = open(t, nodetest.New(t), "").SetSecret(t.Context(), "partner", []byte("hush"), by("alice"))
	wantError(t, err, api.Conflict, "node.secretsKeyFile")
}

func TestTokensCannotLockOutTheCaller(t *testing.T) {
	st := open(t, nodetest.New(t), "")
	_, _, err := st.AddToken(t.Context(), api.Token{Name: "ci", Role: string(api.Operator)}, by("loopback"))
	wantError(t, err, api.Conflict, "there is no admin token yet")
	bearer, _, err := st.AddToken(t.Context(), api.Token{Name: "root", Role: string(api.Admin)}, by("loopback"))
	if err != nil {
		t.Fatal(err)
	}
	if p, err := st.Authenticate(t.Context(), bearer); err != nil || p.Name != "root" || p.Role != api.Admin || !st.AnyToken() {
		t.Errorf("got %+v, %v, want the admin root", p, err)
	}
	_, err = st.DeleteToken(t.Context(), "root", by("token:root"))
	wantError(t, err, api.Conflict, "is the last admin token")

	st.Start(true) // on loopback, the API is open again once no token is left
	if _, err := st.DeleteToken(t.Context(), "root", by("token:root")); err != nil {
		t.Fatal(err)
	}
	if _, err := st.Authenticate(t.Context(), bearer); err == nil || st.AnyToken() {
		t.Error("the deleted token is still in use")
	}
}

func TestLastAdminTokenExpires(t *testing.T) {
	st := open(t, nodetest.New(t), "")
	create := func(name string, expires *time.Time) {
		t.Helper()
		if _, _, err := st.AddToken(t.Context(), api.Token{Name: name, Role: string(api.Admin), Expires: expires}, by("alice")); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(after time.Duration, want ...string) {
		t.Helper()
		var got []string
		var found []api.Problem
		st.TokenProblems(time.Now().Add(after), problems.Collect(&found))
		for _, p := range found {
			got = append(got, p.Severity+" "+p.Code+" "+p.Subject)
		}
		if !slices.Equal(got, want) {
			t.Errorf("after %v: got %q, want %q", after, got, want)
		}
	}
	expect(0)
	create("first", new(time.Now().Add(time.Hour)))
	create("second", new(time.Now().Add(100*time.Hour)))
	expect(2 * time.Hour)
	expect(90*time.Hour, "warning admin_token_expires token/second")
	expect(101*time.Hour, "critical admin_token_expired token/second")
	create("permanent", nil)
	expect(101 * time.Hour)
}

func TestRollbackSecret(t *testing.T) {
	large := strings.Repeat("x", 16<<10-1)
	for steps, want := range map[string]string{
		"a": "", "a b": "a", "a b b": "a", "a b c": "b", "a b undo": "", "a b undo c": "a",
		"a b delete": "", "a b delete c": "", large + "a " + large + "b": large + "a", large + "a " + large + "bb": "",
	} {
		st := open(t, nodetest.New(t), "1")
		for step := range strings.FieldsSeq(steps) {
			var err error
			switch step {
			case "undo":
				_, err = st.RollbackSecret(t.Context(), "key", by("alice"))
			case "delete":
				_, err = st.DeleteSecret(t.Context(), "key", by("alice"))
			default:
				_, err = st.SetSecret(t.Context(), "key", []byte(step), by("alice"))
			}
			if err != nil {
				t.Fatalf("%.20s: %v", steps, err)
			}
		}
		_, err := st.RollbackSecret(t.Context(), "key", by("alice"))
		if got, _ := st.values.Value("key"); want == "" {
			wantError(t, err, api.Conflict, "no previous value")
		} else if err != nil || got != want {
			t.Errorf("%.20s: got %.20q, %v, want %.20q", steps, got, err, want)
		}
	}
}

func TestPrincipalExpiresWithItsToken(t *testing.T) {
	st, want := open(t, nodetest.New(t), ""), time.Now().Add(time.Hour)
	bearer, _, err := st.AddToken(t.Context(), api.Token{Name: "a", Role: string(api.Admin), Expires: &want}, by("alice"))
	if err != nil {
		t.Fatal(err)
	}
	if p, err := st.Authenticate(t.Context(), bearer); err != nil || !p.Expires.Equal(want) {
		t.Errorf("got %+v, %v, want the expiry %v", p, err, want)
	}
}

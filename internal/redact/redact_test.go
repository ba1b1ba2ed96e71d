package redact

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/url"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const key = "k7Hq2ZrT9wLm4Xc8"

func knowing(values ...string) *Redactor {
	r := New(func(text string) bool { return text == "orders" })
	for i, v := range values {
		r.Learn(fmt.Sprint(i), v)
	}
	return r
}

func TestText(t *testing.T) {
	for _, tt := range []struct{ secret, text, want string }{
		{key, "lookup " + strings.ToLower(key) + ".test: no such host", "lookup ***.test: no such host"},
		{key + "\n", "/" + key + "/keys", "/***/keys"},
		{key, fmt.Sprintf("%.12q is invalid", key), `"***" is invalid`},
		{key, "at /" + key[:13] + "…", "at /***…"},
		{key, "guess " + key[:13] + "? guess " + key[:12] + "x?", "guess ***? guess ***?"},
		{"https://hooks.chat.test/services/" + key, "2 services at hooks.chat.test: /" + key, "2 services at ***: /***"},
		{"http://10.0.0.5/a?code=" + key, "dial 10.0.0.5: code=" + key, "dial 10.0.0.5: ***"},
		{"redis://ann:hunter2@db/", "wrong password hunter2", "wrong password ***"},
		{"Endpoint=a;Key=" + key, "endpoint rejects " + key, "endpoint rejects ***"},
		{"Certificate:\n-----BEGIN CERTIFICATE-----\n" + key, "the certificate expires", "the certificate expires"},
		{"orders", "API orders", "API orders"},
		{"8080", "port 8080", "port 8080"},
	} {
		if got := knowing(tt.secret).Text(tt.text); got != tt.want {
			t.Errorf("secret %q: got %q, want %q", tt.secret, got, tt.want)
		}
	}
}

// TestNoEncodingSurvives checks random secrets in the encodings that messages use, next to each other.
func TestNoEncodingSurvives(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	secret := func() string {
		const alphabet = `aB3xY9+/= &<"\%é`
		runes := []rune("s")
		for range MinLength + random.IntN(30) {
			runes = append(runes, []rune(alphabet)[random.IntN(16)])
		}
		return string(runes) + "s"
	}
	for range 300 {
		a, b := secret(), secret()
		r := knowing(a, b)
		for _, encode := range []func(string) string{
			strings.Clone, strings.ToUpper, url.QueryEscape, url.PathEscape,
			func(s string) string { return strings.Trim(fmt.Sprintf("%q", s), `"`) },
			func(s string) string { return fmt.Sprintf("%X", s) },
		} {
			if got := r.Text("(" + encode(a) + encode(b) + ")"); strings.ReplaceAll(got, Mask, "") != "()" {
				t.Fatalf("secrets %q and %q: got %q, want only masks", a, b, got)
			}
		}
		basic := base64.StdEncoding.EncodeToString([]byte("user:"[:random.IntN(6)] + a))
		if got := r.Text(basic); len(got) > len("dXNlcjo***==") {
			t.Fatalf("secret %q in base64: got %q", a, got)
		}
	}
}

func TestOverlappingSecrets(t *testing.T) {
	if got := knowing("abc123xyz", "xyz789def").Text("(abc123xyz789def)"); got != "(***)" {
		t.Errorf("got %q, want (***)", got)
	}
}

func TestEarlierValuesAreMasked(t *testing.T) {
	r := knowing()
	for _, value := range []string{"first-1", "second-2", "third-3", "first-1", "fourth-4", "fifth-5"} {
		r.Learn("a", value)
	}
	if got, want := r.Text("first-1 second-2 third-3 fourth-4 fifth-5"), "*** second-2 *** *** ***"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestValue(t *testing.T) {
	type inner struct{ Text string }
	type response struct {
		inner
		List     []*inner
		Map      map[string]string
		Name     string
		Document string `redact:"no"`
		Bytes    []byte
		Stored   any
	}
	with := func(s string) *response {
		text, url, kept := "at "+s, "http://"+s, "at "+key
		return &response{inner{text}, []*inner{nil, {"a"}, {url}}, map[string]string{url: text}, key, kept, []byte(kept), kept}
	}
	original := with(key)
	got := Value(knowing(key), any(original))
	if diff := cmp.Diff(any(with(Mask)), got, cmp.AllowUnexported(response{})); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(with(key), original, cmp.AllowUnexported(response{})); diff != "" {
		t.Errorf("the original was changed (-want +got):\n%s", diff)
	}
}

func TestHandler(t *testing.T) {
	var out bytes.Buffer
	log := slog.New(knowing(key).Handler(slog.NewJSONHandler(&out, nil)))
	log.With("url", &url.URL{Path: key}).WithGroup("g").Info("failed",
		"error", errors.New("at "+key), "hosts", []string{key}, slog.Group("inner", "text", key), "ports", []int{1})
	want := `"msg":"failed","url":"***","g":{"error":"at ***","hosts":"[***]","inner":{"text":"***"},"ports":[1]}}`
	if !strings.Contains(out.String(), want) {
		t.Errorf("got %s, want %s", &out, want)
	}
}

func TestError(t *testing.T) {
	cause := errors.New("at " + key)
	if err := knowing(key).Error(cause); err.Error() != "at ***" || !errors.Is(err, cause) {
		t.Errorf("got %v, want the masked cause", err)
	}
}

package healthprobe

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"
)

func TestSignatureCoversOnlyTheProbe(t *testing.T) {
	sign := func(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }
	verify := func(text, signature string) bool { return sign(text) == signature }
	received := make(chan *http.Request, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		received <- r
		fmt.Fprint(w, r.Header)
	}))
	defer server.Close()
	at := netip.MustParseAddrPort(server.Listener.Addr().String())
	check := Check{Protocol: HTTP, Port: at.Port(), Path: "/ready?db=1", Timeout: time.Minute}
	diagnosis := NewNetProber(ProberOptions{Sign: func(_ *Target, _, text string) string { return sign(text) }}).Describe(t.Context(), Target{Addr: at.Addr(), Check: check})
	probe := <-received
	signature, _, _ := strings.Cut(probe.Header.Get(headerSignature), " ")
	if shown := fmt.Sprint(diagnosis); strings.Contains(shown, signature) {
		t.Errorf("the diagnosis shows the signature: %s", shown)
	}
	for name, c := range map[string]struct {
		change func(*http.Request)
		want   bool
	}{
		"behind a proxy": {func(r *http.Request) { r.Host, r.Header["X-Forwarded-For"] = "a.test", []string{"::1"} }, true},
		"unsigned":       {func(r *http.Request) { r.Header.Del(headerSignature) }, false},
		"other method":   {func(r *http.Request) { r.Method = http.MethodDelete }, false},
		"other path":     {func(r *http.Request) { r.URL.Path = "/redeem" }, false},
		"other query":    {func(r *http.Request) { r.URL.RawQuery = "db=2" }, false},
		"other host":     {func(r *http.Request) { r.Header.Set(headerSignature, signature+" a.test") }, false},
		"marked":         {func(r *http.Request) { r.Header.Set(headerProbe, "1") }, false},
	} {
		r := probe.Clone(t.Context())
		c.change(r)
		if _, got := SignedHost(r, verify); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

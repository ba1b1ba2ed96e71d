package main

import (
	"strings"
	"testing"
)

func TestPolicyTestSimulatesExternalCalls(t *testing.T) {
	file := write(t, t.TempDir(), "api.xml", `<inbound>
  <retry condition="@(context.Variables["v"] == null)" count="3" interval="1">
    <send-request response-variable-name="v" ignore-error="true">
      <set-url>https://auth.test/check?key={{key}}</set-url>
      <authentication-managed-identity resource="api://auth" />
    </send-request>
  </retry>
  <log-to-eventhub logger-id="audit">checked</log-to-eventhub>
  <return-response response-variable-name="v" />
</inbound>`)
	code, out, errs := lineOf("policy", "test", file, "--secret", "key=hunter22", "--send-response-header", "X-A: b",
		"--send-response", "https://other.test/ 500", "--send-response", "https://auth.test/ timeout", "--send-response", "https://auth.test/ 403 not you")
	for _, want := range []string{
		"external request (2 of 2), simulated response 403\nGET https://auth.test/check?key=***\nAuthorization: Bearer simulated-token\n",
		"logger audit (not sent)", "403 Forbidden\nX-A: b\n\nnot you\n",
	} {
		if code != exitOK || !strings.Contains(out, want) || strings.Contains(out, "hunter22") {
			t.Errorf("got exit %d, %s%s\nwant %q and no secret", code, out, errs, want)
		}
	}
	if code, _, errs := lineOf("policy", "test", file, "--send-response", "ok"); code == exitOK || !strings.Contains(errs, "must be a status") {
		t.Errorf("got exit %d, %q; want an error about the status", code, errs)
	}
}

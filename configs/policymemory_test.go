package configs_test

import (
	"fmt"
	"strings"
	"testing"

	"meridian/configs"
	"meridian/internal/testing/longtest"
)

// policyBundle returns a plan in which each operation has a file of its own with the given inbound
// policies. They may include the fragment "shared".
func policyBundle(t *testing.T, apis, operations int, inbound, fragment string) *configs.Bundle {
	t.Helper()
	text := head + "fragments: [{name: shared, file: shared.xml}]\napis:\n"
	for a := range apis {
		text += fmt.Sprintf("  - name: a%d\n    path: /a%[1]d\n    serviceUrl: http://a.example.com\n    operations:\n", a)
		for o := range operations {
			text += fmt.Sprintf("      - {name: o%d, method: GET, urlTemplate: /o%[1]d, policies: {file: a%do%[1]d.xml}}\n", o, a)
		}
	}
	b, err := configs.NewBundle("service.yaml", []byte(text), func(file string) ([]byte, error) {
		if file == "shared.xml" {
			return []byte("<fragment>" + fragment + "</fragment>"), nil
		}
		return []byte("<inbound><base/>" + inbound + "</inbound>"), nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestRealPlansAreFarBelowThePolicyMemoryLimit(t *testing.T) {
	longtest.Mark(t)
	const inbound = `<include-fragment fragment-id="shared"/><rewrite-uri template="/v2"/>
		<rate-limit-by-key calls="10" renewal-period="60" counter-key="@(context.Request.IpAddress)"/>
		<set-header name="X-Id"><value>@(context.Request.Headers.GetValueOrDefault("X-Id", context.RequestId.ToString()))</value></set-header>`
	addresses := `<ip-filter action="allow">` + strings.Repeat("<address>192.0.2.1</address>", 2000) + "</ip-filter>"
	s, err := policyBundle(t, 500, 4, inbound, addresses).Compile(configs.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if s.PolicyMemory > configs.MaxPolicyMemory/6 {
		t.Errorf("500 APIs need %d MiB, want at most a sixth of the limit", s.PolicyMemory>>20)
	}
}

func TestPolicyMemoryLimit(t *testing.T) {
	pattern := `<set-variable name="a" value='@(Regex.IsMatch("a", "` + strings.Repeat("a{1000}", 3000) + `"))'/>`
	b := policyBundle(t, 1, 1, `<include-fragment fragment-id="shared"/>`, pattern)
	_, err := b.Compile(configs.Options{})
	if err == nil || !strings.Contains(err.Error(), "limit of 256 MiB of memory; the largest contributor is shared.xml") {
		t.Errorf("got %v, want an error that names the limit and shared.xml", err)
	}
}

// The estimate counts each tag of a template, even inside a comment, so this plan exceeds the limit
// without needing the memory.
func TestStoredPlanMayExceedThePolicyMemoryLimit(t *testing.T) {
	b := policyBundle(t, 1, 4, `<set-body template="liquid">a<!--`+
		strings.Repeat("{%", 50_000)+`--></set-body>`, "<base/>")
	if _, err := b.Compile(configs.Options{}); err == nil || !strings.Contains(err.Error(), "256 MiB") {
		t.Fatalf("got %v for a new plan, want it to exceed the limit", err)
	}
	data, err := b.Encode()
	if err != nil {
		t.Fatal(err)
	}
	stored, err := configs.DecodeBundle("plan", data)
	if err != nil {
		t.Fatal(err)
	}
	s, err := stored.Compile(configs.Options{})
	if err != nil {
		t.Fatalf("the stored plan: %v", err)
	}
	b.AllowPolicyMemory(s.PolicyMemory)
	if _, err := b.Compile(configs.Options{}); err != nil {
		t.Errorf("a new plan that needs no more than the stored one: %v", err)
	}
}

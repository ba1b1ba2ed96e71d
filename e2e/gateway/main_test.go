//go:build linux

package gateway

import (
	"os"
	"testing"

	"meridian/e2e/harness"
)

func TestMain(m *testing.M) {
	catchInteropFailures()
	os.Exit(harness.Main(m, harness.Root))
}

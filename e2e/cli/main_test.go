//go:build linux

package cli

import (
	"os"
	"testing"

	"meridian/e2e/harness"
)

func TestMain(m *testing.M) {
	os.Exit(harness.Main(m, harness.Root))
}

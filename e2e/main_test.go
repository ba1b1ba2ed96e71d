//go:build linux

package e2e

import (
	"os"
	"testing"

	"meridian/e2e/harness"
)

func TestMain(m *testing.M) {
	os.Exit(harness.Main(m, ".."))
}

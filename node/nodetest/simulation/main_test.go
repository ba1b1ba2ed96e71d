package simulation

import (
	"os"
	"testing"

	"go.uber.org/goleak"

	"meridian/internal/testing/envtest"
	"meridian/internal/testing/leaktest"
)

func TestMain(m *testing.M) {
	envtest.Clear()
	goleak.VerifyTestMain(leaktest.Settled(m), goleak.Cleanup(func(code int) {
		os.RemoveAll(worldBuildDir)
		os.Exit(code)
	}))
}

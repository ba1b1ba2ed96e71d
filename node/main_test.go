package node

import (
	"testing"

	"go.uber.org/goleak"

	"meridian/internal/envtest"
	"meridian/internal/leaktest"
)

func TestMain(m *testing.M) {
	envtest.Clear()
	goleak.VerifyTestMain(leaktest.Settled(m))
}

package node

import (
	"testing"

	"go.uber.org/goleak"

	"meridian/internal/testing/envtest"
	"meridian/internal/testing/leaktest"
)

func TestMain(m *testing.M) {
	envtest.Clear()
	goleak.VerifyTestMain(leaktest.Settled(m))
}

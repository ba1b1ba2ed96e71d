package limit

import (
	"testing"

	"go.uber.org/goleak"

	"meridian/internal/testing/leaktest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(leaktest.Settled(m)) }

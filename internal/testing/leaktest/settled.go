package leaktest

import (
	"time"

	"go.uber.org/goleak"
)

// patience is how long goroutines may take to end; a leaked one never ends.
const patience = 10 * time.Second

// settled runs tests and then gives their goroutines time to end.
type settled struct {
	tests   goleak.TestingM
	options []goleak.Option
}

// Settled returns tests that, if they pass, wait until no goroutine is left,
// for at most 10 s. The options are those of goleak.Find.
func Settled(m goleak.TestingM, options ...goleak.Option) goleak.TestingM {
	return settled{m, options}
}

// Run returns the exit code of the tests.
func (s settled) Run() int {
	code := s.tests.Run()
	for end := time.Now().Add(patience); code == 0 && time.Now().Before(end); {
		if goleak.Find(s.options...) == nil {
			break
		}
	}
	return code
}

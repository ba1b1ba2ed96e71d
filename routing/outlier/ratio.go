package outlier

import (
	"fmt"
	"math"
)

// Cause is a way in which requests can be bad.
type Cause string

// The causes of a move. Neither counts the requests that were rejected with a 4xx status.
const (
	Errors Cause = "errors" // requests fail or stall
	Slow   Cause = "slow"   // requests fail, stall or are slow
)

// These measures are never reported as a cause.
const (
	serverErrors Cause = "server errors" // requests fail
	refused      Cause = "refused"       // requests fail, or are rejected or redirected
	unsuccessful Cause = "unsuccessful"  // requests are refused or stall
)

const symptomCount = 3

// symptoms lists the measures that can raise a suspicion, in the order in which they are tested.
// Rejections and redirects never raise a suspicion.
func symptoms() [symptomCount]Cause { return [...]Cause{serverErrors, Errors, Slow} }

// minGap returns the smallest difference of rates that matters. It is large for slow requests,
// because the mix of cheap and expensive ones changes.
func (c Cause) minGap() float64 {
	if c == Slow {
		return 0.4
	}
	return 0.05
}

const (
	// minOddsRatio keeps peers that all fail often from being told apart by small differences.
	minOddsRatio = 4
	// minReference and minBad are the numbers of requests that a suspicion needs.
	minReference = 5
	minBad       = 8
	// fewBad is the number of bad requests that can end or limit a move.
	fewBad = 3
)

// The thresholds of the G-test. Decaying sums vary half as much as plain counts, so chance exceeds
// certain less than once in ten million comparisons, and evident about once in 100,000. likely is for
// the plain counts of a trial, where chance exceeds it in about one of a hundred, and plausible in
// one of ten.
const (
	plausible = 2
	likely    = 6
	evident   = 10
	certain   = 14
)

// Ratio is a number of bad requests out of a total.
type Ratio struct {
	Bad float64 `json:"bad"`
	Of  float64 `json:"of"`
}

// Rate returns the share of bad requests, or 0 if there are no requests.
func (r Ratio) Rate() float64 {
	if r.Of <= 0 {
		return 0
	}
	return min(1, r.Bad/r.Of)
}

func (r Ratio) percent() string { return fmt.Sprintf("%.0f%%", 100*r.Rate()) }

func (r Ratio) plus(o Ratio) Ratio { return Ratio{r.Bad + o.Bad, r.Of + o.Of} }

// higher returns the ratio with the higher rate, or else r.
func (r Ratio) higher(o Ratio) Ratio {
	if o.Rate() > r.Rate() {
		return o
	}
	return r
}

// beyond leaves out the requests that would have been bad anyway, at the usual rate.
func (r Ratio) beyond(usual Ratio) Ratio {
	expected := usual.Rate() * r.Of
	return Ratio{max(0, r.Bad-expected), r.Of - expected}
}

// surplus returns how many more requests are bad than twice the usual rate explains.
func (r Ratio) surplus(usual Ratio) float64 { return r.Bad - 2*usual.Rate()*r.Of }

// exceeds reports whether r is higher than o by an amount that matters.
func (r Ratio) exceeds(o Ratio, cause Cause) bool { return r.above(o, cause.minGap(), minOddsRatio) }

// rose reports whether r is higher than it was in the past by an amount that matters. The same
// traffic is compared, so a smaller odds ratio is enough.
func (r Ratio) rose(past Ratio, cause Cause) bool { return r.above(past, cause.minGap(), 2) }

func (r Ratio) above(o Ratio, gap, oddsRatio float64) bool {
	p, q := r.Rate(), o.Rate()
	return p-q >= gap && p*(1-q) >= oddsRatio*q*(1-p)
}

// differs reports whether the difference between two rates is too large to be chance.
func (r Ratio) differs(o Ratio, threshold float64) bool {
	return 2*(r.logLikelihood()+o.logLikelihood()-r.plus(o).logLikelihood()) >= threshold
}

// changed reports whether r is significantly different from a past, which may be unknown.
func (r Ratio) changed(past Ratio) bool { return past.Of == 0 || r.differs(past, evident) }

func (r Ratio) logLikelihood() float64 {
	p := r.Rate()
	if p <= 0 || p >= 1 {
		return 0
	}
	return r.Of * (p*math.Log(p) + (1-p)*math.Log1p(-p))
}

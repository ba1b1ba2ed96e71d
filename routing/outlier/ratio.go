package outlier

import (
	"fmt"

	"meridian/internal/success"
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
	return success.MinRise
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

// Decaying sums vary half as much as plain counts, so chance exceeds certain less than once in ten
// million comparisons, and evident about once in 100,000. The others are for the plain counts of a trial.
const plausible, likely, evident, certain = success.Plausible, success.Likely, success.Evident, success.Certain

// Ratio is a number of bad requests out of a total.
type Ratio success.Ratio

// Rate returns the share of bad requests, or 0 if there are no requests.
func (r Ratio) Rate() float64 { return success.Ratio(r).Rate() }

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
	return success.Ratio(r).Above(success.Ratio(o), gap, oddsRatio)
}

// differs reports whether the difference between two rates is too large to be chance.
func (r Ratio) differs(o Ratio, threshold float64) bool {
	return success.Ratio(r).Differs(success.Ratio(o), threshold)
}

// changed reports whether r is significantly different from a past, which may be unknown.
func (r Ratio) changed(past Ratio) bool { return past.Of == 0 || r.differs(past, evident) }

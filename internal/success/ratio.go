package success

import "math"

// The thresholds of Ratio.Differs. Each is about the square of a number of standard deviations. The comments
// say how often chance exceeds them in one comparison of plain counts.
const (
	Plausible    = 2  // one in 6
	Likely       = 6  // one in 70
	Evident      = 10 // one in 600
	Certain      = 14 // one in 5,000
	Overwhelming = 30 // one in 20 million, for a comparison that is repeated all the time
)

// MinRise is the share of the requests by which the bad ones must rise to matter.
const MinRise = 0.05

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

// Above reports whether r is higher than o by at least a gap and an odds ratio.
func (r Ratio) Above(o Ratio, gap, oddsRatio float64) bool {
	p, q := r.Rate(), o.Rate()
	return p-q >= gap && p*(1-q) >= oddsRatio*q*(1-p)
}

// Differs reports whether the difference between two rates is too large to be chance. It is a G-test.
func (r Ratio) Differs(o Ratio, threshold float64) bool {
	both := Ratio{r.Bad + o.Bad, r.Of + o.Of}
	return 2*(r.logLikelihood()+o.logLikelihood()-both.logLikelihood()) >= threshold
}

func (r Ratio) logLikelihood() float64 {
	p := r.Rate()
	if p <= 0 || p >= 1 {
		return 0
	}
	return r.Of * (p*math.Log(p) + (1-p)*math.Log1p(-p))
}

// Worse reports whether the share of bad requests has risen by an amount that matters, and by
// more than chance explains.
func Worse(before, now Counts, threshold float64) bool {
	was, is := before.ratio(), now.ratio()
	return is.Above(was, MinRise, 2) && is.Differs(was, threshold)
}

// Fewer reports whether a count is lower than another by more than chance explains. scale is the length of
// the first count's period divided by that of the second.
func Fewer(count, than, scale, threshold float64) bool {
	const instants = 1e12 // a count is the share of very many instants in which something happened
	return count < than*scale && Ratio{count, scale * instants}.Differs(Ratio{than, instants}, threshold)
}

//go:build linux

package rig

import (
	"fmt"
	"math"
	"slices"
)

// minRoundsForMargin is the number of rounds below which no confidence interval is given,
// because two standard errors would understate it.
const minRoundsForMargin = 20

// PairedRatio formats the cost of a as a multiple of the cost of b. It divides within each
// round, which cancels slow changes in the machine's speed. The result is the geometric mean,
// its 95 % confidence interval, and the range of the middle half of the rounds.
//
// A median would leave out work that happens in only some short rounds, such as garbage collection.
func PairedRatio(a, b []Sample) string {
	var logs []float64
	for i := range min(len(a), len(b)) {
		if a[i].Cost <= 0 || b[i].Cost <= 0 {
			return "-"
		}
		logs = append(logs, math.Log(float64(a[i].Cost)/float64(b[i].Cost)))
	}
	if len(logs) == 0 {
		return "-"
	}
	var mean, squares float64
	n := float64(len(logs))
	for _, v := range logs {
		mean += v / n
	}
	for _, v := range logs {
		squares += (v - mean) * (v - mean)
	}
	text := fmt.Sprintf("%.2f", math.Exp(mean))
	if n >= minRoundsForMargin {
		text += fmt.Sprintf(" ± %.2f", math.Exp(mean)*math.Expm1(2*math.Sqrt(squares/(n-1)/n)))
	}
	slices.Sort(logs)
	quarter := len(logs) / 4
	return fmt.Sprintf("%s (%.2f to %.2f)", text, math.Exp(logs[quarter]), math.Exp(logs[len(logs)-1-quarter]))
}

package main

import (
	"errors"
	"math"
	"strconv"
	"time"

	"meridian/internal/text/duration"
)

var errDuration = errors.New("must be a duration such as 30s, 10m, 7d or PT10M")

// durationFlag is a flag in the syntax of all other durations.
type durationFlag time.Duration

func (f *durationFlag) String() string { return time.Duration(*f).String() }
func (*durationFlag) Type() string     { return "duration" }

func (f *durationFlag) Set(text string) error {
	d, err := duration.Parse(text)
	if err != nil {
		return errDuration
	}
	*f = durationFlag(d)
	return nil
}

// limitFlag is a time limit that is given as a number of units, or as a duration.
type limitFlag struct {
	unit  time.Duration
	value *float64 // nil if the flag was not given
}

func (*limitFlag) Type() string { return "float" }

func (f *limitFlag) String() string {
	if f.value == nil {
		return ""
	}
	return strconv.FormatFloat(*f.value, 'g', -1, 64)
}

func (f *limitFlag) Set(text string) error {
	n, err := strconv.ParseFloat(text, 64)
	if err != nil || math.IsNaN(n) || math.IsInf(n, 0) {
		d, err := duration.Parse(text)
		if err != nil {
			return errors.New("must be a number, or a duration such as 30s")
		}
		n = float64(d) / float64(f.unit)
	}
	f.value = &n
	return nil
}

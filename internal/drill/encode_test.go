package drill

import (
	"bytes"
	"strings"
	"testing"
)

func TestStoredReportReadsTheSame(t *testing.T) {
	for name, r := range scenarios(t) {
		data, err := r.Encode()
		if err != nil {
			t.Fatal(err)
		}
		if got, err := DecodeReport(data); err != nil || !bytes.Equal(got.document().markdown(), r.document().markdown()) {
			t.Errorf("%s: the decoded report differs, error %v", name, err)
		}
	}
}

func TestLargeReportIsAbridged(t *testing.T) {
	r := scenarios(t)["loss"]
	for range maxEvents {
		r.Events = append(r.Events, Event{Kind: SignalRed, Text: strings.Repeat("<", maxText)})
	}
	data, err := r.Encode()
	if err != nil {
		t.Fatal(err)
	}
	got, err := DecodeReport(data)
	if err != nil || got.Verdict != r.Verdict || got.Failures != r.Failures || len(got.Events) != keptEvents {
		t.Errorf("got %d bytes, error %v, want the result and the totals with %d events", len(data), err, keptEvents)
	}
}

func TestDecodeReportRefusesRaggedCurves(t *testing.T) {
	r := scenarios(t)["loss"]
	r.Failed.Totals = nil
	data, err := r.Encode()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := DecodeReport(data); err == nil {
		t.Error("got no error")
	}
}

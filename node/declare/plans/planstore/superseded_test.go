package planstore

import (
	"strings"
	"testing"

	"meridian/cluster"
	"meridian/node/base/planhead"
)

func TestLostChanges(t *testing.T) {
	plan := func(term, seq uint64, writer cluster.NodeID, hash, parentHash string) Entry {
		p := Entry{Term: term, Seq: seq, WriterID: writer, Hash: hash}
		p.Parent.Hash = parentHash
		return p
	}
	span := func(term uint64, writer cluster.NodeID, first, last uint64) planhead.Span {
		return planhead.Span{Term: term, Writer: writer, First: first, Last: last}
	}
	base := plan(1, 1, "a", "A", "")
	flagged := plan(1, 2, "a", "B", "A")
	flagged.Superseded = true
	afterPromotion := planhead.Head{
		Term: 2, Seq: 2005, Hash: "Z", Writer: "b",
		Lineage: planhead.Spans{span(1, "a", 1, 1), span(2, "b", 2000, 2005)},
	}
	for _, tt := range []struct {
		name    string
		history []Entry
		head    planhead.Head
		want    string
	}{
		{"ancestors and missed plans", []Entry{base, plan(2, 2001, "b", "B", "A")}, afterPromotion, ""},
		{"the last plan of a branch", []Entry{base, plan(1, 2, "a", "B", "A"), plan(1, 3, "a", "C", "B")}, afterPromotion, "1.3"},
		{"a concurrent promotion alone", []Entry{base, plan(2, 1000, "c", "A", "A")}, afterPromotion, ""},
		{"plans on two branches", []Entry{base, plan(1, 2, "a", "B", "A"), plan(2, 1001, "c", "C", "A")}, afterPromotion, "2.1001 1.2"},
		{"applied again", []Entry{base, plan(1, 2, "a", "B", "A"), plan(2, 2001, "b", "B", "A")}, afterPromotion, ""},
		{"a lost rollback", []Entry{base, plan(1, 2, "a", "A", "X")}, afterPromotion, "1.2"},
		{"two first plans", []Entry{plan(1, 1, "c", "C", "")}, afterPromotion, "1.1"},
		{"an entry of an earlier release", []Entry{plan(1, 1, "", "A", ""), plan(1, 2, "", "B", "")}, afterPromotion, "1.2"},
		{
			"a promotion by an earlier release",
			[]Entry{base, plan(1, 2, "a", "B", "A")},
			planhead.Head{Term: 2, Seq: 2, Hash: "A", Writer: "b"},
			"1.2",
		},
		{"a lossless one", []Entry{base, plan(1, 2, "a", "B", "A")}, planhead.Head{Term: 2, Seq: 4, Hash: "Z", Writer: "b"}, ""},
		{"a head without lineage keeps the flag", []Entry{base, flagged}, planhead.Head{Term: 3, Seq: 2006, Hash: "Z", Writer: "c"}, "1.2"},
		{
			"the branch wins after all",
			[]Entry{base, flagged},
			planhead.Head{
				Term: 3, Seq: 3000, Hash: "Z", Writer: "c",
				Lineage: planhead.Spans{span(1, "a", 1, 2), span(3, "c", 3000, 3000)},
			},
			"",
		},
	} {
		markSuperseded(tt.history, tt.head)
		var got []string
		for _, p := range unresolvedPlans(tt.history, tt.head) {
			got = append(got, p.Version().String())
		}
		if strings.Join(got, " ") != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

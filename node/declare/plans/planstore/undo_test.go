package planstore

import (
	"testing"
	"time"

	"meridian/admin/api"
)

func TestUndoStackWithExternalDNS(t *testing.T) {
	for reason, want := range map[string]bool{api.ExternalDNSReason + "us": true, "new monitor": false} {
		stack, got := NewUndoStack([]Entry{
			{Hash: "a"}, {Hash: "a2", DocumentID: "a"}, {Hash: "b"}, {Hash: "b2", DocumentID: "b", Reason: reason},
		})
		if got != want || stack[0].Hash != "a2" {
			t.Errorf("%s: got %t and plan %s, want %t and a2", reason, got, stack[0].Hash, want)
		}
	}
}

func TestUndoStack(t *testing.T) {
	// Each letter is a document, and a dash is a day. The last document is proposed.
	for plans, want := range map[string]bool{
		"aba": true, "abca": true, "abcba": true, "ababa": true, "a-ba": true, "abba": true, "ab-ab": true,
		"aa": false, "abc": false, "abab": false, "abcab": false, "abacb": false, "ab-a": false, "ab-ba": false,
	} {
		var history []Entry
		now, last := time.Now(), len(plans)-1
		for _, p := range plans[:last] {
			if p == '-' {
				now = now.Add(undoWindow)
			} else {
				history = append(history, Entry{Hash: string(p), At: now})
			}
		}
		stack, _ := NewUndoStack(history)
		if got := stack.Find(plans[last:], now) >= 0; got != want {
			t.Errorf("%s: got undo=%t, want %t", plans, got, want)
		}
	}
}

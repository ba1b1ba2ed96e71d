package planstore

import (
	"cmp"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/configs"
)

// undoWindow is how long after a plan was replaced a rollback to it is an undo.
const undoWindow = 24 * time.Hour

// DocumentID returns the same value for documents that are the same for the purpose of an undo.
func DocumentID(b *configs.Bundle) string { return b.HashWithoutExternalDNS() }

// UndoStack holds the changes that led to the active plan, oldest first, without those that were undone.
type UndoStack []Entry

// NewUndoStack replays a history. canUndo is false if the latest change by an operator is not on top of the
// stack, because it was an undo or only edited a profile of ExternalDNS.
func NewUndoStack(history []Entry) (s UndoStack, canUndo bool) {
	for _, e := range history {
		e.DocumentID = cmp.Or(e.DocumentID, e.Hash)
		switch top, i := len(s)-1, s.Find(e.DocumentID, e.At); {
		case e.Superseded:
		case top >= 0 && s[top].DocumentID == e.DocumentID:
			canUndo = canUndo && (e.Hash == s[top].Hash || strings.HasPrefix(e.Reason, api.ExternalDNSReason))
			e.At = s[top].At
			s[top] = e // undoing a later change must keep this edit
		case i >= 0 && !e.Reapplied:
			e.At = s[i].At
			s, canUndo = append(s[:i], e), false
		default:
			s, canUndo = append(s, e), top >= 0
		}
	}
	return s, canUndo
}

// Find returns the position of a document that was recently replaced, or -1.
func (s UndoStack) Find(documentID string, now time.Time) int {
	for i := len(s) - 2; i >= 0 && now.Sub(s[i+1].At) < undoWindow; i-- {
		if s[i].DocumentID == documentID {
			return i
		}
	}
	return -1
}

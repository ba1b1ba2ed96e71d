package azure

import (
	"cmp"
	"fmt"
	"slices"

	"meridian/configs/importing"
)

// maxNotes is the maximum number of notes of each kind. A final note says that more
// were omitted.
const maxNotes = 2000

// notes collects the notes of one import.
type notes struct {
	changed, ignored, refused []importing.Note
}

func (n *notes) add(list *[]importing.Note, at node, format string, args []any) {
	note := importing.Note{File: at.file, Path: at.path, Message: fmt.Sprintf(format, args...)}
	if len(*list) > maxNotes || slices.Contains((*list)[max(0, len(*list)-20):], note) {
		return
	}
	if len(*list) == maxNotes {
		note = importing.Note{File: at.file, Message: fmt.Sprintf("only the first %d notes of this kind are shown: import fewer resources at a time to see the others", maxNotes)}
	}
	*list = append(*list, note)
}

func (n *notes) change(at node, format string, args ...any) { n.add(&n.changed, at, format, args) }

func (n *notes) ignore(at node, format string, args ...any) { n.add(&n.ignored, at, format, args) }

func (n *notes) refuse(at node, format string, args ...any) { n.add(&n.refused, at, format, args) }

// byFile orders notes by file and keeps the order in it.
func byFile(list []importing.Note) []importing.Note {
	slices.SortStableFunc(list, func(a, b importing.Note) int { return cmp.Compare(a.File, b.File) })
	return list
}

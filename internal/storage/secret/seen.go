package secret

import "maps"

// Seen is a version vector, like that of an override. It holds the highest version that a node
// had received from each author. Its entry for anyAuthor applies to all authors.
type Seen map[string]uint64

const anyAuthor = "*"

// seenVersions is the number of recent versions whose authors a Seen lists. It limits the size of a record.
const seenVersions = 64

// SeenOf returns the version vector that covers the given versions and all that they have replaced.
func SeenOf(versions ...Secret) Seen {
	out := Seen{}
	for _, s := range versions {
		for author, version := range s.Seen {
			out[author] = max(out[author], version)
		}
		out[s.Author] = max(out[s.Author], s.Version)
		covered := s.Version - min(s.Version, seenVersions)
		if len(s.Seen) == 0 {
			covered = s.Version - 1
		}
		out[anyAuthor] = max(out[anyAuthor], covered)
	}
	maps.DeleteFunc(out, func(author string, version uint64) bool { return author != anyAuthor && version <= out[anyAuthor] })
	return out
}

// Replaces is like Displaces, but is false if s was written without knowledge of o. It is a strict partial order.
func (s Secret) Replaces(o Secret) bool {
	seen := SeenOf(s)
	for author, version := range SeenOf(o) {
		if version > max(seen[author], seen[anyAuthor]) {
			return false
		}
	}
	return s.Displaces(o)
}

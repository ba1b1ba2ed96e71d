package api

import "fmt"

// Role determines what a caller may do. Each role includes the permissions of the lower
// ones.
type Role string

// The roles. RecordWriter is outside the hierarchy: only Admin includes its
// permissions.
const (
	RecordWriter Role = "record"   // set and delete TXT records
	Viewer       Role = "viewer"   // read everything but the audit log
	Operator     Role = "operator" // also toggles, drills, probes, and the audit log
	Admin        Role = "admin"    // also plan, secrets, tokens, nodes, keys
)

// ParseRole reads a role.
func ParseRole(s string) (Role, error) {
	if r := Role(s); r.rank() > 0 || r == RecordWriter {
		return r, nil
	}
	return "", fmt.Errorf("role %q: must be %s, %s, %s or %s", s, Viewer, Operator, Admin, RecordWriter)
}

// Allows reports whether the role includes another. It returns false if the other role
// is empty or this role is unknown.
func (r Role) Allows(need Role) bool {
	if need == RecordWriter {
		return r == RecordWriter || r == Admin
	}
	return need.rank() > 0 && r.rank() >= need.rank()
}

// rank orders the roles; 0 is none.
func (r Role) rank() int {
	switch r {
	case Viewer:
		return 1
	case Operator:
		return 2
	case Admin:
		return 3
	default:
		return 0
	}
}

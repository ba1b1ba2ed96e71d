package arch

// Rules returns all rules.
func Rules() []Rule {
	return []Rule{
		{"packages", "every package needs a declared place in the architecture", checkPackages},
		{"layers", "imports must follow the table in layers.go and the order of the stages; to use another component, declare a small interface and let node pass it in", checkLayers},
		{"components", "each package under node must be constructed and tested alone; put what it needs in its Options", checkComponents},
		{"calls", "calls between nodes are typed; declare an rpc.Method and register it with an rpc.Registry", checkCalls},
		{"pure", "decision logic must be deterministic, so it takes the time and randomness as arguments and returns values", checkPure},
		{"assessment", "private rules for whether a location is usable soon disagree with DNS; add a method to snapshot.Assessment", checkAssessment},
		{"libraries", "each third-party library is confined to a few packages, so that it is easy to replace", checkLibraries},
		{"vars", "a package variable is shared state without an owner; only sentinel errors (errX, ErrX), var _ Interface = …, go:embed and the version set by the linker are allowed", checkVars},
		{"later", "unfinished work belongs in the issue tracker, not in a comment", checkLater},
		{"sleep", "a test that sleeps is slow or flaky; use a synctest bubble or wait for the event", checkSleep},
		{"instants", "a timestamp stored as a number loses the monotonic clock, so it jumps when the system clock is set; use a time.Time or a duration unless the value leaves the process", checkInstants},
		{"places", "the project must build on any machine", checkPlaces},
		{"doc", "every package needs a doc.go that explains its purpose", checkDoc},
		{"dependencies", "anyone who updates or replaces a module needs to know what it is used for", checkDependencies},
		{"codes", "users must be able to look up every code that meridian status shows", checkCodes},
		{"links", "links in pages and messages must not be broken", checkLinks},
	}
}

package load

// Load is the former name of Tracker.
type Load = Tracker

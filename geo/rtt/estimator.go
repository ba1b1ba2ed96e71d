package rtt

// Estimator turns samples into tables. One goroutine at a time may use it.
type Estimator struct{ table *Table }

// NewEstimator returns an estimator that continues from a table, which may be nil.
func NewEstimator(previous *Table) *Estimator { return &Estimator{table: previous} }

// Add takes the samples of a batch.
func (e *Estimator) Add(Conditions, *Batch) {}

// Step decides which clients move and which explore, and returns the next table.
// The caller must put each table into service, because the limit on moves assumes so.
func (e *Estimator) Step(Conditions) *Table { return e.table }

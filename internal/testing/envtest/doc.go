// Package envtest keeps the settings of a developer's shell out of tests. They
// would change results, and MERIDIAN_SERVERS would send the commands of a test
// to a real cluster.
//
// It imports nothing of this module.
package envtest

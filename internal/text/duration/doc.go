// Package duration reads and writes lengths of time as people and Azure write them, in
// documents and in calls of the admin API.
package duration

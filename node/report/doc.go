// Package report is the last stage. It tells operators what has happened and why, through the timeline, incident
// reports, notifications and the admin API. No answer or request depends on it.
package report

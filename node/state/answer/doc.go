// Package answer converts between the admin API and the name server's questions and replies. It
// serves both current and replayed answers.
package answer

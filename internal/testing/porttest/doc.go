// Package porttest gives tests ports that stay theirs while nothing listens.
//
// A port that the kernel chose (":0") is free for anyone as soon as it is closed,
// and may be taken for another protocol or address from the start. A test that
// closes a port and opens it again, expects a refusal there, or needs one number
// twice takes it from here.
//
// It imports nothing of this module.
package porttest

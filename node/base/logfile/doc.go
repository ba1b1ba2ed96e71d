// Package logfile appends to log files that another program may rotate.
package logfile

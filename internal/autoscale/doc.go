// Package autoscale decides how many units a location needs: the rules of Azure
// Monitor's autoscale settings, for any location.
//
// A unit is a node with a gateway. The package is pure: time, samples and state
// are arguments, the wanted number is a value. Who measures, stores and acts are
// the packages that use it.
//
//	Setting ─► Check ─► Issues
//	Setting, State, Units, Samples, now ─► Evaluate ─► Decision: wanted number, reason, next State
//	table ─► ReadMeasurements ─► Measurements, warnings
//	Setting, Measurements of the past ─► Play ─► Playback: all changes that Evaluate would have made
package autoscale

// Command steering runs steering.Controller on simulated time, through the loss of each region
// and through a healthy week. The README in e2e/bench describes the method.
//
// population.go models the clients. simulation.go connects them to real routing snapshots and to
// the controller, as node/decide/steering does. gateways.go treats requests as a fluid, which
// steering.Decisions.Place divides among the regions. trial.go takes the measurements.
package main

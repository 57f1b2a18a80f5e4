// Package truth checks that In sync and converged are true of what hosts hold.
//
// It has no model of the manual. A simulated machine holds what simulated runs have written, and a
// run knows only its command line, environment, passed files, checkout and the inventory at its
// start. Once a history has settled, each good status is compared with what the job would write
// now.
package truth

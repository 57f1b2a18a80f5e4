// Package truth checks that In sync and converged are true of what hosts hold, and that no false
// alarm lasts.
//
// It has no model of the manual. A simulated machine holds what simulated runs have written, and a
// run knows only its command line, environment, passed files, checkout and the inventory at its
// start. Once a history has settled, each good status is compared with what the job would write
// now. A host that holds all of that must be In sync after one check that skips no command, or
// after one apply.
package truth

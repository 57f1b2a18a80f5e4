// Package simulation runs the services of the server with simulated processes and a simulated
// clock. Its tests compare random histories with a model of the manual. Package truth shares its
// harness.
package simulation

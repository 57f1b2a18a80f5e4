// Package simulation runs the services of the server through random histories, with simulated
// processes and a simulated clock, and compares them with a model of the manual.
package simulation

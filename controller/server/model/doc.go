// Package model defines the types that the packages of the server share, and their states.
// It does no I/O.
package model

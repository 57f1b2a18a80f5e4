// Package platform wraps the system calls of the controller that differ between Linux and macOS.
//
// native.go uses what only Linux has, and portable.go has the same functions for other systems.
// The build tag portable selects portable.go on Linux too, so that tests can run it. The files
// system_GOOS.go have what each system provides under another name.
package platform

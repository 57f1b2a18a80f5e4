package reach

import "strings"

// firstLine returns the part of a password that ssh, sudo and su read. A password store prints
// notes after it, and a block of YAML ends with a newline.
func firstLine(password string) string {
	if end := strings.IndexAny(password, "\r\n"); end >= 0 {
		return password[:end]
	}
	return password
}

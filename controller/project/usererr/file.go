package usererr

import "volant/controller/project/compat"

// Unreadable is the error for a file on the controller that was to be read and does not exist.
func Unreadable(path string, b compat.Behavior) *Error {
	const (
		lead = "Unable to retrieve file contents."
		hint = "If you are using a module and expect the file to exist on the remote, see the remote_src option"
	)
	missing := "Could not find or access '" + path + "' on the Ansible Controller."
	if b.Has(compat.MissingFileHint) {
		return &Error{Msg: lead + " " + missing, Help: hint + "."}
	}
	return &Error{Msg: lead + "\n" + missing + "\n" + hint}
}

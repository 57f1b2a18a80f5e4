package events

import "slices"

// FileModes is what is known about the modes of the files that a task worked on.
type FileModes struct {
	// Seen are the distinct values of st_mode that the host reported before and after the change,
	// the latest last. 0 stands for a missing file.
	Seen      []uint32
	Umask     *uint32 // of the host; nil if it is unknown
	Preserved *uint32 // the mode that "preserve" stands for; nil if it is unknown
	// Enclosed says that other users may be unable to enter a directory above one of the files.
	Enclosed bool
}

// Add notes a mode.
func (f *FileModes) Add(mode uint32) {
	const typeAndPermissions = 0o170777
	mode &= typeAndPermissions
	f.Seen = append(slices.DeleteFunc(f.Seen, func(seen uint32) bool { return seen == mode }), mode)
}

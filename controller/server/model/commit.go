package model

// Commit is a git commit as it is shown. All but Hash may be unknown.
type Commit struct {
	Hash, Subject, Author string
	URL                   string // of its page on the forge
}

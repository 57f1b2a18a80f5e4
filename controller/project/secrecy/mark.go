// Package secrecy decides which results of tasks must not be stored or shown.
//
// Masking removes a secret wherever its text occurs. That fails if the secret is too short to
// search for, or if something else was computed from it. So each task has a Reader, which sees what
// its templates read and compute. If the task has used a secret that masking cannot cover, its
// result gets a Mark. Records and plans honor the mark, and the terminal of a run does not.
package secrecy

import "volant/internal/py/value"

// Reason is why a result is marked. The numbers are stored in run journals.
type Reason uint8

// The reasons. A higher one takes precedence.
const (
	None Reason = iota
	// Program means that a program got a secret, and printed something other than its arguments.
	// Masking still covers those.
	Program
	// Inherited means that the task used a value from a marked task, or from one with no_log.
	Inherited
	// Short means that the task used a secret that is too short to mask.
	Short
	// Transformed means that a template computed something from a secret.
	Transformed
)

// Mark says that a result may reveal a secret. A nil Mark hides nothing.
type Mark struct {
	Reason Reason
	// Paths are the arguments in Destinations that reveal no secret.
	Paths *value.Dict
	// SecretPath says that Paths lacks one of the task's destinations.
	SecretPath bool
}

// Destinations are the arguments that say what a module acts on, and who owns it.
var Destinations = setOf("dest path name src owner group groups user mode state chdir creates removes")

// HidesArguments reports whether the arguments and the loop label are hidden, besides the output.
func (m *Mark) HidesArguments() bool { return m != nil && m.Reason > Program }

// Or returns the mark with the higher reason.
func (m *Mark) Or(other *Mark) *Mark {
	if m == nil || (other != nil && other.Reason > m.Reason) {
		return other
	}
	return m
}

// Sentence tells a reader what is hidden, and why.
func (r Reason) Sentence() string {
	switch r {
	case Program:
		return "The output is hidden because the program was given a secret."
	case Inherited:
		return "The details are hidden because the task uses the result of a hidden task."
	case Short:
		return "The details are hidden because the task uses a secret that is too short to mask."
	}
	return "The details are hidden because the task transforms a secret."
}

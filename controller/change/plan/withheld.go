package plan

import (
	"slices"
	"strings"

	"volant/controller/project/secrecy"
)

// Withheld is why an entry leaves content out. Plans store the values.
type Withheld string

const (
	withheldNoLog       Withheld = "no_log"
	withheldNoDiff      Withheld = "no_diff"
	withheldPrivate     Withheld = "private"
	withheldProgram     Withheld = "program"
	withheldInherited   Withheld = "inherited"
	withheldShort       Withheld = "short_secret"
	withheldTransformed Withheld = "transformed_secret"

	// These replace withheldPrivate in a copy of the report that shows the private diff.
	privateShown    Withheld = "private_shown"
	privateNotSaved Withheld = "private_not_saved"
)

// withheldByMark returns the value for the result of a task that has used a secret.
func withheldByMark(r secrecy.Reason) Withheld {
	switch r {
	case secrecy.Program:
		return withheldProgram
	case secrecy.Inherited:
		return withheldInherited
	case secrecy.Short:
		return withheldShort
	default:
		return withheldTransformed
	}
}

// words returns the sentence for an entry and the note for a resource.
func (w Withheld) words() (sentence, note string) {
	switch w {
	case withheldNoLog:
		return "The details are hidden by no_log.", "hidden by no_log"
	case withheldNoDiff:
		return "The content is hidden by `diff: false`.", "content hidden by diff: false"
	case withheldPrivate:
		return "The content is hidden because the file is not known to be readable by everyone.", "content hidden: private file"
	case withheldProgram:
		return secrecy.Program.Sentence(), "output hidden: the program was given a secret"
	case withheldInherited:
		return secrecy.Inherited.Sentence(), "hidden: uses the result of a hidden task"
	case withheldShort:
		return secrecy.Short.Sentence(), "hidden: uses a short secret"
	case withheldTransformed:
		return secrecy.Transformed.Sentence(), "hidden: transforms a secret"
	case privateShown:
		return "Private file, hidden from all but approvers.", "private file, hidden from all but approvers"
	case privateNotSaved:
		return "Private file.", "private file"
	}
	return "", ""
}

func (w Withheld) sentence() string {
	sentence, _ := w.words()
	return sentence
}

// HidesPrivate reports whether the content of a private file is left out of the entry.
func (e Entry) HidesPrivate() bool { return e.Withheld == withheldPrivate }

// FullReason returns Reason, followed by the sentences about what the entry leaves out.
func (e *Entry) FullReason() string {
	parts := []string{e.Reason, e.Withheld.sentence()}
	if e.Shortened {
		parts = append(parts, "The end of a long argument is hidden.")
	}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), " ")
}

// withheldNotes returns the notes about what the entry leaves out.
func (e *Entry) withheldNotes() (notes []string) {
	if _, note := e.Withheld.words(); note != "" {
		notes = append(notes, note)
	}
	if e.Shortened {
		notes = append(notes, "the end of a long argument is hidden")
	}
	return notes
}

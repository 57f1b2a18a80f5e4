// Package yaml reads and writes YAML and JSON as ansible-core does: PyYAML's
// scalar types, merge keys, duplicate keys, the tags !vault and !unsafe, the
// place of every node, ansible-core's error texts; and PyYAML's output byte
// for byte.
package yaml

import (
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// Duplicates says what a key written twice in one mapping does; the last value
// wins unless it is refused.
type Duplicates int

// The values of Duplicates, as the setting DUPLICATE_YAML_DICT_KEY.
const (
	DuplicatesWarn   Duplicates = 0
	DuplicatesError  Duplicates = 1
	DuplicatesIgnore Duplicates = 2
)

// Options say how a document is read.
type Options struct {
	// File is the absolute path for positions and messages, or a description
	// such as "<unknown>".
	File string
	// Trusted makes string values (not keys) *value.Template: the operator
	// wrote them. Otherwise they are plain strings.
	Trusted bool
	// NoAnsibleTags refuses !vault and !unsafe, as the from_yaml filter does.
	NoAnsibleTags bool
	// AnyBytesInJSON accepts JSON whose strings are not UTF-8.
	AnyBytesInJSON bool
	// Duplicates says what a key written twice does.
	Duplicates Duplicates
	// Sink takes warnings; nil drops them.
	Sink usererr.Sink
	// Redacted keeps excerpts of the text out of messages.
	Redacted bool
	// Confidential extends Redacted to the errors that a syntax error causes.
	Confidential bool
	// Decrypt is given to every !vault value, with its place; nil leaves it
	// without.
	Decrypt func(ciphertext string, pos value.Pos) (string, error)
	// NumberJSON tells the mappings of a JSON document apart, which have no lines: the column of
	// each is its number in the document, from 1.
	NumberJSON bool

	mappings int32 // that have a number
}

func (o *Options) sink() usererr.Sink {
	if o.Sink == nil {
		return usererr.Discard
	}
	return o.Sink
}

package model

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// InputKind is a kind of input that tasks read.
type InputKind string

// The kinds of inputs.
const (
	InputSecret       InputKind = "secret"
	InputOwnGroups    InputKind = "own_groups"
	InputMembers      InputKind = "members"
	InputOrder        InputKind = "order"
	InputVariable     InputKind = "variable"
	InputPeerVariable InputKind = "peer_variable"
)

// shownNames is how many names of a list a text has, and shownInputs how many changes.
const (
	shownNames  = 10
	shownInputs = 3
)

// Names is the start of a list of names.
type Names struct {
	First []string `json:"first,omitempty"`
	More  int      `json:"more,omitempty"`
	// Hidden counts the further hosts whose names the viewers of the job may not see.
	Hidden int `json:"hidden,omitempty"`
}

// NamesOf returns the start of a list that also has a number of hidden hosts.
func NamesOf(names []string, hidden int) Names {
	n := Names{More: max(0, len(names)-shownNames), Hidden: hidden}
	n.First = append(n.First, names[:len(names)-n.More]...)
	return n
}

func (n Names) String() string {
	var parts []string
	if len(n.First) > 0 {
		parts = append(parts, strings.Join(n.First, ", "))
	}
	if n.More > 0 {
		parts = append(parts, fmt.Sprint(n.More, " more"))
	}
	if n.Hidden > 0 {
		parts = append(parts, others(n.Hidden, "host"))
	}
	return strings.Join(parts, " and ")
}

// InputChange is an input that differs from what a run has read.
type InputChange struct {
	Kind InputKind `json:"kind"`
	Name string    `json:"name,omitempty"` // of a secret, a group or a variable
	Peer Names     `json:"peer,omitzero"`  // the host that has the variable
	// Gained and Lost are the members of a group, or the groups of the host.
	Gained Names `json:"gained,omitzero"`
	Lost   Names `json:"lost,omitzero"`
	// Unread says that a task has applied the input in an earlier run, and has not since.
	Unread bool `json:"unread,omitempty"`
	// More counts the changes that FirstInputs has left out after this one.
	More int `json:"more,omitempty"`
}

// String describes the change, starting in lower case.
func (c InputChange) String() string {
	variable := "the inventory variable " + c.Name
	if c.Name == "*" { // a task has read all of them
		variable = "the inventory variables"
	}

	switch c.Kind {
	case InputSecret:
		return "the secret " + c.Name + " changed"
	case InputOwnGroups:
		return "the host " + c.difference("joined the group", "left the group")
	case InputMembers:
		return "group " + c.Name + " " + c.difference("gained", "lost")
	case InputOrder:
		return "group " + c.Name + " has another order"
	case InputVariable:
		return variable + " changed"
	case InputPeerVariable:
		return variable + " of " + c.Peer.String() + " changed"
	}
	return "an input changed"
}

func (c InputChange) difference(gainVerb, lossVerb string) string {
	var parts []string
	if gained := c.Gained.String(); gained != "" {
		parts = append(parts, gainVerb+" "+gained)
	}
	if lost := c.Lost.String(); lost != "" {
		parts = append(parts, lossVerb+" "+lost)
	}
	return strings.Join(parts, " and ")
}

// FirstInputs returns as many changes as DescribeInputs shows, with the number of the others. A
// host that reads a variable of 10,000 others would otherwise store as many.
func FirstInputs(changes []InputChange) []InputChange {
	first := slices.Clone(changes[:min(len(changes), shownInputs)])
	if len(changes) > shownInputs {
		first[shownInputs-1].More = len(changes) - shownInputs
	}
	return first
}

// DescribeInputs names the first of some changes in one line, which starts in upper case and has
// no final period.
func DescribeInputs(changes []InputChange) string {
	if len(changes) == 0 {
		return "An input changed"
	}

	changes = FirstInputs(changes)
	var parts []string
	for _, c := range changes {
		parts = append(parts, c.String())
	}
	if more := changes[len(changes)-1].More; more > 0 {
		parts = append(parts, "and "+others(more, "change"))
	}
	text := fmt.Sprintf("%.1000s", strings.Map(printable, strings.Join(parts, "; ")))
	return strings.ToUpper(text[:1]) + text[1:]
}

// printable keeps a name from an inventory from controlling a terminal or starting a line.
func printable(r rune) rune {
	if unicode.IsPrint(r) {
		return r
	}
	return '?'
}

func others(n int, noun string) string {
	if n == 1 {
		return "1 other " + noun
	}
	return fmt.Sprintf("%d other %ss", n, noun)
}

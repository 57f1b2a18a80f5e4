package explain

import (
	"encoding/json"
	"slices"

	"volant/internal/py/value"
)

// Status says whether a variable has a value.
type Status string

// The statuses. Only Known comes with a value.
const (
	Known     Status = "known"
	RunTime   Status = "run-time" // only a run can know it
	Undefined Status = "undefined"
	Failed    Status = "failed" // its template cannot be rendered
)

// Report explains one variable of one host. docs/reference/explain.md describes its JSON form.
type Report struct {
	Variable string   `json:"variable"`
	Host     string   `json:"host"`
	Scopes   []*Scope `json:"scopes"`
	// Unread are statements whose files could not be determined or read.
	Unread []Cause  `json:"unread,omitempty"`
	Notes  []string `json:"notes,omitempty"`
}

// Defined reports whether the variable has a value somewhere, or may have one in a run.
func (r *Report) Defined() bool {
	return slices.ContainsFunc(r.Scopes, func(s *Scope) bool { return s.Status == Known || s.Status == RunTime })
}

// Scope is a part of a playbook in which the explanation is the same.
type Scope struct {
	Play *Play `json:"play,omitempty"` // nil: outside of plays
	// Start and End report whether it holds before the first task of the play, and after the last.
	Start bool    `json:"start,omitempty"`
	End   bool    `json:"end,omitempty"`
	Tasks []*Task `json:"tasks,omitempty"`
	*Variable
}

// Location is a line of a file. For scripts, plugins and options, File names the source.
type Location struct {
	File string `json:"file,omitempty"`
	Line int    `json:"line,omitempty"`
}

func locate(pos value.Pos) Location { return Location{pos.File, pos.Line} }

// Play is a play that targets the host.
type Play struct {
	Number int    `json:"number"`
	Name   string `json:"name"` // not rendered
	Location
	// Uncertain reports that only a run can know whether it targets the host.
	Uncertain bool `json:"uncertain,omitempty"`
}

// Task is a task or handler.
type Task struct {
	Name string `json:"name"` // not rendered
	Location
}

// Variable is a value and its origin.
type Variable struct {
	Name       string          `json:"name"`
	Host       string          `json:"host,omitempty"` // set if it is read through hostvars
	Status     Status          `json:"status"`
	Value      json.RawMessage `json:"value,omitempty"`
	Masked     bool            `json:"masked,omitempty"` // all or part of Value
	Error      string          `json:"error,omitempty"`
	Definition *Definition     `json:"definition,omitempty"` // the winner, unless a Cause replaces it
	Overrides  []*Definition   `json:"overrides,omitempty"`
	RunTime    []Cause         `json:"run_time,omitempty"`
	Uses       []*Variable     `json:"uses,omitempty"`
	// Omitted says why Uses is not complete: "cycle", "repeated" or "limit".
	Omitted string `json:"omitted,omitempty"`
}

// Definition is a place where a variable is written.
type Definition struct {
	Location
	Level     int             `json:"level,omitempty"` // 0 for a magic variable
	LevelName string          `json:"level_name,omitempty"`
	Group     string          `json:"group,omitempty"`   // within an inventory source
	Written   json.RawMessage `json:"written,omitempty"` // not rendered
	// Merged reports that hash_behaviour=merge combines it with the definitions above.
	Merged bool `json:"merged,omitempty"`
	// Whole reports that Written is the whole variable, because the path is not written in it.
	Whole bool `json:"whole,omitempty"`
}

// Cause is something that only a run can know.
type Cause struct {
	Reason   string `json:"reason"`
	Variable string `json:"variable,omitempty"` // that it may define
	Definition
}

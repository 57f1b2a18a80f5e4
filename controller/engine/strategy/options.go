// Package strategy runs the plays of playbooks, and decides which host runs which task next.
//
//	Runner     the playbooks of one command, play after play
//	batch      one play on the hosts that `serial` gives it at once
//	step       one task of the play, with its place in the plan (package compile)
//
// One goroutine, the coordinator, walks the plan. It alone decides which host runs what next, changes
// variables and inventory, counts, and emits events. Each host has a driver, a goroutine that runs one
// task at a time (package task) and sends back what came of it.
//
//	coordinator --task--> driver (one per host) --sub-tasks--> host
//	     ^                  |
//	     +---- outcomes ----+
//
// In the linear strategy all hosts meet at each step, and its results are shown in the
// order of the hosts. A result that would wait for more than a second is shown as it
// comes.
package strategy

import (
	"context"

	"volant/controller/change/plan"
	"volant/controller/engine/resume"
	"volant/controller/engine/task"
	"volant/controller/project/lang/compile"
)

// Options are what a Runner needs.
type Options struct {
	task.Shared
	Compile compile.Options
	Resume  resume.Options
	// Ledger tracks due handlers in a run that makes or applies a plan, or that a server may
	// repeat. It is nil in other runs.
	Ledger *plan.Ledger

	// Health, unless nil, puts its steps around each batch.
	Health *Health

	// FewHosts is called before a play works on few hosts, which one processor does
	// best, and what it returns afterward. May be nil.
	FewHosts func() (over func())
	// WaitForRoom is called before the number of tasks under way grows. It may block while
	// connections have a backlog. May be nil.
	WaitForRoom func()
	// ExpectHosts is told the size of each batch before it begins. It may be nil.
	ExpectHosts func(hosts int)

	// StrategyBase is the built-in strategy that one in Python is equal to, "" for none.
	// May be nil.
	StrategyBase func(name string) string

	// Playbooks are the paths of those that Run loads. An ad hoc task has none.
	Playbooks []string

	// Batches, unless nil, are the hosts of each batch of every play, in place of those of serial.
	// A batch runs even if all hosts of the one before have failed.
	Batches [][]string

	// AutomaticLimit fails the tasks that read what hosts outside the limit would produce.
	AutomaticLimit bool

	// Unwritable is task.HostTask.Unwritable.
	Unwritable func() error

	// Slice says that other runs have the other hosts of the job at the same time.
	Slice bool
	// JobLimit is the pattern outside of which no run of the job has hosts, or "".
	JobLimit string

	Forks   int // 0: as many as the machine drives
	StartAt string
	Step    bool
	// Prompt asks on the terminal; nil when there is none.
	Prompt func(ctx context.Context, text string, echo bool, seconds int) (string, error)
	// Line asks for a line of standard input, be it a terminal or not; nil when
	// there is none. At its end the error is io.EOF.
	Line func(ctx context.Context, text string) (string, error)
}

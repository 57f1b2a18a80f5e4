// Package run runs playbooks as a library call. It takes a Request, sends events
// while it runs, and returns a Summary. The other packages of the controller are
// connected here.
//
//	Surroundings   what a run sees of the process it is in
//	Project        files, configuration, inventory and plugins that commands work with
//	Request        what to run, on which hosts, and how: plain data
//	Prepared       a run whose playbooks can be listed, checked or started
//	Summary        how the run ended
//
// Two runs in one process do not disturb each other. Nothing here ends the process, changes its
// directory or reads its terminal: the caller decides how prompts are answered.
package run

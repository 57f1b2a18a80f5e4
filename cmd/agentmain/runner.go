package agentmain

import (
	"log/slog"
	"os"
	"strconv"

	"volant/hostagent/become"
	"volant/hostagent/modules/runner"
	"volant/hostagent/subtask"
)

// startWorker starts workers under other users.
var startWorker become.Starter = become.Start

// makeRunner, when set, replaces what runs modules.
var makeRunner func() subtask.Runner

// newRunner makes what runs modules in this process. Two settings come from the
// environment of the agent's unit: how many Python modules run at once, and
// the bytes of address space of each.
func newRunner(log *slog.Logger) subtask.Runner {
	if makeRunner != nil {
		return makeRunner()
	}
	children, _ := strconv.Atoi(os.Getenv("VOLANT_AGENT_PYTHON_CHILDREN"))
	memory, _ := strconv.ParseInt(os.Getenv("VOLANT_AGENT_PYTHON_MEMORY"), 10, 64)
	return runner.New(runner.Options{Log: log, Children: max(children, 0), Memory: max(memory, 0)})
}

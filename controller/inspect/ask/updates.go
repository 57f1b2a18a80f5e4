package ask

import (
	"cmp"
	"context"
	"time"

	"volant/internal/py/value"
	"volant/internal/updates"
	"volant/stage"
)

// UpdatesTimeout is how long FetchUpdates waits for a host.
const UpdatesTimeout = 2 * time.Minute

// Host runs a module on one host; actions.Host is one.
type Host interface {
	Module(ctx context.Context, name string, args *value.Dict, files ...stage.File) (*value.Dict, error)
}

// FetchUpdates asks a host for its updates, whether it requires a reboot, and its outdated
// services. It takes one sub-task, needs no Python and changes nothing, so it may run in check
// mode. The agent runs the package manager only if packages, lists or settings have changed since
// its last answer. Unless the sub-task runs as root, the services are unknown, and so is the
// absence of a reason to reboot. Any failure gives unknown answers.
func FetchUpdates(ctx context.Context, host Host) updates.Report {
	ctx, cancel := context.WithTimeout(ctx, UpdatesTimeout)
	defer cancel()
	result, err := host.Module(ctx, Module, UpdatesArgs())
	if err != nil {
		return updates.Unknown(err.Error())
	}
	return UpdatesOf(result)
}

// UpdatesArgs returns the arguments with which Module reports all answers about updates. It is for
// callers that run Module as a task, and pass its result to UpdatesOf.
func UpdatesArgs() *value.Dict { return value.DictOf("terms", `[["update report","","",""]]`) }

// UpdatesOf returns the validated report in a result of Module, which may be nil or a failure.
func UpdatesOf(result *value.Dict) updates.Report {
	if result == nil {
		result = value.NewDict(0)
	}
	if report, ok := result.Str("report"); ok {
		return updates.Decode(report)
	}
	message, _ := result.Str("msg")
	return updates.Unknown(cmp.Or(message, "the host did not answer"))
}

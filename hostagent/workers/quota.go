package workers

import (
	"errors"
	"fmt"

	"volant/hostagent/subtask"
	"volant/wire"
)

// maxWanted bounds the blobs that a worker asks for in one sub-task: its files, and
// two manifests with theirs.
const maxWanted = 4 * wire.MaxWant

// quota is what a worker may still send to the controller about a sub-task. The worker's
// user controls the worker, so it gets no more than the sub-task asked for.
type quota struct {
	output int  // bytes
	wanted int  // blobs
	file   bool // the sub-task asked for a file, whose end has not come
}

func newQuota(task *wire.Task) quota {
	s := quota{wanted: maxWanted, file: task.Module == wire.GetModule}
	if task.Live {
		s.output = subtask.MaxOutput
	}
	return s
}

var errUnrequested = errors.New("the worker sent data that was not requested")

// allow reports whether m is passed on. An error ends the worker.
func (s *quota) allow(task *wire.Task, m wire.Message) (bool, error) {
	switch m := m.(type) {
	case *wire.Output:
		if !task.Live {
			return false, fmt.Errorf("%w: output", errUnrequested)
		}
		s.output -= max(len(m.Data), subtask.OutputCost)
		return s.output > 0, nil
	case *wire.Data:
		if !s.file || len(m.Data) == 0 { // only the controller knows how long the file may be
			return false, fmt.Errorf("%w: file data", errUnrequested)
		}
	case *wire.FileDone:
		if !s.file {
			return false, fmt.Errorf("%w: the end of a file", errUnrequested)
		}
		s.file = false
	case *wire.Want:
		if s.wanted -= len(m.Hashes); len(m.Hashes) == 0 || s.wanted < 0 {
			return false, fmt.Errorf("%w: %d more files", errUnrequested, len(m.Hashes))
		}
	}
	return true, nil
}

// checkFault refuses faults that only the agent may report: that the sub-task did not
// start, unless the worker was told that the link is lost, and that the host counts as
// unreachable.
func checkFault(f *wire.Fault, lost bool) error {
	if f != nil && (f.Code == wire.FaultSilent || f.Code == wire.FaultWithdrawn && !lost) {
		return errors.New("the worker did not run the sub-task and reported an invalid reason")
	}
	return nil
}

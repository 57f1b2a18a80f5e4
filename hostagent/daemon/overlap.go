package daemon

import (
	"volant/hostagent/overlap"
	"volant/hostagent/subtask"
	"volant/wire"
)

// enter admits a sub-task unless an earlier run of the job still has one on the host. The agent
// queues nothing, since the waiting run may be killed too: its controller asks again. The caller
// ends the returned task, which is nil for a sub-task that nobody has to wait for.
func (s *agentSession) enter(task *wire.Task) (_ *overlap.Task, refusal *wire.Outcome) {
	if err := s.overlap.Admit(); err != nil {
		return nil, subtask.Fault(wire.FaultOverlap, false, err)
	}
	if id := finishedJob(task); id != "" {
		s.overlap.JobEnded(id)
	}
	if task.Check {
		return nil, nil
	}

	noted := s.overlap.Begin()
	if s.fenced.Load() { // checked last, so that a newer run either sees this sub-task or prevents it
		noted.End()
		return nil, subtask.Fault(wire.FaultWithdrawn, false, errFenced)
	}
	return noted, nil
}

// finishedJob returns the ID of the async job whose status the sub-task removes, or "".
func finishedJob(task *wire.Task) string {
	if task.Module != "ansible.builtin.async_status" && task.Module != "ansible.legacy.async_status" {
		return ""
	}
	if task.Args.Dict == nil || task.Args.Lookup("mode") != "cleanup" {
		return ""
	}
	id, _ := task.Args.Str("jid")
	return id
}

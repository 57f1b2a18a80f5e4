package agentcmd

import (
	"fmt"
	"path/filepath"
	"strings"

	"volant/controller/link/fleet"
	"volant/controller/report/record"
	"volant/wire"
)

// disarm is the action that keeps the changes of an armed run whose controller has died.
const disarm = "disarm"

// disarm confirms a run as its controller would have: ask makes a new login and becomes root.
func (w *agentWork) disarm(t fleet.Target, s *agentState, ask func(*wire.LockoutRequest) (*wire.LockoutReply, error)) error {
	reply, err := ask(&wire.LockoutRequest{Op: wire.LockoutKeep, Run: w.opt.Run, Become: t.Enrol.AsRoot})
	s.State = "failed"
	switch {
	case err != nil:
		return err
	case reply.Error != "":
		return fmt.Errorf("%.1000s", record.Cell(reply.Error))
	case len(reply.Verdicts) > 0 && reply.Verdicts[0].AccessOnly:
		return fmt.Errorf("the deadline of run %s had passed, so the host has restored access; the rest of the run stays", w.opt.Run)
	case reply.State == wire.LockoutReverted, reply.State == wire.LockoutReverting:
		return fmt.Errorf("the host is already reverting run %s", w.opt.Run)
	case reply.State != wire.LockoutDisarmed:
		return fmt.Errorf("the host is not armed for run %s, and may have reverted it", w.opt.Run)
	}

	s.State = "disarmed"
	s.Cause = fmt.Sprintf("%.1500s", record.Cell(strings.Join(reply.Warnings, " ")))
	return nil
}

// recordDisarmed corrects the record of the run, which says that the hosts revert it.
func (w *agentWork) recordDisarmed(hosts []string) {
	records := record.Dir(filepath.Join(w.j.StateDir(), "records"))
	if err := records.NoteDisarmed(w.opt.Run, hosts); err != nil {
		fmt.Fprintf(w.j.Stderr, "[WARNING]: The record of the run still shows the hosts as not confirmed: %v\n", err)
	}
}

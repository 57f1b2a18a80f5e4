package run

import (
	"errors"
	"fmt"

	"volant/controller/change/lockout"
	"volant/controller/engine/resume/journal"
	"volant/controller/link/fleet"
	"volant/controller/project/usererr"
	"volant/controller/report/record"
	"volant/internal/jobenv"
)

// checkLockout refuses --revert-on-lockout where no host could revert.
func (q *Request) checkLockout() error {
	reason := "the run is not recorded"
	if q.Changes != nil {
		reason = q.Changes.Off
	}
	switch {
	case q.RevertOnLockout == 0 || q.Check || reason == "":
		return nil
	case q.Changes != nil && q.Changes.Disabled:
		reason = "the setting undo is off"
	}
	return &usererr.Error{Kind: usererr.Options, Msg: "--revert-on-lockout requires undo data, but " + reason + "."}
}

func (r *Prepared) keeper(f *fleet.Fleet) *lockout.Keeper {
	p := r.project
	opt := lockout.Options{
		Within: r.request.RevertOnLockout, Logins: f, Journal: r.journal.w,
		Record: func(*record.Lockout) {}, Warn: func(text string) { p.tell().Warning(errors.New(text)) },
	}
	opt.Server, _ = p.Getenv(jobenv.Server)
	if t := r.request.Changes; t != nil {
		opt.Run, opt.Record = t.Recorder().ID(), t.Recorder().Lockout
	}
	return lockout.New(opt)
}

// unconfirmed refuses to resume a run that a host has reverted, or is about to.
func unconfirmed(past *journal.Past) error {
	hosts := past.Unconfirmed()
	if len(hosts) == 0 {
		return nil
	}
	who := hosts[0]
	if len(hosts) > 1 {
		who = fmt.Sprintf("%s and %d other hosts", who, len(hosts)-1)
	}
	return &usererr.Error{
		Msg:  "The run cannot be resumed: it was not confirmed on " + who + ", where --revert-on-lockout undoes its tasks.",
		Help: "Start a new run after the deadline, or after volant agent disarm, which keeps those tasks.",
	}
}

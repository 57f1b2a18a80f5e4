package store

import (
	"cmp"
	"encoding/json"
	"strings"

	"volant/controller/server/model"
)

// This file contains all knowledge of how 0.2.0 reads and writes requests. That release has no spec and no
// cause, and may share the table during a rolling upgrade.

// legacyOptions is the column options.
type legacyOptions struct {
	model.Options
	Commit string `json:"commit,omitempty"` // of a run that needs approval
	// RealLimit holds the limit while Limit is legacyRefusal.
	RealLimit *string `json:"real_limit,omitempty"`
}

// legacyRefusal is a limit that 0.2.0 refuses at the start, because it names a file. Its pages
// show the limit, and its retries copy it.
const legacyRefusal = "@this-run-needs-a-newer-Volant"

// legacyCanRun reports whether 0.2.0 honors all that a spec says about its command. It lists
// what that release knows, so a new field of Options or Definition counts as soon as it is set.
func legacyCanRun(s model.RunSpec) bool {
	known, o := s, s.Options
	known.Content.Lock = ""
	known.Rules.StrictCheck = s.Rules.StrictCheck && !o.Check
	known.Options = model.Options{Limit: o.Limit, Hosts: o.Hosts, Check: o.Check, Answers: o.Answers, SecretAnswers: o.SecretAnswers, Force: o.Force, Command: o.Command}
	if d := s.Definition; d != nil {
		known.Definition = &model.Definition{
			Playbooks: d.Playbooks, Inventories: d.Inventories, Limit: d.Limit, Tags: d.Tags, SkipTags: d.SkipTags, Diff: d.Diff, Forks: d.Forks,
			Vars: d.Vars, Prompts: d.Prompts, SSHKey: d.SSHKey, Vault: d.Vault, Secrets: d.Secrets,
		}
		for _, p := range d.Prompts {
			if !p.Secret && (len(p.Value) == 0 || p.Value[0] == '[') { // undefined, or a list
				return false
			}
		}
	}
	return known.Encode() == s.Encode()
}

// LegacyOptions returns the options that make 0.2.0 run no more than a spec asks for.
func LegacyOptions(s model.RunSpec) model.Options {
	o := s.Options
	if s.Definition != nil && len(o.Hosts) > 0 {
		o.Limit = cmp.Or(o.Limit, "all") // without a limit, it takes a name in Hosts for a group too
	}
	return o
}

func encodeLegacyOptions(q *model.Request) (string, error) {
	o := legacyOptions{Options: LegacyOptions(q.RunSpec)}
	if q.State == model.RequestAwaitingApproval || q.Approver != "" {
		o.Commit = q.Content.Commit
	}
	if !legacyCanRun(q.RunSpec) {
		o.Limit, o.RealLimit = legacyRefusal, &q.Options.Limit
	}
	text, err := json.Marshal(o)
	return string(text), err
}

// decodeLegacySpec fills in the part of a spec that the older columns hold. They have only the
// name of the requester: if a user has the name of a trigger, the rights of that user apply.
func decodeLegacySpec(s *model.RunSpec, options string, isUser bool) error {
	var o legacyOptions
	err := json.Unmarshal([]byte(options), &o)
	if o.RealLimit != nil {
		o.Limit = *o.RealLimit
	}
	s.Options, s.Content.Commit, s.Requester.Kind = o.Options, o.Commit, model.ByUser
	if kind := model.RequesterKind(s.Requester.Name); !isUser && kind.IsTrigger() {
		s.Requester.Kind = kind
	}
	return err
}

// RequestCause returns the cause of a request from its columns state, cause and error. Where
// 0.2.0 made the last change, only the message has it.
func RequestCause(state model.RequestState, cause model.Cause, message string) model.Cause {
	switch {
	case message == "": // it clears the message when a record arrives late
		return ""
	case cause != "":
		return cause
	case strings.HasPrefix(message, "Its server stopped answering"):
		return model.CauseServerLost
	case strings.HasPrefix(message, "The server ended it: "):
		return model.CauseStopped
	case state == model.RequestFailed:
		return model.CauseStartFailed
	}
	return model.CauseCanceled
}

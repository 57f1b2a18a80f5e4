package template

import (
	"strings"

	"volant/controller/project/lang/trust"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// A managed host must never choose what the controller reads or runs. What a lookup reads is checked
// here, as late as possible: after options, separators and search directories have been parsed, when
// only the name of one file remains.

// MayRead returns an error when a managed host chose a controller file. name is
// the file's name as it is looked for, from the texts it was taken out of, who
// the lookup or action that reads it. A host may influence the names of files,
// see SafeName.
func (s *Scope) MayRead(who, name string, from ...any) error {
	if !s.mark || trust.Known(name) || SafeName(name) || len(from) > 0 && trust.All(value.ListOf(from...)) {
		return nil
	}
	return s.refusal("the file " + value.Repr(name) + " of this " + who + " was named by a managed host, and hosts may not select files on the controller")
}

// mayRun is MayRead for a command.
func (s *Scope) mayRun(who, command string) error {
	if !s.mark || trust.Known(command) {
		return nil
	}
	return s.refusal("the command of this " + who + " was named by a managed host, and hosts may not select commands to run on the controller")
}

func (s *Scope) refusal(msg string) error {
	if s.source != "" {
		where := ""
		if s.opt.Source != nil {
			where = s.opt.Source(s.source)
		}
		msg += ". " + Advice(s.source, where)
	}
	return &usererr.Error{Msg: msg}
}

// Advice says where untrusted text came from, and how the operator can allow it. variable held the
// text, and where describes its source and may be "".
func Advice(variable, where string) string {
	from := "The variable " + value.Repr(variable)
	if where != "" {
		from += " (" + where + ")"
	}
	return from + " contains text that a managed host sent. To trust this value, add `volant_trust: [" + variable + "]` to the vars of this task."
}

// SafeName reports whether a host that influenced a name chose no more than
// names in directories that the operator wrote, or that files are looked for in.
func SafeName(name string) bool {
	if name == "" || strings.HasPrefix(name, "~") || strings.ContainsAny(name, "$\x00") || !trust.Path(name) {
		return false
	}
	for part := range strings.SplitSeq(strings.TrimPrefix(name, "/"), "/") {
		if part == "" || part == "." || part == ".." {
			return false
		}
	}
	return true
}

// file finds the file that a lookup names, as FindFile does. from are the texts
// the name was taken out of.
func (l *LookupCall) file(dir, name string, from ...any) (path string, ok bool, err error) {
	fetched := (l.Name == "file" || l.Name == "unvault") && l.Scope.opt.Fetched != nil && l.Scope.opt.Fetched(name)
	if !fetched {
		if err := l.Scope.MayRead(l.what(), name, from...); err != nil {
			return "", false, err
		}
	}
	path, _, ok = l.Scope.FindFile(dir, name)
	return path, ok, nil
}

// what is the lookup in messages.
func (l *LookupCall) what() string { return value.Repr(l.Name) + " lookup" }

package unchanged

import (
	"context"
	"slices"
	"strings"

	"volant/hostagent/modules/native"
	"volant/internal/lazyregexp"
	"volant/internal/py"
	"volant/internal/py/value"
)

type pamdArgs struct {
	Name       string   `arg:"name,required"`
	Type       string   `arg:"type,required,choices=account|-account|auth|-auth|password|-password|session|-session"`
	Control    string   `arg:"control,required"`
	Module     string   `arg:"module_path,required"`
	NewType    string   `arg:"new_type,choices=account|-account|auth|-auth|password|-password|session|-session"`
	NewControl string   `arg:"new_control"`
	NewModule  string   `arg:"new_module_path"`
	Arguments  []string `arg:"module_arguments"`
	State      string   `arg:"state,choices=absent|after|args_absent|args_present|before|updated,default=updated"`
	Path       string   `arg:"path,type=path,default=/etc/pam.d"`
	Backup     bool     `arg:"backup,default=no"`
}

// pamRule is a rule without its arguments. The zero value stands for @include.
type pamRule struct{ kind, control, module string }

// pamLine is a line that is neither empty nor a comment.
type pamLine struct {
	pamRule
	arguments string
}

// pamd confirms that the rules of a PAM service are as the task wants them.
func pamd(_ context.Context, c *native.Call, a *pamdArgs) (native.Result, error) {
	arguments := strings.Join(a.Arguments, " ")
	hasArguments := c.Params.Lookup("module_arguments") != nil
	added := pamRule{a.NewType, a.NewControl, a.NewModule}
	switch {
	case !isASCII(arguments) || strings.Contains(arguments, "["):
		return nil, native.HandBack("module_arguments has brackets or is not ASCII")
	case strings.HasPrefix(a.State, "args_") && !hasArguments,
		(a.State == "before" || a.State == "after") && (added.kind == "" || added.control == "" || added.module == ""):
		return nil, native.HandBack("an option is missing")
	}
	text, err := readASCII(c, py.Join(a.Path, a.Name))
	if err != nil {
		return nil, err
	}
	lines, err := parsePAM(text)
	if err != nil {
		return nil, err
	}

	for i, line := range lines {
		if line.pamRule != (pamRule{a.Type, a.Control, a.Module}) {
			continue
		}
		if hasArguments && strings.Contains(line.arguments, "[") {
			return nil, native.HandBack("the arguments of the rule have brackets")
		}
		have, want := strings.Fields(line.arguments), strings.Fields(arguments)
		holds := false
		switch a.State {
		case "before":
			holds = i > 0 && lines[i-1].pamRule == added
		case "after":
			holds = i+1 < len(lines) && lines[i+1].pamRule == added
		case "updated":
			holds = line.hasPartsOf(added) && (!hasArguments || slices.Equal(have, want))
		case "args_absent":
			holds = !slices.ContainsFunc(want, func(arg string) bool { return slices.Contains(have, arg) })
		case "args_present":
			holds = unambiguous(have) && !slices.ContainsFunc(want, func(arg string) bool { return !slices.Contains(have, arg) })
		}
		if !holds {
			return nil, errChange
		}
	}
	return value.DictOf("changed", false, "change_count", int64(0), "backupdest", ""), nil
}

// hasPartsOf reports whether r has each part of other that is not empty.
func (r pamRule) hasPartsOf(other pamRule) bool {
	same := func(have, want string) bool { return want == "" || have == want }
	return same(r.kind, other.kind) && same(r.control, other.control) && same(r.module, other.module)
}

// unambiguous reports whether each name has one value. The Python module fails on a=b=c, and sees
// only the last of a=1 a=2.
func unambiguous(arguments []string) bool {
	seen := map[string]bool{}
	for _, arg := range arguments {
		name, setting, _ := strings.Cut(arg, "=")
		if seen[name] || strings.Contains(setting, "=") {
			return false
		}
		seen[name] = true
	}
	return true
}

// pamAction is one of the common pairs within the brackets of a control.
const pamAction = `(?:success|default|ignore|abort|module_unknown|user_unknown|new_authtok_reqd|auth_err|authinfo_unavail|perm_denied|acct_expired)` +
	`=(?:ignore|bad|die|ok|done|reset|\d{1,4})`

// pamRuleLine matches rules that the Python module finds valid.
var pamRuleLine = lazyregexp.New(`^\s*(-?(?:auth|account|session|password))\s+` +
	`(required|requisite|sufficient|optional|include|substack|\[` + pamAction + `(?: ` + pamAction + `)*\])\s+(\S+)(.*)$`)

func parsePAM(text string) (lines []pamLine, err error) {
	for line := range strings.SplitSeq(text, "\n") {
		if strings.HasPrefix(line, "#") || strings.TrimSpace(line) == "" {
			continue
		}
		if strings.HasPrefix(line, "@include") {
			lines = append(lines, pamLine{})
			continue
		}
		m := pamRuleLine.FindStringSubmatch(line)
		// For the Python module, a control in brackets extends to the last bracket of the line.
		if m == nil || (m[2][0] == '[' && strings.Count(line, "]") > 1) {
			return nil, native.HandBack("the service has an unusual line")
		}
		lines = append(lines, pamLine{pamRule{m[1], m[2], m[3]}, m[4]})
	}
	return lines, nil
}

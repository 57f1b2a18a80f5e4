package modules

import (
	"context"
	"strings"

	"volant/hostagent/modules/native"
	"volant/internal/argspec"
	"volant/internal/lazyregexp"
	"volant/internal/py"
	"volant/internal/py/value"
)

type debconfArgs struct {
	Name     string  `arg:"name,required,alias=pkg"`
	Question *string `arg:"question,alias=selection|setting"`
	Vtype    *string `arg:"vtype,choices=boolean|error|multiselect|note|password|seen|select|string|text|title"`
	Value    any     `arg:"value,type=raw,alias=answer"`
	Unseen   bool    `arg:"unseen,default=no"`
}

func debconfRules(s *argspec.Spec) {
	s.RequiredTogether = [][]string{{"question", "vtype", "value"}}
}

var plainPackage = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9.+:_/-]*$`)

// debconf is the debconf module for answers that are texts or truths.
func debconf(ctx context.Context, c *native.Call, a *debconfArgs) (native.Result, error) {
	if !plainPackage.MatchString(a.Name) {
		return nil, native.HandBack("the package name needs quoting")
	}
	want, text := a.Value.(string)
	if a.Question != nil {
		switch {
		case native.Deref(a.Vtype) == "boolean":
			if b, ok := a.Value.(bool); ok {
				want, text = value.Str(b), true
			}
			want = strings.ToLower(want)
		case native.Deref(a.Vtype) == "password":
			return nil, native.HandBack("a password")
		}
		if !text {
			return nil, native.HandBack("the value is not a string")
		}
	}
	show, err := c.NeedBin("debconf-show")
	if err != nil {
		return nil, err
	}
	argv := []string{show, a.Name}
	r, err := c.Run(ctx, &native.Command{Argv: argv, Reads: true})
	if err != nil {
		return nil, native.CommandFailed(err, argv)
	}
	if r.RC != 0 {
		return nil, native.Fail(string(r.Stderr))
	}
	prev := value.NewDict(8)
	for _, line := range py.SplitLines(string(r.Stdout), false) {
		k, v, ok := strings.Cut(line, ":")
		if !ok {
			return nil, native.HandBack("unexpected output from debconf-show")
		}
		prev.Set(py.Strip(strings.Trim(k, "*")), py.Strip(v))
	}
	if a.Question == nil {
		return value.DictOf("changed", false, "msg", "", "current", prev), nil
	}
	have, there := prev.Str(*a.Question)
	compared := have
	if *a.Vtype == "boolean" {
		compared = strings.ToLower(have)
	}
	if there && compared == want {
		return value.DictOf("changed", false, "msg", "", "current", prev), nil
	}
	msg := ""
	if !c.Check {
		if msg, err = debconfAnswer(ctx, c, a, want); err != nil {
			return nil, err
		}
	}
	if there {
		prev = value.DictOf(*a.Question, have)
	} else {
		prev.Set(*a.Question, "")
	}
	diff := value.NewDict(2)
	if c.Diff {
		after := prev.Clone()
		after.Set(*a.Question, want)
		diff = value.DictOf("before", prev, "after", after)
	}
	return value.DictOf("changed", true, "msg", msg, "current", value.DictOf(*a.Question, want), "previous", prev, "diff", diff), nil
}

// debconfAnswer sets the answer and returns what debconf printed.
func debconfAnswer(ctx context.Context, c *native.Call, a *debconfArgs, want string) (string, error) {
	set, err := c.NeedBin("debconf-set-selections")
	if err != nil {
		return "", err
	}
	argv := []string{set}
	if a.Unseen {
		argv = append(argv, "-u")
	}
	r, err := c.Run(ctx, &native.Command{Argv: argv, Stdin: []byte(strings.Join([]string{a.Name, *a.Question, *a.Vtype, want}, " ") + "\n")})
	if err != nil {
		return "", native.CommandFailed(err, argv)
	}
	if r.RC != 0 {
		return "", native.Fail(string(r.Stderr))
	}
	return string(r.Stdout), nil
}

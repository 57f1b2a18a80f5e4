package modules

import (
	"context"
	"strings"
	"unicode/utf8"

	"volant/controller/project/compat"
	"volant/hostagent/modules/native"
	"volant/internal/py"
	"volant/internal/py/value"
)

type getentArgs struct {
	Database string  `arg:"database,required"`
	Key      *string `arg:"key"`
	Service  *string `arg:"service"`
	Split    *string `arg:"split"`
	FailKey  bool    `arg:"fail_key,default=yes"`
}

func getent(ctx context.Context, c *native.Call, a *getentArgs) (native.Result, error) {
	bin, ok := c.BinPath("getent")
	if !ok {
		return nil, native.HandBack("getent was not found")
	}
	argv := []string{bin, a.Database}
	if a.Key != nil {
		argv = append(argv, *a.Key)
	}
	if a.Service != nil && c.Has(compat.GetentServiceNeedsGlibc) && !c.NoPython {
		return nil, native.HandBack("the service depends on the interpreter's C library")
	}
	if a.Service != nil {
		argv = append(argv, "-s", *a.Service)
	}
	split := a.Split
	if split == nil {
		switch a.Database {
		case "passwd", "shadow", "group", "gshadow":
			colon := ":"
			split = &colon
		}
	}
	if split != nil && *split == "" {
		return nil, native.HandBack("the separator is empty")
	}
	r, err := c.Run(ctx, &native.Command{Argv: argv, Reads: true})
	if err != nil {
		return nil, native.HandBack("running getent: %v", err)
	}
	tree := value.NewDict(0)
	facts := value.DictOf("getent_"+a.Database, tree)
	msg := "Unexpected failure!"
	switch r.RC {
	case 0:
		out := string(r.Stdout)
		if !utf8.ValidString(out) {
			return nil, native.HandBack("the output is not UTF-8")
		}
		if err := records(out, split, tree); err != nil {
			return nil, err
		}
		return value.DictOf("ansible_facts", facts), nil
	case 1:
		msg = "Missing arguments, or database unknown."
	case 2:
		msg = "One or more supplied key could not be found in the database."
		if !a.FailKey {
			tree.Set(native.Opt(a.Key), nil)
			return value.DictOf("ansible_facts", facts, "msg", msg), nil
		}
	case 3:
		msg = "Enumeration not supported on this database."
	}
	return nil, native.Fail(msg)
}

// records reads getent's lines; a name that occurs again has a list of its records.
func records(out string, split *string, into *value.Dict) error {
	seen := map[string]int{}
	for _, line := range py.SplitLines(out, false) {
		var f []string
		if split != nil {
			f = strings.Split(line, *split)
		} else {
			f = py.Words(line)
		}
		if len(f) == 0 {
			return native.HandBack("a record is empty")
		}
		rest := &value.List{Items: make([]any, 0, len(f)-1)}
		for _, s := range f[1:] {
			rest.Items = append(rest.Items, s)
		}
		switch seen[f[0]] {
		case 0:
			into.Set(f[0], rest)
		case 1:
			into.Set(f[0], value.ListOf(into.Lookup(f[0]), rest))
		default:
			l, ok := into.Lookup(f[0]).(*value.List)
			if !ok {
				return native.HandBack("unexpected record format")
			}
			l.Items = append(l.Items, rest)
		}
		seen[f[0]]++
	}
	return nil
}

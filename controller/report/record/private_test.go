package record

import (
	"strings"
	"syscall"
	"testing"

	"volant/controller/report/events"
	"volant/internal/py/value"
)

// TestDiffsOfPrivateFilesAreHidden expects a diff to be hidden if its file is private before or after the task, or
// if the mode is unknown.
func TestDiffsOfPrivateFilesAreHidden(t *testing.T) {
	const public, secret, dir = syscall.S_IFREG | 0o644, syscall.S_IFREG | 0o640, syscall.S_IFDIR | 0o700
	seen := func(umask uint32, modes ...uint32) *events.FileModes {
		return &events.FileModes{Seen: modes, Umask: &umask}
	}
	for name, c := range map[string]struct {
		files  *events.FileModes
		mode   any // the argument
		before string
		hidden bool
	}{
		"public":                     {seen(0o77, public), nil, "old", false},
		"private":                    {seen(0o22, secret), nil, "old", true},
		"made public":                {seen(0o22, secret, public), "0644", "old", true},
		"made private":               {seen(0o22, public, secret), nil, "old", true},
		"in a private directory":     {seen(0o22, dir, public), nil, "old", false},
		"would be private":           {seen(0o22, public), int64(0o600), "old", true},
		"would stay public":          {seen(0o22, public), "g+w", "old", false},
		"would lose o+r":             {seen(0o22, public), "a+r,o-r", "old", true},
		"new":                        {seen(0o22, 0), nil, "", false},
		"new, strict umask":          {seen(0o27, 0), nil, "", true},
		"new, symbolic":              {seen(0o77, 0), "u=rw,go=r", "", false},
		"another file was read":      {seen(0o22, 0), nil, "old", true},
		"preserve, public":           {&events.FileModes{Seen: []uint32{0}, Preserved: new(uint32(0o644))}, "preserve", "", false},
		"preserve, private":          {&events.FileModes{Seen: []uint32{public}, Preserved: new(uint32(0o600))}, "preserve", "old", true},
		"unknown modes":              {nil, nil, "old", true},
		"unknown modes, number":      {nil, int64(0o644), "", false},
		"unknown modes, old content": {nil, "0644", "old", true},
		"unknown modes, preserve":    {nil, "preserve", "old", true},
		"unknown modes, partial":     {nil, "u+x", "old", true},
		"unknown modes, for all":     {nil, "o=r", "", false},
		"unknown modes, was private": {&events.FileModes{Seen: []uint32{secret}}, "0644", "old", true},
	} {
		result := value.DictOf("diff", value.DictOf("before", c.before, "after", "hunter2\n", "after_header", "/x"),
			"invocation", value.DictOf("module_args", value.DictOf("line", "hunter2", "mode", c.mode)))
		hideDiff(result, &events.Outcome{Files: c.files})
		if got := string((&Secrets{}).body(result)); strings.Contains(got, "hunter2") == c.hidden {
			t.Errorf("%s: want hidden: %v, got %s", name, c.hidden, got)
		}
	}
	dict := value.DictOf
	for name, c := range map[string]struct {
		result *value.Dict
		hidden bool
	}{
		"packages":       {dict("diff", dict("prepared", "hunter2")), false},
		"same mode":      {dict("diff", value.ListOf(dict("before", "a", "after", "hunter2"), dict()), "invocation", dict("module_args", dict("mode", int64(0o644)))), false},
		"some path":      {dict("diff", dict("before", "", "after", "hunter2"), "invocation", dict("module_args", dict("config", "/x"))), true},
		"hostname":       {dict("diff", dict("before", "a", "after", "hunter2")), false},
		"crontab":        {dict("diff", dict("before", "", "after", "hunter2", "after_header", "crontab")), true},
		"result, public": {dict("mode", "0644", "diff", dict("before", "", "after", "hunter2", "after_header", "/x")), false},
		"result, link":   {dict("mode", "0777", "state", "link", "diff", dict("before", "", "after", "hunter2", "after_header", "/x")), true},
		"was private":    {dict("mode", "0644", "diff", value.ListOf(dict("before", "hunter2", "after", ""), dict("before", dict("mode", "0600")))), true},
		"long":           {dict("mode", "0644", "diff", dict("before", strings.Repeat("a\n", maxText), "after", strings.Repeat("a\n", maxText)+"hunter2\n")), false},
	} {
		hideDiff(c.result, &events.Outcome{})
		(&Secrets{}).shortenDiffs(c.result, "copy")
		if got := string((&Secrets{}).body(c.result)); strings.Contains(got, "hunter2") == c.hidden {
			t.Errorf("%s: want hidden: %v, got %.500s", name, c.hidden, got)
		}
	}
}

package python

import (
	"bytes"
	"context"
	"fmt"
	"strconv"
	"strings"

	"volant/controller/project/compat"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

var (
	failedImport  = lazyregexp.New(`(?m)^SyntaxError: |/ansible/module_utils/[^"\n]*", line \d+, in <module>$`)
	versionAnswer = lazyregexp.New(`(?m)^Python ((\d+)\.(\d+)\S*)`)
	refusal       = lazyregexp.New(`^[Aa]nsible\S* requires .* Current version: (\d+)\.(\d+)`)
)

// unsupported returns a message if the module ended while ansible-core's code was imported, and that
// ansible-core does not support the interpreter. A newer Python often works, so it is always tried first.
func unsupported(ctx context.Context, r *Request, out Output) string {
	if out.RC == 0 || r.Core == "" || bytes.Contains(out.Stdout, []byte("{")) || !failedImport.Match(out.Stderr) {
		return ""
	}
	answer, _, err := runInShell(ctx, r, r.Interpreter, &command{argv: []string{"-V"}}, nil, nil)
	m := versionAnswer.FindStringSubmatch(string(answer.Stdout) + "\n" + string(answer.Stderr))
	if err != nil || m == nil {
		return ""
	}
	minor, supported := minorOf(m[2], m[3]), compat.HostPythons(r.Core)
	if supported.Contains(minor) {
		return ""
	}
	return fmt.Sprintf("The module interpreter %s is Python %s, but modules of ansible-core %s need Python 3.%d to 3.%d. %s",
		value.Repr(r.Interpreter), m[1], r.Core, supported.Oldest, supported.Newest, remedy(minor))
}

// addRemedy adds advice to the result with which ansible-core's own code refuses an old Python.
func addRemedy(res *value.Dict) {
	msg, _ := res.Str("msg")
	if !strings.Contains(msg, " Current version: ") || !res.Bool("failed") || res.Has("exception") {
		return
	}
	if m := refusal.FindStringSubmatch(msg); m != nil {
		res.Set("exception", Exception(remedy(minorOf(m[1], m[2])), msg))
	}
}

// minorOf returns N for Python 3.N, and 0 for another major version.
func minorOf(major, minor string) int {
	if major != "3" {
		return 0
	}
	n, _ := strconv.Atoi(minor)
	return n
}

func remedy(minor int) string {
	const set = "Set ansible_python_interpreter to a supported Python"
	if series := compat.SeriesFor(minor); series != "" {
		return set + ", or install ansible-core " + series + " on the controller."
	}
	return set + "."
}

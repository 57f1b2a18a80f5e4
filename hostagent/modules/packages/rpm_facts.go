package packages

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"volant/hostagent/modules/native"
	"volant/internal/py/value"
)

// rpmFacts are the installed packages as package_facts shows them, read once
// per change.
var rpmFacts native.Memo[*value.Dict]

// rpmPackageFacts has rpm list the packages, in the order in which its library gives them.
func rpmPackageFacts(ctx context.Context, c *native.Call) (*value.Dict, error) {
	installed, err := rpmDB.installed(ctx, c)
	if err != nil {
		return nil, err
	}
	bin, ok := c.BinPath("rpm")
	if !ok || !installed.names["python3-rpm"] && !debHas("python3-rpm") {
		return nil, errors.New("rpm or python3-rpm is not installed")
	}
	_, stamp := RPMStamp()
	return rpmFacts.Get(stamp.key(), func() (*value.Dict, error) {
		ran, err := c.Run(ctx, &native.Command{Argv: []string{bin, "-qa", "--qf", `%{NAME}\t%{VERSION}\t%{RELEASE}\t%{EPOCH}\t%{ARCH}\n`}, Env: []string{"LC_ALL=C"}, Reads: true})
		switch {
		case err != nil:
			return nil, fmt.Errorf("running rpm: %w", err)
		case ran.RC != 0 || len(ran.Stderr) > 0:
			return nil, errors.New("rpm cannot list the packages")
		}
		return readRPMFacts(string(ran.Stdout))
	})
}

// readRPMFacts parses rpm's list. A field that a package lacks is Python's None, as text.
func readRPMFacts(out string) (*value.Dict, error) {
	facts := value.NewDict(strings.Count(out, "\n"))
	for line := range strings.Lines(out) {
		f := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		if len(f) != 5 {
			return nil, errors.New("unexpected output from rpm")
		}
		for i := range f {
			if f[i] == "(none)" {
				f[i] = "None"
			}
		}
		list, ok := facts.Lookup(f[0]).(*value.List)
		if !ok {
			list = value.ListOf()
			facts.Set(f[0], list)
		}
		list.Items = append(list.Items, value.DictOf("name", f[0], "version", f[1], "release", f[2], "epoch", f[3], "arch", f[4], "source", "rpm"))
	}
	if facts.Len() == 0 {
		return nil, errors.New("rpm lists no packages")
	}
	return facts, nil
}

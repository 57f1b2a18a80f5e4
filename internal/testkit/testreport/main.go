// Command testreport reads the output of `go test -json` for scripts/test.sh and .ci/run.
//
//	testreport follow FILE          print progress and failures from standard input; save the results in FILE
//	testreport repeat FILE FLAG...  run each failed test of FILE alone, and mark it if it is flaky
//	testreport groups SLOW          read changed files from standard input; group the packages
//	testreport summary FILE...      print the skips by reason and the totals
//	testreport check SKIPS FILE...  as summary, and fail on a skip that neither a test's tier nor SKIPS explains
//	testreport select SKIPS TIER    print the go test arguments that run the tests of TIER
//	testreport list SKIPS           print the tier or kind, the package and the name of each test outside the default tier
//
// The last three read the tiers from the source files below the working directory.
package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
)

func main() {
	if err := run(os.Args[1:], os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "testreport:", err)
		os.Exit(1)
	}
}

func run(args []string, in io.Reader, out io.Writer) error {
	switch {
	case len(args) == 2 && args[0] == "follow":
		results, err := follow(in, out)
		return errors.Join(err, save(args[1], results))
	case len(args) > 1 && args[0] == "repeat":
		return repeat(out, args[1], args[2:])
	case len(args) == 2 && args[0] == "groups":
		return printGroups(in, out, args[1])
	case len(args) > 1 && args[0] == "summary":
		results, err := load(args[1:])
		if err != nil {
			return err
		}
		return summarize(out, results)
	case len(args) > 2 && args[0] == "check":
		skips, err := readSkips(args[1])
		if err != nil {
			return err
		}
		results, err := load(args[2:])
		if err != nil {
			return err
		}
		return errors.Join(summarize(out, results), skips.check(results))
	case len(args) == 3 && args[0] == "select":
		skips, err := readSkips(args[1])
		if err != nil {
			return err
		}
		selected, err := skips.arguments(args[2])
		fmt.Fprintln(out, strings.Join(selected, " "))
		return err
	case len(args) == 2 && args[0] == "list":
		skips, err := readSkips(args[1])
		for _, name := range slices.Sorted(maps.Keys(skips)) {
			fmt.Fprintln(out, skips[name], name)
		}
		return err
	}
	return errors.New("usage: testreport follow FILE | repeat FILE FLAG... | groups SLOW | summary FILE... | check SKIPS FILE... | select SKIPS TIER | list SKIPS")
}

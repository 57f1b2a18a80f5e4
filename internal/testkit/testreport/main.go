// Command testreport reads the output of `go test -json` for scripts/test.sh and .ci/run.
//
//	testreport follow FILE                   print progress and failures from standard input; save the results in FILE
//	testreport repeat FILE FLAG...           run each failed test of FILE alone, and mark it if it is flaky
//	testreport groups SLOW                   read changed files from standard input; group the packages
//	testreport summary FILE...               print the skips by reason and the totals
//	testreport check SKIPS PROMISES FILE...  as summary; fail on an unexplained skip, or if a test in PROMISES has not passed
//	testreport promises SKIPS PROMISES       print the go test arguments that run the tests in PROMISES
//	testreport select SKIPS TIER             print the go test arguments that run the tests of TIER
//	testreport list SKIPS                    print the tier or kind, the package and the name of each test outside the default tier
//
// The last four read the tiers from the source files below the working directory.
package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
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
	case len(args) > 3 && args[0] == "check":
		return check(out, args[1], args[2], args[3:])
	case len(args) == 3 && args[0] == "promises":
		skips, err := readSkips(args[1])
		if err != nil {
			return err
		}
		promises, err := readPromises(args[2], skips)
		if err != nil {
			return err
		}
		return printArguments(out, promises)
	case len(args) == 3 && args[0] == "select":
		skips, err := readSkips(args[1])
		if err != nil {
			return err
		}
		return printArguments(out, skips.tier(args[2]))
	case len(args) == 2 && args[0] == "list":
		skips, err := readSkips(args[1])
		for _, name := range slices.Sorted(maps.Keys(skips)) {
			fmt.Fprintln(out, skips[name], name)
		}
		return err
	}
	return errors.New("usage: testreport follow FILE | repeat FILE FLAG... | groups SLOW | summary FILE... | check SKIPS PROMISES FILE... | promises SKIPS PROMISES | select SKIPS TIER | list SKIPS")
}

func check(out io.Writer, skipsFile, promisesFile string, files []string) error {
	skips, err := readSkips(skipsFile)
	if err != nil {
		return err
	}
	promises, err := readPromises(promisesFile, skips)
	if err != nil {
		return err
	}
	results, err := load(files)
	if err != nil {
		return err
	}
	return errors.Join(summarize(out, results), skips.check(results), checkPromises(promises, results))
}

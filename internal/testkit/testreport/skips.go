package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
)

// skipList maps "package test" to the tier that the test declares, or to the kind of its line in scripts/skips.txt.
type skipList map[string]string

// readSkips reads the tiers of the tests below the working directory. A test with a line in the file is in no tier.
func readSkips(path string) (skipList, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	skips, err := declaredTiers()
	if err != nil {
		return nil, err
	}
	for i, line := range strings.Split(string(data), "\n") {
		line, _, _ = strings.Cut(line, "#")
		f := strings.Fields(line)
		if len(f) == 0 {
			continue
		}
		if len(f) != 3 || !slices.Contains([]string{"target", "other"}, f[0]) {
			return nil, fmt.Errorf("%s:%d: expected target or other, then a package and a test; a test that calls SystemTier or ReleaseTier needs no line", path, i+1)
		}
		skips[f[1]+" "+f[2]] = f[0]
	}
	return skips, nil
}

// tier returns the tests of a tier as "package test".
func (s skipList) tier(kind string) (tests []string) {
	for _, name := range slices.Sorted(maps.Keys(s)) {
		if s[name] == kind {
			tests = append(tests, name)
		}
	}
	return tests
}

// printArguments prints the arguments of go test that run the tests. The packages keep their order.
func printArguments(out io.Writer, tests []string) error {
	if len(tests) == 0 {
		return errors.New("no test is in the tier")
	}
	var packages, patterns []string
	for _, name := range tests {
		pkg, test, _ := strings.Cut(name, " ")
		if !slices.Contains(packages, "./"+pkg) {
			packages = append(packages, "./"+pkg)
		}
		patterns = append(patterns, "^"+strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^")+"$")
	}
	fmt.Fprintln(out, "-run", strings.Join(patterns, "|"), strings.Join(packages, " "))
	return nil
}

// check compares the results of CI with the list.
func (s skipList) check(results []result) error {
	var problems []error
	tests := outcomes(results)
	for _, r := range results {
		if r.Action != "skip" || r.Test == "" {
			continue
		}
		parent, _, _ := strings.Cut(r.Test, "/")
		if cmp.Or(s[r.name()], s[r.Package+" "+parent]) == "" {
			problems = append(problems, fmt.Errorf("unexpected skip of %s: %s", r.name(), r.Reason))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s)) {
		if _, ok := tests[name]; !ok {
			problems = append(problems, fmt.Errorf("%s is in the list of skips, but there is no such test", name))
		}
	}
	return errors.Join(problems...)
}

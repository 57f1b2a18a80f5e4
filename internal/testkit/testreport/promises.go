package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
)

// readPromises returns the tests and subtests in scripts/promises.txt as "package test". Each must
// be in the system tier, so that a renamed test cannot leave CI unnoticed.
func readPromises(path string, tiers skipList) ([]string, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var promises []string
	for i, line := range strings.Split(string(data), "\n") {
		line, _, _ = strings.Cut(line, "#")
		fields := strings.Fields(line)
		if len(fields) == 0 {
			continue
		}
		if len(fields) != 2 {
			return nil, fmt.Errorf("%s:%d: expected a package and a test", path, i+1)
		}
		parent, _, _ := strings.Cut(fields[1], "/")
		if tiers[fields[0]+" "+parent] != "system" {
			return nil, fmt.Errorf("%s:%d: %s has no test %s in the system tier", path, i+1, fields[0], parent)
		}
		promises = append(promises, fields[0]+" "+fields[1])
	}
	return promises, nil
}

// checkPromises returns an error for each promise whose test has not passed. go test accepts a
// pattern that matches no subtest.
func checkPromises(promises []string, results []result) error {
	var problems []error
	tests := outcomes(results)
	for _, name := range promises {
		if action := tests[name].Action; action != "pass" && action != "flaky" {
			problems = append(problems, fmt.Errorf("the test of a promise has not passed: %s", name))
		}
	}
	return errors.Join(problems...)
}

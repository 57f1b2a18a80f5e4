package jobenv

import (
	"fmt"
	"os"
	"strconv"
	"strings"
)

// Every user of a machine can read a command line, but only its owner an environment. So a server
// passes the arguments of volant as one variable each, and the command line has only their number.
const (
	argumentsOption  = "--arguments-in-environment="
	argumentVariable = "VOLANT_ARGUMENT_"
)

// HideArguments returns a command line without the arguments of volant, and the variables that have
// them. A version that does not know the option refuses to run.
func HideArguments(argv []string) (hidden, variables []string) {
	for i, arg := range argv[1:] {
		variables = append(variables, argumentVariable+strconv.Itoa(i)+"="+arg)
	}
	return []string{argv[0], argumentsOption + strconv.Itoa(len(variables))}, variables
}

// Arguments reverses HideArguments for this process, and removes the variables so that no child
// inherits them. It returns any other command line unchanged.
func Arguments(argv []string) ([]string, error) {
	if len(argv) != 2 || !strings.HasPrefix(argv[1], argumentsOption) {
		return argv, nil
	}
	count, err := strconv.ParseUint(strings.TrimPrefix(argv[1], argumentsOption), 10, 16)
	if err != nil {
		return nil, fmt.Errorf("reading the number of arguments: %w", err)
	}
	restored := []string{argv[0]}
	for i := range int(count) {
		name := argumentVariable + strconv.Itoa(i)
		arg, ok := os.LookupEnv(name)
		if !ok {
			return nil, fmt.Errorf("the argument %s is not set", name)
		}
		if err := os.Unsetenv(name); err != nil {
			return nil, err
		}
		restored = append(restored, arg)
	}
	return restored, nil
}

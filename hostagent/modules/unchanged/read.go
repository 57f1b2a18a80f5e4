package unchanged

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"

	"volant/hostagent/hostenv"
	"volant/hostagent/modules/native"
)

// isASCII reports whether text has only printable ASCII characters, tabs and newlines. Python reads
// such text alike in every locale, and finds the same lines and words in it as package strings.
func isASCII(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r > '~' || (r < ' ' && r != '\t' && r != '\n') })
}

// readFile returns the content of a regular file. A missing file is errChange.
func readFile(c *native.Call, path string) (string, error) {
	content, err := c.ReadEdited(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", errChange
	case err == nil && !native.IsFile(c.AbsPath(path)):
		return "", native.HandBack("%s is not a regular file", path)
	}
	return string(content), err
}

// readASCII is readFile for text that must satisfy isASCII.
func readASCII(c *native.Call, path string) (string, error) {
	text, err := readFile(c, path)
	if err == nil && !isASCII(text) {
		return "", native.HandBack("%s is not ASCII text", path)
	}
	return text, err
}

// systemProgram finds a program of the distribution. Any other may have effects, which undo would
// have to hear of before the hand-back.
func systemProgram(c *native.Call, name string) (string, error) {
	bin, ok := c.BinPath(name)
	switch {
	case !ok:
		return "", native.HandBack("%s was not found", name)
	case !hostenv.SystemProgram(bin):
		return "", native.HandBack("%s may be a wrapper", bin)
	}
	return bin, nil
}

// query runs a program from systemProgram that changes nothing. vars are added to its environment.
func query(ctx context.Context, c *native.Call, argv []string, vars ...string) (*native.Ran, error) {
	expanded := func(arg string) bool { return strings.HasPrefix(arg, "~") || strings.Contains(arg, "$") }
	if slices.ContainsFunc(argv, expanded) {
		return nil, native.HandBack("an argument has ~ or $, which the Python module expands")
	}
	ran, err := c.Run(ctx, &native.Command{Argv: argv, Env: vars, Reads: true})
	if c.Truncated {
		c.Truncated = false
		return nil, native.HandBack("%s printed too much", argv[0])
	}
	return ran, err
}

// output is query for a program that must succeed. It returns the standard output.
func output(ctx context.Context, c *native.Call, argv []string, vars ...string) (string, error) {
	ran, err := query(ctx, c, argv, vars...)
	if err != nil {
		return "", err
	}
	if ran.RC != 0 {
		return "", native.HandBack("%s exited with status %d", argv[0], ran.RC)
	}
	return string(ran.Stdout), nil
}

// hasAttributes returns nil if a file has the owner, group, mode and label of wanted, which is made
// of f.
func hasAttributes(ctx context.Context, c *native.Call, f *native.FileCommon, wanted native.Attrs) error {
	if f.Attributes != nil {
		return native.HandBack("attributes is set")
	}
	env := *c.Env
	env.Check, env.ReadOnly, env.Warnings = true, true, nil
	differs, err := (&native.Call{Env: &env, Params: c.Params}).SetAttrs(ctx, wanted, false, nil)
	if err == nil && (differs || len(env.Warnings) > 0) {
		return errChange
	}
	return err
}

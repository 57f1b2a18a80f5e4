package unchanged

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/modules/native"
	"volant/internal/py/value"
)

type divertArgs struct {
	Path   string `arg:"path,required,type=path"`
	State  string `arg:"state,choices=absent|present,default=present"`
	Holder string `arg:"holder"`
	Divert string `arg:"divert,type=path"`
	Rename bool   `arg:"rename,default=no"`
	Force  bool   `arg:"force,default=no"`
}

const (
	diversionsFile = "/var/lib/dpkg/diversions"
	// localHolder is how the module names the holder of a diversion that belongs to no package.
	localHolder = "LOCAL"
)

// diversion is an entry of diversionsFile.
type diversion struct{ path, divert, holder string }

// dpkgDivert confirms that a diversion is present or absent. The Python module runs dpkg-divert up
// to six times, and each of them loads dpkg's status. Here diversionsFile tells what to expect, and
// only the command whose output is part of the result runs.
func dpkgDivert(ctx context.Context, c *native.Call, a *divertArgs) (native.Result, error) {
	switch {
	case c.Getenv("DPKG_ADMINDIR") != "" || c.Getenv("DPKG_ROOT") != "":
		return nil, native.HandBack("DPKG_ADMINDIR or DPKG_ROOT is set")
	case !filepath.IsAbs(a.Path) || filepath.Clean(a.Path) != a.Path:
		return nil, native.HandBack("the path is not absolute and clean")
	}
	bin, err := systemProgram(c, "dpkg-divert")
	if err != nil {
		return nil, err
	}
	found, err := findDiversion(c, a.Path)
	if err != nil {
		return nil, err
	}
	var wanted diversion
	if a.State == "present" {
		wanted = diversion{a.Path, cmp.Or(a.Divert, a.Path+".distrib"), cmp.Or(a.Holder, localHolder)}
	}
	if found != wanted {
		return nil, errChange
	}

	options, message := a.command(wanted)
	if err := confirmDiversion(ctx, c, slices.Concat([]string{bin, "--test"}, options), message); err != nil {
		return nil, err
	}

	state := value.DictOf("path", a.Path, "state", a.State, "divert", nil, "holder", nil)
	if a.State == "present" {
		state.Set("divert", wanted.divert)
		state.Set("holder", wanted.holder)
	}
	shown, diff := state.Clone(), value.NewDict(0)
	if c.Check && a.State == "present" { // the Python module then has the keys in another order
		shown = value.DictOf("path", a.Path, "state", a.State, "holder", wanted.holder, "divert", wanted.divert)
	}
	if c.Diff {
		diff = value.DictOf("before", state, "after", shown.Clone())
	}
	command := bin + " " + strings.Join(options, " ")
	return value.DictOf("changed", false, "diversion", shown, "commands", value.Strings(command), "messages", value.Strings(message), "diff", diff), nil
}

// command returns the options of dpkg-divert for the task, and what it prints if it has nothing to
// do.
func (a *divertArgs) command(d diversion) (options []string, message string) {
	options = []string{"--no-rename"}
	if a.Rename {
		options = []string{"--rename"}
	}
	switch d.holder {
	case "":
		return append(options, "--remove", a.Path), fmt.Sprintf("No diversion 'any diversion of %s', none removed.", a.Path)
	case localHolder:
		options = append(options, "--local")
		message = fmt.Sprintf("Leaving 'local diversion of %s to %s'", d.path, d.divert)
	default:
		options = append(options, "--package", d.holder)
		message = fmt.Sprintf("Leaving 'diversion of %s to %s by %s'", d.path, d.divert, d.holder)
	}
	if a.Divert != "" {
		options = append(options, "--divert", a.Divert)
	}
	return append(options, "--add", a.Path), message
}

// findDiversion returns the diversion from or to path, or the zero value.
func findDiversion(c *native.Call, path string) (diversion, error) {
	text, err := readFile(c, diversionsFile)
	if err != nil {
		return diversion{}, err
	}
	for entry := range slices.Chunk(strings.Split(text, "\n"), 3) {
		if len(entry) < 3 || (entry[0] != path && entry[1] != path) {
			continue
		}
		if entry[2] == ":" {
			entry[2] = localHolder
		}
		return diversion{entry[0], entry[1], entry[2]}, nil
	}
	return diversion{}, nil
}

// confirmDiversion returns nil if dpkg-divert prints message, now or when it last had the same
// inputs. It runs in the task's locale: only some versions of the Python module would translate the
// message.
func confirmDiversion(ctx context.Context, c *native.Call, argv []string, message string) error {
	if !isASCII(message) {
		return native.HandBack("a path is not ASCII")
	}
	inputs := []string{native.Identities([]string{
		argv[0], diversionsFile, "/var/lib/dpkg/status", "/var/lib/dpkg/updates", "/usr/lib/locale", "/usr/lib/locale/locale-archive",
	})}
	for _, name := range []string{"LANG", "LANGUAGE", "LC_ALL", "LC_MESSAGES", "DPKG_NLS"} {
		inputs = append(inputs, c.Getenv(name))
	}
	answer := native.NewUnitAnswer(c.Answers(), strings.Join(argv, "\x00"), strings.Join(inputs, "\x00"))
	if known, _ := answer.Load(); known == message {
		return nil
	}

	printed, err := output(ctx, c, argv)
	if err != nil {
		return err
	}
	if printed != message+"\n" {
		return native.HandBack("unexpected or translated output from dpkg-divert")
	}
	answer.Save(message)
	return nil
}

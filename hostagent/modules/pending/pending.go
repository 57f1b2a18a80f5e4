// Package pending finds what a host still needs: package updates, a reboot, and restarts of
// services. It reads the host and runs its package manager on the existing lists. It changes
// nothing, and a Report takes none of the package manager's locks. Every failure gives an unknown
// answer. For patching, it also selects updates and restarts, and says what remains afterward.
package pending

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/hostagent/modules/native"
	"volant/hostagent/modules/packages"
	"volant/internal/updates"
)

// timeout bounds the package manager's work. It is shorter than the controller's patience.
const timeout = 100 * time.Second

const unsupported = "this question requires apt or dnf"

// Host answers the questions for one sub-task. It finds each answer at most once.
type Host struct {
	call    *native.Call
	manager string
	// fresh is the directory of UseFreshLists, or "".
	fresh    string
	listing  *listing
	listErr  error
	services *updates.Services
	// unitErr is why it is unknown whether an outdated service can be restarted.
	unitErr error
}

// NewHost returns the host on which call runs.
func NewHost(call *native.Call) *Host { return &Host{call: call, manager: findManager(call)} }

// findManager returns the name of the package manager that installed the host, or "".
func findManager(call *native.Call) string {
	status, err := os.Stat(packages.DpkgStatus)
	if _, ok := call.BinPath("apt-get"); ok && err == nil && status.Size() > 0 {
		return "apt"
	}
	if database, _ := packages.RPMStamp(); database == "" {
		return ""
	}
	for _, name := range []string{"dnf", "dnf5"} {
		path, ok := call.BinPath(name)
		if !ok {
			continue
		}
		if target, _ := filepath.EvalSymlinks(path); filepath.Base(target) == "dnf5" {
			return "dnf5"
		}
		return name
	}
	return ""
}

// Report returns all answers.
func (h *Host) Report(ctx context.Context) updates.Report {
	return updates.Report{Manager: h.manager, Packages: h.Packages(ctx), Reboot: h.Reboot(ctx), Services: h.Services(ctx)}
}

// listing is what the package manager says about updates. Its Packages do not reflect the doubts.
type listing struct {
	updates.Packages
	Doubts doubts
	// Unfinished are the packages that dpkg has partly installed.
	Unfinished []debPackage
	// Capped are the packages that dnf may update, but not to their newest version.
	Capped []string
}

// Packages returns the pending updates. They are unknown if a package is partly installed, since
// neither its old nor its new version is in effect.
func (h *Host) Packages(ctx context.Context) updates.Packages {
	found, err := h.list(ctx)
	if len(found.Unfinished) > 0 {
		err = fmt.Errorf("dpkg is running or was interrupted: %s is %s", found.Unfinished[0].Name, found.Unfinished[0].State)
	}
	if err != nil {
		status := updates.Status{Reason: err.Error()}
		return updates.Packages{Status: status, Security: status, ListsTime: found.ListsTime}
	}
	found.Known = true
	found.Doubts.apply(&found.Packages)
	return found.Packages
}

// list asks the package manager.
func (h *Host) list(ctx context.Context) (listing, error) {
	if h.listing != nil {
		return *h.listing, h.listErr
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var found listing
	err := errors.New(unsupported)
	switch h.manager {
	case "apt":
		found, err = h.aptUpdates(ctx)
	case "dnf", "dnf5":
		found, err = h.dnfUpdates(ctx)
	}
	if err == nil {
		err = checkAge(found.ListsTime, h.call.LocalNow())
	}
	slices.SortFunc(found.Updates, func(a, b updates.Update) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Arch, b.Arch))
	})
	h.listing, h.listErr = &found, err
	return found, err
}

// checkAge returns an error unless lists that were refreshed at the given time can be used.
func checkAge(refreshed, now time.Time) error {
	switch age := now.Sub(refreshed); {
	case age >= updates.MaxListAge:
		return fmt.Errorf("the package lists are %d days old", age/day)
	case age < -day:
		return errors.New("the package lists are dated in the future")
	}
	return nil
}

// cached returns the saved result of find while state, which describes its inputs, is the same.
// A result is kept for a day at most, in case state misses an input. find gets an empty directory.
func (h *Host) cached(state func() string, find func(dir string) (listing, error)) (listing, error) {
	var found listing
	before, cache := state(), h.call.Answers()
	if h.fresh != "" { // no later question has these lists
		cache = ""
	}
	saved := native.NewUnitAnswer(cache, "listing of updates", h.call.LocalNow().Format(time.DateOnly)+before)
	if text, ok := saved.Load(); ok && json.Unmarshal([]byte(text), &found) == nil {
		return found, nil
	}
	err := h.inTemporaryDir(func(dir string) (err error) {
		found, err = find(dir)
		return err
	})
	if err != nil {
		return found, err
	}
	if text, err := json.Marshal(found); err == nil && state() == before {
		saved.Save(string(text))
	}
	return found, nil
}

// inTemporaryDir calls use with an empty directory.
func (h *Host) inTemporaryDir(use func(dir string) error) error {
	dir, err := os.MkdirTemp(h.call.StagingDir(), "updates-")
	if err != nil {
		return fmt.Errorf("creating a temporary directory: %w", err)
	}
	defer os.RemoveAll(dir) //nolint:errcheck // the staging directory is removed too
	return use(dir)
}

// identities describes the current versions of the files that match the patterns.
func identities(patterns ...string) string {
	var paths []string
	for _, pattern := range patterns {
		matches, _ := filepath.Glob(pattern)
		paths = append(paths, matches...)
	}
	return native.Identities(paths)
}

// run runs a program that only reads. Its exit code must be 0 or one of codes.
func (h *Host) run(ctx context.Context, argv []string, codes ...int) (*native.Ran, error) {
	name := argv[0]
	ran, err := h.call.Run(ctx, &native.Command{Argv: argv, Env: []string{"LC_ALL=C", "LANGUAGE=C", "TZ=UTC"}, Reads: true})
	switch {
	case ctx.Err() != nil:
		return nil, fmt.Errorf("%s did not finish in time", name)
	case err != nil:
		return nil, fmt.Errorf("running %s: %w", name, err)
	case strings.Contains(string(ran.Stderr), "Permission denied"): // a warning, if it skips a source
		return nil, fmt.Errorf("%s cannot read all of its files; this requires become", name)
	case ran.RC != 0 && !slices.Contains(codes, ran.RC):
		return nil, fmt.Errorf("%s failed: %s", name, cmp.Or(errorLine(string(ran.Stderr)), fmt.Sprint("exit code ", ran.RC)))
	}
	return ran, nil
}

// errorLine returns the first error in a program's output, or else the last line.
// It leaves out URLs, which may hold credentials.
func errorLine(output string) string {
	lines := strings.Split(strings.TrimSpace(output), "\n")
	line := lines[len(lines)-1]
	for _, l := range lines {
		if strings.HasPrefix(l, "E: ") || strings.HasPrefix(l, "Error: ") {
			line = l
			break
		}
	}
	words := strings.Fields(line)
	for i, word := range words {
		if strings.Contains(word, "://") {
			words[i] = "(URL)"
		}
	}
	return strings.Join(words, " ")
}

// older returns the earlier of two times. The zero time stands for none.
func older(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}

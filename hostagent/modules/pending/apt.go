package pending

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"volant/internal/py/shlex"
	"volant/internal/updates"
)

// aptReadOnly is the configuration with which apt writes only to the directory %s, and runs no
// hooks. The commands share one package cache there.
const aptReadOnly = `Dir::Cache::pkgcache "%s/pkgcache.bin";
Dir::Cache::srcpkgcache "";
Dir::Log::Planner "";
Dir::Log::Solver "";
Debug::NoLocking "true";
#clear AptCli::Hooks;
#clear APT::Install::Pre-Invoke;
#clear APT::Install::Post-Invoke-Success;
`

func (h *Host) aptUpdates(ctx context.Context) (listing, error) {
	settings, err := h.aptSettings(ctx)
	if err != nil {
		return listing{}, err
	}
	targets, err := h.run(ctx, h.apt("apt-get", "indextargets", "--no-release-info"))
	if err != nil {
		return listing{}, err
	}
	lists, err := readAptLists(string(targets.Stdout))
	if err != nil {
		return listing{}, err
	}
	if err := checkAge(lists.refreshed, h.call.LocalNow()); err != nil {
		return listing{Packages: updates.Packages{ListsTime: lists.refreshed}}, err
	}
	state := func() string {
		journal := filepath.Dir(settings["status"]) + "/updates/*"
		files := identities(settings["status"], journal, settings["lists"]+"*_*", settings["etc"]+"*", settings["etc"]+"*/*", "/etc/machine-id")
		return string(targets.Stdout) + files
	}
	found, err := h.cached(state, func(dir string) (listing, error) { return h.askApt(ctx, dir, lists) })
	found.ListsTime = lists.refreshed
	found.Security = updates.Status{Known: true}
	if len(lists.security) == 0 {
		found.Security = updates.Status{Reason: "apt has no source of security updates, or it is empty"}
	}
	found.Doubts = aptDoubts(lists.sources, h.call.LocalNow())
	return found, err
}

// aptSettings returns some of apt's settings. Directories end with a slash.
func (h *Host) aptSettings(ctx context.Context) (map[string]string, error) {
	ran, err := h.run(ctx, []string{
		"apt-config", "shell", "status", "Dir::State::status/f", "lists", "Dir::State::lists/d", "etc", "Dir::Etc/d",
	})
	if err != nil {
		return nil, err
	}
	words, err := shlex.Split(string(ran.Stdout))
	if err != nil {
		return nil, fmt.Errorf("reading apt's settings: %w", err)
	}
	settings := map[string]string{}
	for _, word := range words {
		name, text, _ := strings.Cut(word, "=")
		settings[name] = text
	}
	return settings, nil
}

// askApt compares the installed packages with their candidates, and simulates an upgrade to find
// the updates that it leaves out.
func (h *Host) askApt(ctx context.Context, dir string, lists aptLists) (listing, error) {
	var found listing
	config := filepath.Join(dir, "apt.conf")
	if err := os.WriteFile(config, fmt.Appendf(nil, aptReadOnly, dir), 0o600); err != nil {
		return found, fmt.Errorf("writing a temporary file: %w", err)
	}
	status, err := h.run(ctx, []string{"dpkg-query", "--show", "--showformat", `${Package} ${Architecture} ${Status}\n`})
	if err != nil {
		return found, err
	}
	installed, unfinished, err := parseDpkg(string(status.Stdout))
	if err != nil {
		return found, err
	}
	found.Unfinished = unfinished
	argv := h.apt("apt-cache", "-c", config, "policy", "--")
	for _, p := range installed {
		argv = append(argv, p.Name+":"+p.Arch)
	}
	policy, err := h.run(ctx, argv)
	if err != nil {
		return found, err
	}
	policies := parsePolicies(string(policy.Stdout))
	var labels []string // of found.Updates, as apt prints them
	for _, p := range installed {
		label := p.Name + ":" + p.Arch
		if policies[label] == nil {
			label = p.Name
		}
		if policies[label] == nil {
			return found, fmt.Errorf("apt-cache did not describe the package %s", p.Name)
		}
		if update, ok := policies[label].update(p, lists.security); ok {
			found.Updates, labels = append(found.Updates, update), append(labels, label)
		}
	}
	if len(found.Updates) == 0 {
		return found, nil
	}
	simulation, err := h.run(ctx, h.apt("apt-get", "-c", config, "--simulate", "--with-new-pkgs", "upgrade"))
	if err != nil {
		return found, err
	}
	upgraded := map[string]bool{}
	for line := range strings.Lines(string(simulation.Stdout)) {
		if words := strings.Fields(line); len(words) > 1 && words[0] == "Inst" {
			upgraded[words[1]] = true
		}
	}
	for i, label := range labels {
		switch update := &found.Updates[i]; {
		case upgraded[label]:
			update.Blocked = ""
		case update.Blocked == "":
			update.Blocked = updates.KeptBack
		}
	}
	return found, nil
}

// debPackage is a package that is installed, or partly installed.
type debPackage struct {
	Name, Arch, State string
	held              bool
}

// parseDpkg reads lines of name, architecture, selection, error flag and state. The unfinished
// packages are among the installed ones.
func parseDpkg(output string) (installed, unfinished []debPackage, _ error) {
	for line := range strings.Lines(output) {
		words := strings.Fields(line)
		if len(words) != 5 {
			continue
		}
		switch p := (debPackage{words[0], words[1], words[4], words[2] == "hold"}); p.State {
		case "not-installed", "config-files":
		case "installed", "triggers-pending", "triggers-awaited":
			installed = append(installed, p)
		default:
			installed, unfinished = append(installed, p), append(unfinished, p)
		}
	}
	if len(installed) == 0 {
		return nil, nil, errors.New("dpkg lists no packages")
	}
	return installed, unfinished, nil
}

package undo

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"volant/hostagent/undo/resource"
	"volant/wire"
)

// shell runs a script in the host's directory.
func (h *host) shell(script string) string {
	h.Helper()
	const git = `git() { command git -c user.name=a -c user.email=a@example.com -c protocol.file.allow=always "$@"; }; `
	cmd := exec.CommandContext(h.Context(), "sh", "-ec", git+script)
	cmd.Dir = h.root
	out, err := cmd.CombinedOutput()
	if err != nil {
		h.Fatalf("%s: %v: %s", script, err, out)
	}
	return string(out)
}

// updatedCheckout returns a host whose run has updated the working copy app from v1.
func updatedCheckout(t *testing.T, before, update string) (h *host, old string) {
	h = newHost(t)
	h.shell(`git init -qb main origin; cd origin; mkdir d; echo 1 | tee a old d/old; git add .; git commit -qm 1; git tag v1
		git clone -q --depth 1 file://$PWD ../app
		git rm -qr old d; echo 2 | tee a new; printf 'old\nd\n' > .gitignore; git add .; git commit -qm 2; git tag v2
		cd ../app; echo data > untracked; ` + before)
	old = h.shell(checkoutListing)
	h.task(resource.Named(wire.ChangeCheckout, h.path("app")), func() { h.shell("cd app; git fetch -q --depth 1 --tags; " + update) })
	return h, old
}

const checkoutListing = "cd app; cat .git/HEAD; git rev-parse HEAD; grep -r . * | sort; stat -c '%n %a' a"

func TestGitUpdateIsUndoneAndRedone(t *testing.T) {
	for name, c := range map[string]struct{ before, update string }{
		"branch":         {"git pack-refs --all", "git reset --hard origin/main"},
		"to a tag":       {"", "git checkout v2"},
		"detached":       {"git checkout v1", "git checkout v2"},
		"another branch": {"", "git checkout -b next v2"},
		"umask":          {"chmod 640 a", "umask 027; git checkout v2"},
	} {
		t.Run(name, func(t *testing.T) {
			h, old := updatedCheckout(t, c.before, c.update)
			updated := h.shell(checkoutListing)

			h.undo("run", "app restored")
			if got := h.shell(checkoutListing); got != old {
				t.Errorf("expected %q after the undo, got %q", old, got)
			}
			h.undo("run", "app unchanged")
			h.undo("undo of run", "app restored")
			if got := h.shell(checkoutListing); got != updated {
				t.Errorf("expected %q after undoing the undo, got %q", updated, got)
			}
		})
	}
}

func TestLaterWorkInAWorkingCopyStopsTheHost(t *testing.T) {
	for later, reason := range map[string]string{
		"echo 3 > a":                    "local modifications",
		"git add untracked":             "local modifications",
		"git commit --allow-empty -m 3": "changed after the task",
		"git branch -f main v2":         "other commits",
		"echo ignored > old":            "would be overwritten",
		"mkdir old; echo x > old/x":     "would be overwritten",
		"echo ignored > d":              "would be overwritten",
	} {
		h, _ := updatedCheckout(t, "", "git checkout v2")
		h.shell("cd app; " + later)
		before := h.snapshot()
		want := alone + "app changed_since stays"
		if strings.Contains(later, "commit") {
			want = alone + "app changed_since"
		}
		if got := h.undo("run", want).Items[0].Reason; !strings.Contains(got, reason) {
			t.Errorf("%s: expected %q, got %q", later, reason, got)
		}
		h.expect(before)
	}
}

func TestUpdateOfASubmoduleStays(t *testing.T) {
	h, _ := updatedCheckout(t, "", "git submodule add $PWD/../origin lib; git commit -m lib")
	h.undo("run", alone+"app irreversible stays")
}

func TestGitRunsAsTheOwnerAndWithoutHooks(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	h, _ := updatedCheckout(t, "", "git checkout v2")
	h.check(os.Chmod(filepath.Dir(h.root), 0o755))
	h.shell(`cd app; git config filter.who.smudge 'id -un'; git config filter.who.clean 'echo 1'; echo '/old filter=who' > .git/info/attributes
		printf '#!/bin/sh\necho hook >> untracked' > .git/hooks/post-checkout; chmod +x .git/hooks/*; chown -R nobody .`)

	h.undo("run", "app restored")
	if got, want := h.shell("cd app; cat old untracked; stat -c %U a"), "nobody\ndata\nnobody\n"; got != want {
		t.Errorf("expected %q, got %q", want, got)
	}
	h.shell("chown root app")
	h.undo("undo of run", alone+"app irreversible stays")
}

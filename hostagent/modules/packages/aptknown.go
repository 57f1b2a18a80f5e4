package packages

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"volant/hostagent/modules/native"
)

// ask stores apt's information about the named packages in into. Unknown packages are left out.
func (m *aptTask) ask(names []string, into map[string]*aptPackage) error {
	release := native.Deref(m.a.DefaultRelease)
	args := []string{"policy"}
	if release != "" {
		args = append(args, "-o", "APT::Default-Release="+release)
	}
	out, err := m.aptCache(append(args, names...)...)
	if err != nil {
		return err
	}
	found, ok := parseAptPolicy(out)
	if !ok {
		return native.HandBack("unexpected output from apt-cache")
	}
	for _, n := range names {
		if found[n] != nil {
			into[n] = found[n]
		} else {
			for other := range found {
				if strings.HasPrefix(other, n+":") {
					return native.HandBack("%s is present for another architecture", n)
				}
			}
		}
	}
	return nil
}

// aptKnown has the outcomes of apt's programs while their inputs are unchanged.
var aptKnown aptAnswers

type aptAnswers struct {
	mu    sync.Mutex
	state string // of what the answers are from
	known map[string]string
	size  int
}

// maxAptAnswers bounds the bytes of the answers in memory.
const maxAptAnswers = 8 << 20

// get returns the answer to a question, from memory or else from dir.
func (a *aptAnswers) get(dir, state, question string) (string, bool) {
	a.mu.Lock()
	text, ok := a.known[question]
	ok = ok && state == a.state
	a.mu.Unlock()
	if !ok && state != "" {
		if text, ok = native.NewUnitAnswer(dir, question, state).Load(); ok {
			a.put("", state, question, text)
		}
	}
	return text, ok
}

func (a *aptAnswers) put(dir, state, question, text string) {
	native.NewUnitAnswer(dir, question, state).Save(text)
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.state != state || a.size > maxAptAnswers {
		a.state, a.known, a.size = state, map[string]string{}, 0
	}
	a.known[question] = text
	a.size += len(question) + len(text)
}

// runApt runs a program of apt whose outcome depends only on aptState, its arguments and its
// environment. If it succeeded and left that state as it was, it is not run again until that changes.
func runApt(ctx context.Context, c *native.Call, cmd *native.Command) (*native.Ran, error) {
	environ := slices.DeleteFunc(slices.Concat(c.Environ, cmd.Env), func(v string) bool { // these differ for each login
		return strings.HasPrefix(v, "SSH_") || strings.HasPrefix(v, "SUDO_") || strings.HasPrefix(v, "XDG_SESSION_")
	})
	state, question := aptState(c), fmt.Sprintf("%q %q %s", cmd.Argv, environ, native.Identities(cmd.Argv[:1]))
	if text, ok := aptKnown.get(c.Answers(), state, question); ok {
		stderr, stdout, _ := strings.Cut(text, "\x00")
		return &native.Ran{Stdout: []byte(stdout), Stderr: []byte(stderr)}, nil
	}
	r, err := c.Run(ctx, cmd)
	if err == nil && r.RC == 0 && !c.Truncated && !bytes.Contains(r.Stderr, []byte{0}) && state != "" && state == aptState(c) {
		aptKnown.put(c.Answers(), state, question, string(r.Stderr)+"\x00"+string(r.Stdout))
	}
	return r, err
}

// maxAptFiles bounds the files that are examined to decide whether a cached answer of apt is still valid.
const maxAptFiles = 1000

// aptState identifies apt's inputs: the configuration of apt and dpkg, the lists, dpkg's status, the marks,
// the machine ID for phased updates, and the running kernel, which is never removed. It is empty if they are
// not known.
func aptState(c *native.Call) string {
	var system unix.Utsname
	lists, err := os.ReadDir(aptLists)
	if c.NoFastPaths || err != nil || unix.Uname(&system) != nil {
		return ""
	}
	paths := []string{"/etc/apt", "/etc/dpkg", DpkgStatus, "/var/lib/dpkg/arch", "/var/lib/apt/extended_states", "/etc/machine-id"}
	var releases []string
	for _, e := range lists { // an update without news changes the directories, and may replace the release files
		switch path := aptLists + "/" + e.Name(); {
		case strings.HasSuffix(path, "Release") || strings.HasSuffix(path, "Release.gpg"):
			releases = append(releases, path)
		case !e.IsDir() && e.Name() != "lock":
			paths = append(paths, path)
		}
	}
	content, err := aptReleases.Get(native.Identities(releases), func() (string, error) {
		sum := sha256.New()
		for _, path := range releases {
			b, err := c.ReadEdited(path)
			if err != nil {
				return "", err
			}
			_, _ = fmt.Fprintf(sum, "%q %d %s", path, len(b), b)
		}
		return string(sum.Sum(nil)), nil
	})
	state := treeState(paths...)
	if state == "" || err != nil {
		return ""
	}
	return state + content + unix.ByteSliceToString(system.Release[:])
}

// aptReleases is the hash of the release files of the lists.
var aptReleases native.Memo[string]

const aptLists = "/var/lib/apt/lists"

// treeState changes with the files below the paths. Empty: that is not known.
func treeState(paths ...string) string {
	var b strings.Builder
	n := 0
	for _, top := range paths {
		err := filepath.WalkDir(top, func(path string, e os.DirEntry, err error) error {
			if errors.Is(err, os.ErrNotExist) && path == top {
				return nil
			}
			if errors.Is(err, fs.ErrPermission) && e != nil { // apt cannot list it either
				return nil
			}
			if err != nil {
				return err
			}
			if n++; n > maxAptFiles {
				return fs.SkipAll
			}
			info, err := os.Stat(path)
			if errors.Is(err, fs.ErrNotExist) { // a link to nothing
				return nil
			}
			if err != nil {
				return err
			}
			if info.IsDir() && !e.IsDir() {
				return errors.New("a link to a directory")
			}
			b.WriteString(path + " " + native.Identity(info) + "\n")
			return nil
		})
		if err != nil || n > maxAptFiles {
			return ""
		}
	}
	sum := sha256.Sum256([]byte(b.String()))
	return string(sum[:])
}

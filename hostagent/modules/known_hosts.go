package modules

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha1"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"volant/controller/project/compat"
	"volant/hostagent/modules/native"
	"volant/hostagent/undo/resource"
	"volant/internal/lazyregexp"
	"volant/internal/py"
	"volant/internal/py/value"
)

type knownHostsArgs struct {
	Name     string  `arg:"name,required,alias=host"`
	Key      *string `arg:"key"`
	Path     string  `arg:"path,type=path,default=~/.ssh/known_hosts"`
	HashHost bool    `arg:"hash_host,default=no"`
	State    string  `arg:"state,default=present,choices=absent|present"`
}

// knownHost is one key looked for in a file of known hosts.
type knownHost struct {
	*native.Call
	ctx       context.Context
	a         *knownHostsArgs
	keygen    string
	host, key string
	found     bool
	replace   bool // it is there with another key, or is to be added
	line      int  // of the key there; 0: none
}

// knownHosts is the known_hosts module; like it, it has ssh-keygen look names up.
func knownHosts(ctx context.Context, c *native.Call, a *knownHostsArgs) (native.Result, error) {
	if err := leaveToPythonInFIPSMode(c); err != nil {
		return nil, err
	}
	k := &knownHost{Call: c, ctx: ctx, a: a, host: strings.ToLower(a.Name)}
	var err error
	if k.keygen, err = c.NeedBin("ssh-keygen"); err != nil {
		return nil, err
	}
	before, there, err := k.content()
	if err != nil {
		return nil, err
	}
	if a.Key == nil || *a.Key == "" {
		if a.State != "absent" {
			return nil, native.Fail("No key specified when adding a host")
		}
	} else {
		k.key = *a.Key
		if a.HashHost {
			if k.key, err = hashHost(k.host, k.key); err != nil {
				return nil, err
			}
		}
		if !strings.HasSuffix(k.key, "\n") {
			k.key += "\n"
		}
	}
	if err := k.sane(); err != nil {
		return nil, err
	}
	if err := k.search(); err != nil {
		return nil, err
	}
	diff := k.diff(before, there)
	changed := k.replace || (a.State == "present") != k.found
	if a.State == "absent" && k.line == 0 && k.key != "" {
		changed = false
	} else if c.Check {
		return value.DictOf("changed", changed, "diff", diff), nil
	} else if changed {
		if err := k.write(); err != nil {
			return nil, err
		}
	}
	res := c.Params.Clone()
	res.Set("changed", changed)
	res.Set("diff", diff)
	return res, nil
}

func (k *knownHost) content() (text string, there bool, err error) {
	if filepath.Dir(k.a.Path) == "." {
		return "", false, native.HandBack("the path has no directory")
	}
	text, err = k.ReadPlain(k.a.Path)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return "", false, nil
	case err != nil:
		return "", false, native.HandBack("reading the file: %v", err)
	}
	return text, true, nil
}

// hashHost replaces the host of a key by its hash.
func hashHost(host, key string) (string, error) {
	f := strings.Fields(key)
	at := 0
	if len(f) > 0 && f[0][0] == '@' {
		at = 1
	}
	if len(f) <= at {
		return "", native.HandBack("unexpected key format")
	}
	var salt [20]byte
	_, _ = rand.Read(salt[:]) // never fails
	mac := hmac.New(sha1.New, salt[:])
	mac.Write([]byte(host))
	f[at] = "|1|" + base64.StdEncoding.EncodeToString(salt[:]) + "|" + base64.StdEncoding.EncodeToString(mac.Sum(nil))
	return strings.Join(f, " "), nil
}

var commaNames = lazyregexp.New(`\S+(\s+)?,(\s+)?`)

// sane refuses a key that is not the host's.
func (k *knownHost) sane() error {
	if k.key == "" {
		return nil
	}
	if commaNames.MatchString(k.host) {
		return native.Fail("Comma separated list of names is not supported. Please pass a single name to lookup in the known_hosts file.")
	}
	f, err := native.TempFileIn(cmp.Or(k.StagingDir(), k.TempDir()), "tmp", "") // the sub-task's own, where it has one
	if err != nil {
		return native.HandBack("a temporary file: %v", err)
	}
	defer os.Remove(f.Name())
	_, err = f.WriteString(k.key)
	if err = errors.Join(err, f.Close()); err != nil {
		return native.HandBack("a temporary file: %v", err)
	}
	r, err := k.Run(k.ctx, &native.Command{Argv: []string{k.keygen, "-F", k.host, "-f", f.Name()}, Reads: true})
	if err != nil {
		return native.CommandFailed(err, []string{k.keygen})
	}
	if len(r.Stdout) == 0 {
		extra := value.NewDict(2)
		if k.Has(compat.KnownHostsReturnCode) {
			extra.Set("rc", int64(r.RC))
			if len(r.Stderr) > 0 {
				extra.Set("stderr", string(r.Stderr))
			}
		}
		return &native.Failure{Msg: "Host parameter does not match hashed host field in supplied key", Extra: extra}
	}
	return nil
}

var foundLine = lazyregexp.New(`found: line (\d+)`)

// hostKey is a line of known hosts in its parts.
type hostKey struct{ marker, host, kind, key string }

func parseHostKey(line string) (hostKey, bool) {
	f := py.Words(line)
	marker := ""
	if len(f) > 0 && f[0][0] == '@' {
		marker, f = f[0], f[1:]
	}
	if len(f) < 3 {
		return hostKey{}, false
	}
	return hostKey{marker, f[0], f[1], f[2]}, true
}

func (k *knownHost) search() error {
	if !native.Exists(k.AbsPath(k.a.Path)) {
		return nil
	}
	r, err := k.Run(k.ctx, &native.Command{Argv: []string{k.keygen, "-F", k.host, "-f", k.a.Path}, Reads: true})
	if err != nil {
		return native.CommandFailed(err, []string{k.keygen})
	}
	switch {
	case len(r.Stdout) == 0 && len(r.Stderr) == 0 && (r.RC == 0 || r.RC == 1):
		return nil
	case r.RC != 0:
		return native.Fail(fmt.Sprintf("ssh-keygen failed (rc=%d, stdout='%s',stderr='%s')", r.RC, r.Stdout, r.Stderr))
	case k.key == "":
		k.found = true
		return nil
	}
	want, ok := parseHostKey(k.key)
	if !ok {
		return native.HandBack("unexpected key format")
	}
	at := 0
	for l := range strings.SplitSeq(string(r.Stdout), "\n") {
		if l == "" {
			continue
		}
		if l[0] == '#' {
			m := foundLine.FindStringSubmatch(l)
			if m == nil {
				return native.HandBack("unexpected output from ssh-keygen")
			}
			at, _ = strconv.Atoi(m[1])
			continue
		}
		have, ok := parseHostKey(l)
		if !ok {
			return native.HandBack("unexpected line in the file")
		}
		marked := strings.HasPrefix(have.marker, "@cert-authority") || strings.HasPrefix(have.marker, "@revoke")
		if !marked && strings.HasPrefix(want.host, "|1|") && strings.HasPrefix(have.host, "|1|") {
			want.host = have.host // a hash stays as it is
		}
		switch {
		case want == have:
			k.found, k.line = true, at
			return nil
		case !marked && want.kind == have.kind:
			k.found, k.replace, k.line = true, true, at
			return nil
		}
	}
	k.found, k.replace = true, true
	return nil
}

func (k *knownHost) diff(before string, there bool) *value.Dict {
	d := value.DictOf("before_header", k.a.Path, "after_header", k.a.Path, "before", before, "after", "")
	if !there {
		d.Set("before_header", "/dev/null")
	}
	lines := py.SplitLines(before, true)
	if (k.replace || k.a.State == "absent") && k.line >= 1 && k.line <= len(lines) {
		lines = append(lines[:k.line-1:k.line-1], lines[k.line:]...)
	}
	if k.a.State == "present" && (k.replace || k.line == 0) {
		lines = append(lines, k.key)
	}
	d.Set("after", strings.Join(lines, ""))
	return d
}

func (k *knownHost) write() error {
	if err := k.Act(resource.Scratch()); err != nil {
		return err
	}
	path := k.AbsPath(k.a.Path)
	if k.found && k.key == "" && k.a.State == "absent" {
		argv := []string{k.keygen, "-R", k.host, "-f", k.a.Path}
		r, err := k.Run(k.ctx, &native.Command{Argv: argv, Changes: []resource.Change{resource.File(path), resource.File(path + ".old")}})
		if err != nil {
			return native.CommandFailed(err, argv)
		}
		if r.RC != 0 {
			return native.FailedCommand(r, argv)
		}
	}
	b, err := k.ReadEdited(k.a.Path)
	if native.IsHandBack(err) {
		return native.AfterChange(err)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return native.Raise("Failed to read "+value.Repr(k.a.Path)+".", native.AsOSError(err, k.a.Path, false).Error())
	}
	var out strings.Builder
	n := 0
	for l := range strings.Lines(string(b)) {
		n++
		if n == k.line && (k.replace || k.a.State == "absent") {
			continue
		}
		out.WriteString(l)
	}
	if k.a.State == "present" {
		out.WriteString(k.key)
	}
	failed := func(err error, at string) error {
		return native.Raise("Failed to write to file "+value.Repr(k.a.Path)+".", native.AsOSError(err, at, false).Error())
	}
	return k.Put(&native.Placement{
		Content: []byte(out.String()), Dest: k.a.Path,
		Temp: func() (*os.File, error) {
			f, err := k.TempBeside(py.Dirname(path), "tmp", "")
			if err != nil {
				return nil, failed(err, py.Join(py.Dirname(path), "tmp"+native.RandomName()))
			}
			return f, nil
		},
		Failed: func(err error, _ string) error { return failed(err, "") },
	})
}

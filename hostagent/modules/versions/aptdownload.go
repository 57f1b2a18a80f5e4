package versions

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"net/url"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"volant/hostagent/modules/native"
	"volant/internal/transaction"
)

const (
	hostLists    = "/var/lib/apt/lists"
	hostArchives = "/var/cache/apt/archives"
)

// aptGet runs apt-get in a directory, with further settings.
func (a *apt) aptGet(ctx context.Context, settings, dir string, args ...string) (string, error) {
	path, err := a.configure(settings)
	if err != nil {
		return "", err
	}
	return a.read(ctx, &native.Command{Argv: append([]string{"apt-get", "-q"}, args...), Dir: dir, Env: []string{"APT_CONFIG=" + path}})
}

// freshLists refreshes a copy of the host's lists once, and returns the settings that select it.
func (a *apt) freshLists(ctx context.Context) (string, error) {
	dir, err := a.store.lists(a.Lists)
	if err != nil {
		return "", err
	}
	lists, ready := filepath.Join(dir, "lists"), filepath.Join(dir, "ready")
	settings := setting("Dir::State::lists", lists) + setting("Dir::Cache::pkgcache", filepath.Join(dir, "pkgcache.bin")) + setting("Dir::Cache::srcpkgcache", "")
	if native.Exists(ready) {
		return settings, nil
	}

	if err := a.copyLists(lists); err != nil {
		return "", err
	}
	// The hooks would tell the host's programs that its own lists are fresh.
	const noHooks = "#clear APT::Update::Pre-Invoke;\n#clear APT::Update::Post-Invoke;\n#clear APT::Update::Post-Invoke-Success;\n"
	if _, err := a.aptGet(ctx, settings+noHooks+setting("APT::Update::Error-Mode", "any"), "", "update"); err != nil {
		return "", err
	}
	return settings, os.WriteFile(ready, nil, 0o600)
}

// copyLists copies the host's lists, so that a refresh fetches only what has changed.
func (a *apt) copyLists(dir string) error {
	if err := errors.Join(os.RemoveAll(dir), makeDirs(dir, filepath.Join(dir, "partial"))); err != nil {
		return err
	}
	entries, _ := os.ReadDir(hostLists) // apt fetches what is missing
	entries = slices.DeleteFunc(entries, func(e os.DirEntry) bool { return !e.Type().IsRegular() || e.Name() == "lock" })
	var size int64
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			size += info.Size()
		}
	}
	if room, err := a.store.room(); err != nil || size > room {
		return cmp.Or(err, a.store.noRoom(size))
	}
	for _, e := range entries {
		_ = copyFile(filepath.Join(hostLists, e.Name()), filepath.Join(dir, e.Name())) // as above
	}
	return nil
}

// copyFile copies a file with its modification time. After an error, the copy does not exist.
func copyFile(from, to string) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close() //nolint:errcheck // only read
	info, err := source.Stat()
	if err != nil {
		return err
	}
	target, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source)
	if err = errors.Join(err, target.Chmod(0o644), target.Close(), os.Chtimes(to, info.ModTime(), info.ModTime())); err != nil {
		_ = os.Remove(to)
	}
	return err
}

// file returns the path of a package in the store.
func (a *apt) file(c transaction.Change) string {
	return filepath.Join(a.store.files(), strings.ReplaceAll(c.Name+"_"+c.New, ":", "_")+".deb")
}

// download puts packages into the store. It tries the host's lists, and then fresh ones.
func (a *apt) download(ctx context.Context, changes []transaction.Change) error {
	missing := func() []transaction.Change {
		return slices.DeleteFunc(slices.Clone(changes), func(c transaction.Change) bool { return native.Exists(a.file(c)) })
	}
	if len(missing()) == 0 {
		return nil
	}
	firstErr := a.downloadFrom(ctx, "", missing())
	if len(missing()) == 0 {
		return nil
	}

	fresh, err := a.freshLists(ctx)
	if err == nil {
		err = a.downloadFrom(ctx, fresh, missing())
	}
	if rest := missing(); len(rest) > 0 {
		return fmt.Errorf("%s: %w", transaction.List(rest), cmp.Or(err, firstErr, errors.New("not in the repositories")))
	}
	return nil
}

// archive is a package as the lists describe it.
type archive struct {
	transaction.Change
	file, checksum string
	size           int64
}

// archives returns those of the packages that some lists have.
func (a *apt) archives(ctx context.Context, settings, dir string, changes []transaction.Change) (found []archive) {
	args := []string{"download", "--print-uris"}
	for _, c := range changes {
		args = append(args, c.Name+"="+c.New)
	}
	out, _ := a.aptGet(ctx, settings, dir, args...) // it fails if one is missing, and still lists the others

	for line := range strings.Lines(out) { // 'URL' NAME_VERSION_ARCH.deb SIZE ALGORITHM:CHECKSUM
		words := strings.Fields(line)
		if len(words) < 4 {
			continue
		}
		words = words[len(words)-3:]
		file, _ := url.PathUnescape(strings.TrimSuffix(words[0], filepath.Ext(words[0])))
		size, _ := strconv.ParseInt(words[1], 10, 64)
		for _, c := range changes {
			name, foreign, _ := strings.Cut(c.Name, ":")
			stem := name + "_" + c.New + "_"
			if file == stem+cmp.Or(foreign, a.architecture) || (foreign == "" && file == stem+"all") {
				found = append(found, archive{Change: c, file: filepath.Base(words[0]), checksum: words[2], size: size})
			}
		}
	}
	return found
}

// noteChecksums sets task.previewed from some lists.
func (a *apt) noteChecksums(ctx context.Context, settings string, changes []transaction.Change) {
	changes = slices.DeleteFunc(changes, func(c transaction.Change) bool { return c.New == "" })
	if len(changes) == 0 {
		return
	}
	a.previewed = transaction.Checksums{}
	for _, p := range a.archives(ctx, settings, a.Env.StagingDir(), changes) {
		a.previewed[p.String()] = p.checksum
	}
}

// downloadFrom downloads those of the packages that some lists have. apt verifies the signature of
// the lists.
func (a *apt) downloadFrom(ctx context.Context, settings string, changes []transaction.Change) error {
	dir := filepath.Join(a.store.files(), "partial")
	if err := errors.Join(os.RemoveAll(dir), makeDirs(dir)); err != nil {
		return err
	}
	defer os.RemoveAll(dir) //nolint:errcheck // the store is removed later

	found := a.archives(ctx, settings, dir, changes)
	if len(found) == 0 {
		return nil
	}
	args := []string{"download"}
	if a.args.Enabled("allow_unauthenticated", "allow-unauthenticated", "force") {
		args = append(args, "--allow-unauthenticated")
	}
	var size int64
	for _, p := range found {
		args = append(args, p.Name+"="+p.New)
		size += p.size
	}
	if room, err := a.store.room(); err != nil || size > room {
		return cmp.Or(err, a.store.noRoom(size))
	}

	for _, p := range found { // apt does not fetch a file that is there
		if cached := filepath.Join(hostArchives, p.file); hasChecksum(cached, p.checksum) {
			_ = copyFile(cached, filepath.Join(dir, p.file))
		}
	}
	if sandbox, err := user.Lookup("_apt"); err == nil {
		uid, _ := strconv.Atoi(sandbox.Uid)
		_ = os.Chown(dir, uid, -1) // otherwise apt downloads as this user
	}
	if _, err := a.aptGet(ctx, settings, dir, args...); err != nil {
		return err
	}
	for _, p := range found {
		if err := a.keep(filepath.Join(dir, p.file), p); err != nil {
			return err
		}
	}
	return nil
}

// keep adds a download to the store. It verifies a copy, which apt's user cannot alter.
func (a *apt) keep(path string, p archive) error {
	unverified := a.file(p.Change) + ".new"
	_ = os.Remove(unverified) // of a killed download
	if err := errors.Join(copyFile(path, unverified), os.Remove(path)); err != nil {
		return err
	}
	if !hasChecksum(unverified, p.checksum) {
		return errors.Join(fmt.Errorf("%s lacks the checksum of its repository", p.file), os.Remove(unverified))
	}
	if planned := a.Checksums[p.String()]; planned != "" && planned != p.checksum && !hasChecksum(unverified, planned) {
		return errors.Join(fmt.Errorf("%s was rebuilt since the plan", p.file), os.Remove(unverified))
	}
	return os.Rename(unverified, a.file(p.Change))
}

var checksums = map[string]func() hash.Hash{"SHA256": sha256.New, "SHA512": sha512.New}

// hasChecksum reports whether a file has a checksum in the form ALGORITHM:HEX.
func hasChecksum(path, checksum string) bool {
	algorithm, want, _ := strings.Cut(checksum, ":")
	if checksums[algorithm] == nil {
		return false
	}
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close() //nolint:errcheck // only read
	sum := checksums[algorithm]()
	_, err = io.Copy(sum, f)
	return err == nil && hex.EncodeToString(sum.Sum(nil)) == want
}

package pending

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// maxFile bounds what is read of a Release file or a configuration file.
const maxFile = 4 << 20

// maxRefreshDuration is the assumed duration of a refresh whose start is unknown.
const maxRefreshDuration = time.Hour

// listSuffixes are the endings that the file of a package list may have.
var listSuffixes = []string{"", ".lz4", ".zst", ".gz", ".xz", ".bz2", ".lzma"}

// aptLists describes the package lists of all of apt's sources.
type aptLists struct {
	refreshed time.Time       // of the least recently refreshed source
	security  map[string]bool // the lists of security updates, named as by apt-cache policy
	sources   []aptSource     // one for each list
}

// readAptLists examines the lists that `apt-get indextargets --no-release-info` names. It fails if
// one is missing, or if the last refresh did not confirm a signed one.
//
// apt gives its files the mirror's modification time. But it sets the owner of a signed Release
// file whenever the mirror delivers or confirms it, so its ctime is that of the last success.
// Copying or unpacking a system sets the ctime too. The modification time of the directory
// "partial", which is that of the last attempt, covers that case.
func readAptLists(targets string) (aptLists, error) {
	lists := aptLists{security: map[string]bool{}}
	releases := map[string]string{}
	dir := ""
	for paragraph := range strings.SplitSeq(targets, "\n\n") {
		if field(paragraph, "Identifier") != "Packages" {
			continue
		}
		path, key := field(paragraph, "Filename"), field(paragraph, "MetaKey")
		dir = filepath.Dir(path)
		releasePath := releaseFile(path, key)
		release, ok := releases[releasePath]
		if !ok && releasePath != "" {
			var err error
			if release, err = readHead(releasePath); err != nil {
				return lists, fmt.Errorf("the package list of %s cannot be read", sourceName(paragraph))
			}
			releases[releasePath] = release
		}
		listPath := firstFile(path, listSuffixes...)
		if listPath == "" {
			optional := field(paragraph, "Architecture") == "all"
			if optional || (releasePath != "" && !hasIndex(release, key)) {
				continue
			}
			return lists, fmt.Errorf("the package list of %s is missing", sourceName(paragraph))
		}
		source := newAptSource(sourceName(paragraph), release)
		if source.security {
			lists.security[field(paragraph, "Description")] = true
		}
		switch {
		case strings.HasPrefix(field(paragraph, "URI"), "cdrom:"): // it is never refreshed
			continue
		case !isSigned(releasePath):
			source.unverified = checkUnsigned(paragraph, cmp.Or(releasePath, listPath))
		case changeTime(releasePath).Before(refreshStart(dir)):
			return lists, fmt.Errorf("the last refresh of the package lists failed for %s or skipped it", source.name)
		default:
			lists.refreshed = older(lists.refreshed, changeTime(releasePath))
		}
		lists.sources = append(lists.sources, source)
	}
	if len(lists.sources) == 0 {
		return lists, errors.New("apt has no package sources")
	}
	if attempt, err := os.Stat(firstFile(dir, "/partial", "")); err == nil {
		lists.refreshed = older(lists.refreshed, attempt.ModTime())
	}
	return lists, nil
}

// isSigned reports whether apt has verified a Release file. It stores the content of an InRelease
// file under the plain name if it cannot verify the signature.
func isSigned(release string) bool {
	return strings.HasSuffix(release, "_InRelease") || (release != "" && firstFile(release, ".gpg") != "")
}

// refreshStart returns when the last refresh of the lists in dir began, or the zero time.
//
// apt sets the mode of the directory "auxfiles" when it takes its lock, so that is its ctime,
// unless an installation has taken a lock since, or the refresh has stored a list of mirrors there.
func refreshStart(dir string) time.Time {
	attempt, err := os.Stat(filepath.Join(dir, "partial"))
	if err != nil {
		return time.Time{}
	}
	earliest := attempt.ModTime().Add(-maxRefreshDuration)
	auxPath := filepath.Join(dir, "auxfiles")
	aux, err := os.Stat(auxPath)
	if err != nil {
		return earliest
	}

	locked := changeTime(auxPath)
	setByLock := locked.After(aux.ModTime())
	duringRefresh := locked.After(earliest) && !locked.After(attempt.ModTime())
	if setByLock && duringRefresh {
		return locked
	}
	return earliest
}

// field returns the value of a field in a paragraph of Debian's control format.
func field(paragraph, name string) string {
	for line := range strings.Lines(paragraph) {
		if text, ok := strings.CutPrefix(line, name+":"); ok {
			return strings.TrimSpace(text)
		}
	}
	return ""
}

// sourceName names the source of a target without the credentials and path of its URL.
func sourceName(target string) string {
	site := "a local repository"
	if u, err := url.Parse(field(target, "URI")); err == nil && u.Hostname() != "" {
		site = u.Hostname()
	}
	return site + " (" + field(target, "Release") + ")"
}

// releaseFile returns the Release file that belongs to a list, or "". key is the list's path
// below that file. apt names a file after its URL, with underscores for slashes.
func releaseFile(list, key string) string {
	for range strings.Count(key, "/") + 1 {
		list = list[:max(strings.LastIndexByte(list, '_'), 0)]
	}
	return firstFile(list, "_InRelease", "_Release")
}

// firstFile returns the first existing path that consists of prefix and a suffix, or "".
func firstFile(prefix string, suffixes ...string) string {
	for _, suffix := range suffixes {
		if _, err := os.Stat(prefix + suffix); err == nil {
			return prefix + suffix
		}
	}
	return ""
}

// hasIndex reports whether a Release file announces a list that is not empty.
func hasIndex(release, key string) bool {
	found := false
	for line := range strings.Lines(release) {
		words := strings.Fields(line) // checksum, size and path
		if len(words) != 3 || strings.TrimSuffix(words[2], filepath.Ext(words[2])) != key {
			continue
		}
		if words[1] == "0" {
			return false
		}
		found = true
	}
	return found
}

// isSecurity reports whether a Release file is that of a security archive, such as Debian's
// trixie-security or Ubuntu's noble-security and noble-infra-security.
func isSecurity(release string) bool {
	for _, name := range []string{"Suite", "Codename", "Label"} {
		text := strings.ToLower(field(release, name))
		if text == "security" || strings.HasSuffix(text, "-security") {
			return true
		}
	}
	return false
}

func changeTime(path string) time.Time {
	var st syscall.Stat_t
	if syscall.Lstat(path, &st) != nil {
		return time.Time{}
	}
	return time.Unix(st.Ctim.Unix())
}

// readHead returns the first maxFile bytes of a file.
func readHead(path string) (string, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return "", err
	}
	defer f.Close() //nolint:errcheck // only read
	b, err := io.ReadAll(io.LimitReader(f, maxFile))
	return string(b), err
}

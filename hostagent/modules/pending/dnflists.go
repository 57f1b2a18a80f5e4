package pending

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"volant/internal/lazyregexp"
)

// dnfLists describes the cached metadata of the enabled repositories.
type dnfLists struct {
	refreshed  time.Time       // of the least recently refreshed repository
	advisories map[string]bool // the repositories that have advisories
	// published has the date that each repository gives its own list, or the zero time.
	published map[string]time.Time
}

// dnfCacheDir returns the directory in which root's dnf keeps its lists, given dnf.conf.
func dnfCacheDir(config, standard string) string {
	settings := map[string]string{}
	for line := range strings.Lines(config) {
		name, text, _ := strings.Cut(line, "=")
		settings[strings.TrimSpace(name)] = strings.TrimSpace(text)
	}
	for _, name := range []string{"cachedir", "system_cachedir"} {
		if settings[name] != "" {
			return settings[name]
		}
	}
	return standard
}

// failedRefresh matches the lines of a log that report a failed refresh of a repository. dnf has
// no other record of it. Only the first text is translated.
var failedRefresh = lazyregexp.New(`(?:Failed to download metadata.* for repo(?:sitory)?|` +
	`Errors during downloading metadata for repository|Error loading repo) ['"]([^'"]+)['"]`)

// failedRefreshes returns when the refresh of each repository last failed, according to logs.
// The older log comes first.
func failedRefreshes(logs ...string) map[string]time.Time {
	failures := map[string]time.Time{}
	for _, path := range logs {
		text, _ := readHead(path) // without it, only the age of the lists counts
		for line := range strings.Lines(text) {
			match := failedRefresh.FindStringSubmatch(line)
			if match == nil {
				continue
			}

			stamp, _, _ := strings.Cut(line, " ")
			if at, err := time.Parse("2006-01-02T15:04:05Z0700", stamp); err == nil {
				failures[match[1]] = at.UTC()
			}
		}
	}
	return failures
}

// linkDnfLists makes the lists of the repositories in cache available in view. dnf writes to its
// cache even with --cacheonly, but it replaces files and so does not follow the links.
func linkDnfLists(repos []string, cache, view string, failures map[string]time.Time) (dnfLists, error) {
	lists := dnfLists{advisories: map[string]bool{}, published: map[string]time.Time{}}
	if len(repos) == 0 {
		return lists, errors.New("dnf has no enabled repositories")
	}
	entries, err := os.ReadDir(cache)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return lists, listsError(err)
	}
	for _, repo := range repos {
		dir, refreshed := "", time.Time{}
		for _, entry := range entries {
			const hashLength = 16 // of the repository's URL; earlier URLs leave directories behind
			hash, ok := strings.CutPrefix(entry.Name(), repo+"-")
			if !ok || len(hash) != hashLength || !entry.IsDir() {
				continue
			}
			if _, err := os.ReadDir(filepath.Join(cache, entry.Name(), "repodata")); errors.Is(err, fs.ErrPermission) {
				return lists, listsError(err)
			}
			// dnf touches the primary list whenever the mirror confirms it.
			if at := metadataTime(filepath.Join(cache, entry.Name()), "primary"); at.After(refreshed) {
				dir, refreshed = entry.Name(), at
			}
		}
		if dir == "" {
			return lists, fmt.Errorf("the package list of the repository %s is missing", repo)
		}
		// dnf5 marks a list as expired before a requested refresh, and removes the mark after it.
		if failures[repo].After(refreshed) || firstFile(filepath.Join(cache, dir), "/attrs/expired") != "" {
			return lists, fmt.Errorf("the last refresh of the package lists failed for the repository %s or skipped it", repo)
		}
		lists.refreshed = older(lists.refreshed, refreshed)
		lists.published[repo] = publicationTime(filepath.Join(cache, dir))
		if !metadataTime(filepath.Join(cache, dir), "updateinfo").IsZero() {
			lists.advisories[repo] = true
		}
		if err := linkTree(filepath.Join(cache, dir), filepath.Join(view, dir)); err != nil {
			return lists, listsError(err)
		}
	}
	for _, entry := range entries { // the parsed lists of dnf 4, which it can also rebuild
		if strings.HasPrefix(filepath.Ext(entry.Name()), ".solv") {
			_ = os.Symlink(filepath.Join(cache, entry.Name()), filepath.Join(view, entry.Name()))
		}
	}
	return lists, nil
}

func listsError(err error) error {
	if errors.Is(err, fs.ErrPermission) {
		return errors.New("reading the package lists requires become")
	}
	return fmt.Errorf("reading the package lists: %w", err)
}

// metadataTime returns the modification time of a repository's file of some kind, or the zero time.
func metadataTime(dir, kind string) time.Time {
	entries, _ := os.ReadDir(filepath.Join(dir, "repodata"))
	var newest time.Time
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil && strings.Contains(strings.ToLower(entry.Name()), kind) && info.ModTime().After(newest) {
			newest = info.ModTime()
		}
	}
	return newest
}

// linkTree recreates the directory of a repository without its packages. It links the lists, and
// copies the small files, such as keys, which other programs may open for writing.
func linkTree(from, to string) error {
	return filepath.WalkDir(from, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		target := to + strings.TrimPrefix(path, from)
		parent := filepath.Base(filepath.Dir(path))
		switch {
		case entry.IsDir() && entry.Name() == "packages":
			return fs.SkipDir
		case entry.IsDir():
			return os.Mkdir(target, 0o700)
		case parent == "repodata" || parent == "solv":
			return os.Symlink(path, target)
		case !entry.Type().IsRegular():
			return nil
		}
		content, err := readHead(path)
		if err != nil {
			return err
		}
		return os.WriteFile(target, []byte(content), 0o600)
	})
}

package undo

import (
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/usage"
)

// addNewerIncludes keeps a file in which the run included a directory or a pattern, if that loads
// configuration which somebody wrote since.
func (p dataSurvey) addNewerIncludes(it *decide.Item, chain []*entry) {
	if it.Obstacle != nil || !decide.IsConfig(it.Name) {
		return
	}

	old, _ := p.oldContent(chain)
	before, now := includePatterns(it.Name, old), includePatterns(it.Name, readStart(it.Name))
	if len(now) == 0 || slices.Equal(before, now) {
		return
	}

	for _, file := range slices.Concat(p.surroundings().files, p.surroundings().links) {
		loads := func(pattern string) bool {
			matches, _ := filepath.Match(pattern, file) // an invalid pattern matches nothing
			return matches
		}
		if slices.ContainsFunc(now, loads) && !slices.ContainsFunc(before, loads) && writtenSince(p.plan, file) {
			keepForData(it, file, "it includes "+file+", which is newer than the run")
			return
		}
	}
}

// includePatterns returns the absolute patterns with which the content of a file includes others.
func includePatterns(file string, content []byte) (patterns []string) {
	const limit = 100
	words := decide.Includes(content)
	for _, path := range words[:min(len(words), limit)] {
		if !filepath.IsAbs(path) {
			path = filepath.Join(filepath.Dir(file), path)
		}
		path, _ = usage.Follow(path)
		if usage.IsDir(path) {
			path = filepath.Join(path, "*")
		}
		if strings.Contains(path, "*") {
			patterns = append(patterns, path)
		}
	}
	return patterns
}

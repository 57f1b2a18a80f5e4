package undo

import (
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

var (
	scriptSuffixes = []string{".bash", ".js", ".lua", ".mjs", ".php", ".pl", ".pm", ".py", ".rb", ".sh"}

	// lookupDirs are the names of the directories in which interpreters find programs and modules.
	lookupDirs = []string{"bin", "dist-packages", "sbin", "site-packages", "site_perl", "site_ruby"}
)

func isScript(file string) bool {
	return slices.Contains(scriptSuffixes, filepath.Ext(file)) || string(usage.Head(file, 2)) == "#!"
}

// addScriptReferences adds the scripts that were written after the run and use its new files. No
// service fails when such a file is removed, so the check would not notice.
func addScriptReferences(p *plan) {
	budget := maxMentionBytes
	for _, file := range p.surroundings().files {
		goesOutOfUse := slices.ContainsFunc(p.abandoned, func(dir string) bool { return within(file, dir) })
		if budget <= 0 || goesOutOfUse || !writtenSince(p, file) || !isScript(file) {
			continue
		}

		content := readStart(file)
		budget -= max(len(content), minMentionCost)
		words := decide.Words(content)
		paths := append(importedFiles(p, file, words), slices.DeleteFunc(words, func(word string) bool { return !filepath.IsAbs(word) })...)
		p.addReference(decide.Item{Key: decide.Key{Kind: wire.ChangeFile, Name: file}}, paths)
	}
}

// addImports extends the mentions of a script that stays by the new files that it may load.
func addImports(p *plan, it *decide.Item) {
	if it.Kind == wire.ChangeFile && !it.Link && isScript(it.Name) {
		it.Mentions = append(it.Mentions, importedFiles(p, it.Name, it.Mentions)...)
	}
}

// newFilesByName returns the run's new files by their names, and scripts also by those without the
// suffix.
func newFilesByName(p *plan) map[string][]string {
	byName := map[string][]string{}
	for _, it := range p.host.Items {
		if it.Kind != wire.ChangeFile || !p.created(it.Name) {
			continue
		}

		name := filepath.Base(it.Name)
		byName[name] = append(byName[name], it.Name)
		if suffix := filepath.Ext(name); slices.Contains(scriptSuffixes, suffix) {
			module := strings.TrimSuffix(name, suffix)
			byName[module] = append(byName[module], it.Name)
		}
	}
	return byName
}

// importedFiles returns the new files that a script with some words may load without their absolute
// paths. It names each element of the path from its own directory, the one above, a directory that
// it names, or one of lookupDirs.
func importedFiles(p *plan, script string, words []string) (imported []string) {
	own := filepath.Dir(script)
	roots := map[string]bool{own: true, filepath.Dir(own): true}
	names := map[string]bool{}
	for _, word := range words {
		if filepath.IsAbs(word) && usage.Stat(word) != nil { // otherwise it may follow a variable
			roots[filepath.Clean(word)] = true
			continue
		}
		for element := range strings.SplitSeq(word, "/") {
			names[element] = true
			for module := range strings.SplitSeq(element, ".") {
				names[module] = true
			}
		}
	}

	isRoot := func(dir string) bool {
		return roots[dir] || (slices.Contains(lookupDirs, filepath.Base(dir)) && !usage.InRelease(dir))
	}
	for name := range names {
		for _, file := range p.newFiles()[name] {
			dir := filepath.Dir(file)
			for !isRoot(dir) && names[filepath.Base(dir)] {
				dir = filepath.Dir(dir)
			}

			// The number of another release is a common word.
			otherRelease := filepath.Base(dir) == "releases"
			if isRoot(dir) && !within(script, file) && !otherRelease {
				imported = append(imported, file)
			}
		}
	}
	slices.Sort(imported)
	return slices.Compact(imported)
}

package pending

import (
	"os"
	"path/filepath"
	"strings"

	"volant/internal/lazyregexp"
)

var (
	nodeImport       = lazyregexp.New(`\b(?:require|import|from)[ (]*["']([\w@./-]+)`)
	nodeDependencies = lazyregexp.New(`"dependencies"\s*:\s*\{([^}]*)`)
	nodeDependency   = lazyregexp.New(`"([\w@./-]+)"\s*:`)
	nodeExtension    = lazyregexp.New(`[.][cm]?js$`)

	nodePath = []string{"/usr/lib/*/nodejs", "/usr/*/nodejs", "/usr/local/lib/node_modules", "/usr/lib/node_modules"}

	// A package.json stands for its package, whose files are replaced together.
	nodeSuffixes = []string{".js", ".mjs", ".cjs", "/package.json", "/index.js"}
)

// nodeNames is namesIn for the text of a JavaScript file or a package.json.
func (im *importer) nodeNames(file, text string) (names []string) {
	pattern := nodeImport
	if filepath.Base(file) == "package.json" {
		dependencies := nodeDependencies.FindStringSubmatch(text)
		if dependencies == nil {
			return nil
		}
		pattern, text = nodeDependency, dependencies[1]
	}
	for _, match := range pattern.Regexp().FindAllStringSubmatch(text, -1) {
		names = append(names, im.nodeName(filepath.Dir(file), match[1]))
	}
	return names
}

// nodeName resolves an import by a file in dir. It returns the bare name of a package that no
// node_modules directory in or above dir has.
func (im *importer) nodeName(dir, name string) string {
	if strings.HasPrefix(name, ".") {
		name = filepath.Join(dir, name)
	}
	if filepath.IsAbs(name) {
		return nodeExtension.Regexp().ReplaceAllString(name, "")
	}

	parts := strings.Split(name, "/")
	name = parts[0]
	if strings.HasPrefix(name, "@") && len(parts) > 1 {
		name += "/" + parts[1]
	}
	for ; len(dir) > 1; dir = filepath.Dir(dir) {
		local := filepath.Join(dir, "node_modules", name)
		if _, err := os.Stat(im.root + local); err == nil {
			return local
		}
	}
	return name
}

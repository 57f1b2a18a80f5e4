package workers

import (
	"path/filepath"
	"slices"
	"strings"
)

// pamDirs hold the configuration of PAM services. The first has precedence.
var pamDirs = []string{"/etc/pam.d", "/usr/lib/pam.d", "/usr/etc/pam.d"}

// maxPAMFiles bounds the files that are read for one service.
const maxPAMFiles = 64

// pamInputs lists the files that the modules of a PAM service are told to read. It also reports
// whether a module runs programs or reads files of the user.
func pamInputs(dirs []string, service string) (paths []string, arbitrary bool) {
	names := []string{service}
	for i := 0; i < min(len(names), maxPAMFiles); i++ {
		text := ""
		if filepath.IsAbs(names[i]) {
			text, paths = readRules(names[i]), append(paths, names[i])
		}
		for _, dir := range dirs {
			if text == "" {
				text = readRules(filepath.Join(dir, names[i]))
			}
		}
		for line := range strings.Lines(strings.ReplaceAll(text, "\\\n", " ")) {
			line, _, _ = strings.Cut(line, "#")
			words := strings.Fields(line)
			if len(words) < 2 || strings.TrimPrefix(words[0], "-") == "password" {
				continue
			}
			if words[0] == "@include" || words[1] == "include" || words[1] == "substack" {
				if name := words[len(words)-1]; !slices.Contains(names, name) {
					names = append(names, name)
				}
			}
			for _, word := range words {
				switch key, path, _ := strings.Cut(strings.Trim(word, "[]"), "="); filepath.Base(key) {
				case "pam_exec.so", "pam_script.so", "pam_python.so":
					arbitrary = true
				case "user_readenv":
					arbitrary = arbitrary || path != "0"
				case "envfile", "conffile", "conf", "file", "accessfile":
					paths = append(paths, path)
				}
			}
		}
	}
	return paths, arbitrary
}

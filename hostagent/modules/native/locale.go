package native

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"volant/hostagent/hostenv"
	"volant/hostagent/proc"
	"volant/internal/fileio"
)

// localeDir is where glibc keeps locales, compiled one by one or in an archive.
const localeDir = "/usr/lib/locale"

// CoerceLocale returns environ as a module, and what it starts, sees it: a
// Python that starts in the C locale, or in one that the host does not have,
// sets LC_CTYPE to C.UTF-8 (PEP 538), and its children inherit that.
func CoerceLocale(environ []string) []string {
	get := func(key string) string {
		v, _ := proc.Getenv(environ, key)
		return v
	}
	if get("LC_ALL") != "" || get("PYTHONCOERCECLOCALE") == "0" {
		return environ
	}
	name := get("LC_CTYPE")
	if name == "" {
		name = get("LANG")
	}
	if hasLocale(name) {
		return environ
	}
	if onMusl() {
		return environ // its default locale is UTF-8 already
	}
	out := make([]string, 0, len(environ)+1)
	for _, kv := range environ {
		if !strings.HasPrefix(kv, "LC_CTYPE=") {
			out = append(out, kv)
		}
	}
	return append(out, "LC_CTYPE=C.UTF-8")
}

// onMusl reports whether the host's C library is musl. It is looked for once:
// a host does not change its C library under a running agent.
var onMusl = sync.OnceValue(func() bool {
	found, _ := filepath.Glob("/lib/ld-musl-*")
	return found != nil
})

// hasLocale reports whether the host has a locale of that name that is not C.
func hasLocale(name string) bool {
	switch name {
	case "", "C", "POSIX":
		return false
	case "C.UTF-8", "C.utf8":
		return true
	}
	if strings.Contains(name, "/") {
		return false
	}
	base, codeset, dotted := strings.Cut(name, ".")
	codeset, modifier, modified := strings.Cut(codeset, "@")
	normal := base
	if dotted {
		normal += "." + strings.ReplaceAll(strings.ToLower(codeset), "-", "")
	}
	if modified {
		normal += "@" + modifier
	}
	for _, n := range []string{name, normal} {
		if _, err := os.Stat(filepath.Join(localeDir, n, "LC_CTYPE")); err == nil {
			return true
		}
	}
	return inLocaleArchive(normal)
}

// archived is the start of the archive of compiled locales, which has their names.
var archived Memo[[]byte]

const localeArchive = localeDir + "/locale-archive"

func inLocaleArchive(name string) bool {
	info, err := os.Stat(localeArchive)
	if err != nil {
		return false
	}
	names, _ := archived.Get(Identity(info), func() ([]byte, error) {
		var head bytes.Buffer
		err := fileio.CopyFile(&head, localeArchive, 256<<10)
		return head.Bytes(), err
	})
	return bytes.Contains(names, []byte("\x00"+name+"\x00"))
}

// parsableLocale is what parsable found while the host's locales are unchanged.
var parsableLocale Memo[string]

// Parsable is get_best_parsable_locale: the locale in which words are read.
func (e *Env) Parsable(ctx context.Context) string {
	bin, ok := e.BinPath("locale")
	if !ok {
		return "C"
	}
	key := ""
	if hostenv.SystemProgram(bin) {
		if Exists(localeDir + "/C.utf8/LC_IDENTIFICATION") {
			return "C.utf8" // glibc's `locale -a` lists each directory that has this file
		}
		key = Identities([]string{bin, localeDir, localeArchive})
	}
	found, _ := parsableLocale.Get(key, func() (string, error) {
		r, err := e.Run(ctx, &Command{Argv: []string{bin, "-a"}, Reads: true})
		if err == nil && r.RC == 0 {
			have := strings.Fields(string(r.Stdout))
			for _, l := range []string{"C.utf8", "C.UTF-8", "en_US.utf8", "en_US.UTF-8"} {
				if slices.Contains(have, l) {
					return l, nil
				}
			}
		}
		return "C", err
	})
	return found
}

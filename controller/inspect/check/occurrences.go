package check

import (
	"bytes"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"unicode"

	"volant/internal/py/value"
)

// The limits of a search through the files of a project.
const (
	maxSearchedFiles = 50_000
	maxSearchedBytes = 256 << 20
)

// eachFile calls visit once for each regular file below roots, without hidden directories. It
// reports whether it has read all of them.
func eachFile(roots []string, visit func(path string, text []byte)) (complete bool) {
	complete = true
	seen := map[string]bool{}
	remaining := int64(maxSearchedBytes)
	for len(roots) > 0 {
		root, err := filepath.EvalSymlinks(roots[0])
		roots = roots[1:]
		if err != nil {
			continue // what does not exist defines nothing
		}
		err = filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			hidden := d.IsDir() && path != root && strings.HasPrefix(d.Name(), ".")
			if d.IsDir() && (hidden || seen[path]) {
				return fs.SkipDir
			}
			if seen[path] {
				return nil
			}
			seen[path] = true
			if d.Type()&fs.ModeSymlink != 0 {
				roots = append(roots, path)
			}
			info, err := d.Info()
			if err != nil {
				return err
			}
			remaining -= info.Size()
			if len(seen) > maxSearchedFiles || remaining < 0 {
				complete, roots = false, nil
				return fs.SkipAll
			}
			if !d.Type().IsRegular() {
				return nil
			}
			text, err := os.ReadFile(path)
			visit(path, text)
			return err
		})
		complete = complete && err == nil
	}
	return complete
}

// singleOccurrences returns the place of each name that appears exactly once in the files below
// roots and in their names. It returns nothing if a file cannot be read or decrypted.
func (c *checker) singleOccurrences(roots, names []string) map[string]value.Pos {
	counts, places := map[string]int{}, map[string]value.Pos{}
	decrypted := true
	complete := eachFile(roots, func(path string, text []byte) {
		if bytes.HasPrefix(text, []byte("$ANSIBLE_VAULT;")) {
			plain, err := c.Files.Vault.Decrypt(text, path)
			decrypted = decrypted && err == nil
			text, path = plain, "" // a place in it is never shown
		}
		for _, name := range names {
			counts[name] += len(wordOffsets([]byte(path), name))
			for _, offset := range wordOffsets(text, name) {
				counts[name]++
				if counts[name] == 1 && path != "" {
					line := 1 + bytes.Count(text[:offset], []byte("\n"))
					places[name] = value.Pos{File: path, Line: line, Column: offset - bytes.LastIndexByte(text[:offset], '\n')}
				}
			}
		}
	})
	if !complete || !decrypted {
		return nil
	}
	maps.DeleteFunc(places, func(name string, _ value.Pos) bool { return counts[name] != 1 })
	return places
}

// wordOffsets returns where text has word, other than as a part of a longer name.
func wordOffsets(text []byte, word string) []int {
	inName := func(i int) bool {
		return i >= 0 && i < len(text) && (text[i] == '_' || unicode.IsLetter(rune(text[i])) || unicode.IsDigit(rune(text[i])))
	}
	var offsets []int
	for from := 0; ; {
		i := bytes.Index(text[from:], []byte(word))
		if i < 0 {
			return offsets
		}
		start := from + i
		from = start + len(word)
		if !inName(start-1) && !inName(from) {
			offsets = append(offsets, start)
		}
	}
}

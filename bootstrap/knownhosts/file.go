// Package knownhosts looks up and adds host keys in known_hosts files, as ssh does.
package knownhosts

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha1" //nolint:gosec // the hash of known_hosts
	"encoding/base64"
	"io"
	"os"
	"slices"
	"strings"

	"volant/bootstrap/sshconfig"

	"golang.org/x/crypto/ssh"
)

// maxFile bounds what is read of one file, in bytes.
const maxFile = 64 << 20

// line is an entry of a known_hosts file.
type line struct {
	marker     string // "", "cert-authority" or "revoked"
	names      []string
	salt, hash []byte // of a hashed name
	key        ssh.PublicKey
	file       string
	number     int // from 1
}

// file is a known_hosts file that was read.
type file struct {
	byName map[string][]*line // entries with nothing but plain names
	others []*line            // hashed names and patterns
	lines  int                // of the text
}

// load reads a file. As in ssh, an unreadable file counts as empty, and invalid lines are skipped.
func load(path string) *file {
	f := &file{byName: map[string][]*line{}}
	r, err := os.Open(path)
	if err != nil {
		return f
	}
	defer func() { _ = r.Close() }()
	if st, err := r.Stat(); err != nil || !st.Mode().IsRegular() {
		return f
	}
	text, err := io.ReadAll(io.LimitReader(r, maxFile))
	if err != nil {
		return f
	}
	for b := range bytes.Lines(text) {
		f.lines++
		if l := parse(b); l != nil {
			l.file, l.number = path, f.lines
			f.add(l)
		}
	}
	return f
}

func (f *file) add(l *line) {
	if l.hash != nil || strings.ContainsAny(strings.Join(l.names, ""), "*?!") {
		f.others = append(f.others, l)
		return
	}
	for _, n := range l.names {
		f.byName[n] = append(f.byName[n], l)
	}
}

// parse parses an entry. It returns nil if b is not one.
func parse(b []byte) *line {
	marker, hosts, key, _, _, err := ssh.ParseKnownHosts(b)
	if err != nil || marker != "" && marker != "cert-authority" && marker != "revoked" {
		return nil
	}
	l := &line{marker: marker, key: key}
	if strings.HasPrefix(hosts[0], "|") {
		parts := strings.Split(hosts[0], "|") // |1|salt|hash
		if len(parts) != 4 || parts[1] != "1" {
			return nil
		}
		salt, err1 := base64.StdEncoding.DecodeString(parts[2])
		hash, err2 := base64.StdEncoding.DecodeString(parts[3])
		if err1 != nil || err2 != nil || len(hash) != sha1.Size {
			return nil
		}
		l.salt, l.hash = salt, hash
		return l
	}
	for _, h := range hosts {
		l.names = append(l.names, strings.ToLower(h))
	}
	return l
}

// find returns the entries for a name in lower case.
func (f *file) find(name string) []*line {
	found := f.byName[name]
	for _, l := range f.others {
		if l.matches(name) {
			found = append(slices.Clip(found), l)
		}
	}
	return found
}

func (l *line) matches(name string) bool {
	if l.hash == nil {
		return sshconfig.MatchList(name, l.names)
	}
	return hmac.Equal(hashName(name, l.salt), l.hash)
}

func hashName(name string, salt []byte) []byte {
	mac := hmac.New(sha1.New, salt)
	mac.Write([]byte(name))
	return mac.Sum(nil)
}

// Package forge derives the web addresses of repositories and commits from git URLs.
package forge

import (
	"cmp"
	"net/url"
	"strings"

	"volant/internal/lazyregexp"
)

// Placeholder stands for the hash in the pattern of a commit's address.
const Placeholder = "{commit}"

const maxAddress = 500 // bytes

var (
	scpLike  = lazyregexp.New(`^(?:[^/\[]*@)?(?:\[(?:[^/\]]*@)?([^/\]]+)\]|([^/:@]+)):([^:].*)$`) // [user@]host:path, [user@][host:port]:path
	hostName = lazyregexp.New(`^[a-z0-9][a-z0-9._-]*$`)
	hashForm = lazyregexp.New(`^[0-9a-f]{40,64}$`)
	// webHosts are the sites of hosts that only offer SSH.
	webHosts = map[string]string{"ssh.github.com": "github.com", "altssh.gitlab.com": "gitlab.com", "altssh.bitbucket.org": "bitbucket.org"}
)

// IsHash reports whether text is the full hash of a commit.
func IsHash(text string) bool { return hashForm.MatchString(text) }

// Repository returns the HTTP address that corresponds to a git URL, without user, password, query
// and the suffix .git. It returns "" for a local path and for a URL that it does not understand.
func Repository(address string) string {
	if parts := scpLike.FindStringSubmatch(address); parts != nil && !strings.Contains(address, "://") {
		if strings.HasPrefix(parts[3], "/") { // a directory on a plain SSH server
			return ""
		}
		address = "ssh://" + parts[1] + parts[2] + "/" + parts[3]
	}
	u, err := url.Parse(address)
	if err != nil || len(address) > maxAddress {
		return ""
	}
	host, path := strings.ToLower(u.Hostname()), strings.TrimSuffix(strings.TrimRight(u.Path, "/"), ".git")
	// An @ in the path is the rest of a password with an unescaped slash.
	if !hostName.MatchString(host) || len(path) < 2 || strings.HasPrefix(path, "/~") && u.Scheme == "ssh" || strings.Contains(path+u.RawQuery+u.Fragment, "@") {
		return ""
	}
	switch u.Scheme {
	case "http", "https":
		return (&url.URL{Scheme: u.Scheme, Host: strings.ToLower(u.Host), Path: path}).String()
	case "ssh", "git+ssh", "ssh+git", "git":
		if u.Port() == "7999" { // Bitbucket Data Center
			path = "/scm" + path
		}
		return (&url.URL{Scheme: "https", Host: cmp.Or(webHosts[host], host), Path: path}).String()
	}
	return ""
}

// Pattern returns the address of the commits of a repository, with Placeholder, or "".
// GitHub, Gitea, Forgejo and GitLab all serve /commit/HASH, so unknown hosts get that.
func Pattern(address string) string {
	repository := Repository(address)
	u, err := url.Parse(repository)
	if err != nil || repository == "" {
		return ""
	}
	parts := strings.Split(repository, "/")
	switch n := len(parts); {
	case u.Host == "bitbucket.org":
		return repository + "/commits/" + Placeholder
	case strings.Contains(u.Host, "gitlab"):
		return repository + "/-/commit/" + Placeholder
	case n >= 6 && parts[n-3] == "scm": // Bitbucket Data Center
		return strings.Join(parts[:n-3], "/") + "/projects/" + parts[n-2] + "/repos/" + parts[n-1] + "/commits/" + Placeholder
	}
	return repository + "/commit/" + Placeholder
}

// Link returns the address of a commit, or "" without a pattern or a valid hash.
func Link(pattern, hash string) string {
	if !IsHash(hash) {
		return ""
	}
	return strings.ReplaceAll(pattern, Placeholder, hash)
}

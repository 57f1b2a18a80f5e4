package plan

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"strings"

	"volant/controller/report/events"
	"volant/internal/lazyregexp"
	"volant/internal/py/shlex"
	"volant/internal/py/value"
)

// A branch, a tag or a URL may stand for other content at apply than in the plan.

var commitID = lazyregexp.New(`^([0-9a-f]{40}|[0-9a-f]{64})$`)

// CommitOf returns the commit that a result of git names, or "".
func CommitOf(result *value.Dict) string {
	if commit, _ := result.Str("after"); commitID.MatchString(commit) {
		return commit
	}
	return ""
}

// localRepository returns the path that git clones from, if it is one.
func (it *Item) localRepository() []string {
	repo, _ := it.Args.Str("repo")
	if repo = strings.TrimPrefix(repo, "file://"); it.short() != "git" || !path.IsAbs(repo) {
		return nil
	}
	return []string{path.Clean(repo)}
}

// checkout finds the commit that git would check out, and the local changes that it would discard.
func (in *inspection) checkout(ctx context.Context) {
	found := &in.trial.Findings
	if in.it.Outcome.Status != events.OK {
		return
	}
	if commit := CommitOf(in.result); in.knows("repo", "name", "version") && commit != in.text("version") {
		found.Commit = commit
	}
	dest := in.text("dest")
	updates := in.result.Lookup("before") != nil && (!in.it.Args.Has("update") || in.it.enabled("update"))
	if !updates || !in.it.enabled("force") || in.it.enabled("bare") || !path.IsAbs(dest) {
		return
	}
	diff := "git --no-optional-locks -C " + shlex.Quote(dest) + " diff --no-ext-diff --no-textconv HEAD"
	names, ok := in.ask(ctx, diff+" --name-only")
	if !ok || names == "" {
		return
	}
	found.State, _ = in.ask(ctx, diff+" --binary | sha1sum")
	names = strings.ReplaceAll(strings.TrimSpace(names), "\n", ", ")
	found.Lines = []string{"-local changes in " + shortened(names, maxLabel)}
	in.trial.Changed = true // check mode ignores them
	in.result.Set("changed", true)
}

// requestOptions are the options of get_url and unarchive that uri has too.
var requestOptions = []string{
	"url_username", "url_password", "force_basic_auth", "headers", "unredirected_headers", "http_agent", "timeout",
	"validate_certs", "client_cert", "client_key", "ciphers", "use_proxy", "use_netrc", "use_gssapi",
}

// download describes the file at the URL in an argument, unless a checksum fixes its content.
func (in *inspection) download(ctx context.Context, argument string) {
	url, checksum := in.text(argument), in.text("checksum")
	isConverged := in.trial.evaluated(in.it) && !in.trial.Changed
	hasChecksum := checksum != "" && !strings.Contains(checksum, "://")
	if !strings.Contains(url, "://") || isConverged || hasChecksum || in.trial.When.False {
		return
	}
	found := &in.trial.Findings
	if in.knows("dest") {
		found.State, _ = in.result.Str("checksum_dest")
	}
	args := value.DictOf("url", url, "method", "HEAD", "follow_redirects", "all")
	for _, name := range requestOptions {
		if v := in.it.Args.Lookup(name); v != nil {
			args.Set(name, v)
		}
	}
	headers, err := in.Head(ctx, args)
	if err == nil && !headers.Bool("failed") {
		found.Download = describeDownload(headers)
	}
	found.Lines = []string{"no checksum; " + cmp.Or(found.Download, "the content at apply may differ")}
}

// describeDownload returns what the headers of a response say about the version of a file, or "".
func describeDownload(headers *value.Dict) string {
	text := func(name string) string {
		s, _ := headers.Str(name)
		return shortened(s, maxLabel)
	}
	if strings.Contains(text("cache_control"), "no-store") { // the server generates it for each request
		return ""
	}
	// Servers behind one name may have different ETags for a file, so its time is preferred.
	switch {
	case text("last_modified") != "" && text("content_length") != "":
		return fmt.Sprintf("%s bytes, modified %s", text("content_length"), text("last_modified"))
	case text("etag") != "":
		return "ETag " + text("etag")
	}
	return ""
}
